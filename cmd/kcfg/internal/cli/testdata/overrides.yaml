version: 1
cluster: kfake
overrides:
  - user: team-orders
    clientId: orders-fulfillment
    key: fetch.min.bytes
    value: 1000
    reason: fewer fetches
