version: 1
cluster: "kfake"
topicsPrefix: "shop."
name: "prod-eu"
interval: "1m0s"
suspension:
  by: "oncall"
  at: "2027-01-04T23:17:07.828Z"
  reason: "an incident"
overrides:
  - user: "alice"
    key: "acks"
    trial:
      value: null
      percent: 50
    reason: "try the configured value"
  - user: "alice"
    clientId: "orders-api"
    key: "session.timeout.ms"
    value: "60000"
    fallback: "50000"
    trial:
      value: "70000"
      percent: 20
      until: "2097-01-04T09:06:00Z"
    reason: "long pauses"
    trialReason: "longer pauses"
  - user: "bob"
    clientId: ""
    key: "acks"
    value: "all"
    reason: "no record may be lost"
