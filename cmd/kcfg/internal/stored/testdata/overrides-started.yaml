version: 1
cluster: "kfake"
interval: "1m0s"
overrides:
  - user: "alice"
    clientId: "orders"
    key: "acks"
    trial:
      value: "all"
      percent: 61
      until: "2027-01-08T10:00:00Z"
      startedBy: "2027-01-08T09:01:00.123456789Z"
