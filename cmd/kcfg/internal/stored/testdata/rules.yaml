# Every field, attribute, function and operator that a file of rules can have.
rules:
  - name: region
    severity: error
    when: producer and not (consumer or share or admin) and told(acks) and software == "kgo"
    require: config("orders.region") in ["us-1", "us-2"] and version(softwareVersion) >= version("1.22.4")
    why: The records must stay here.
    source: our lawyers
    fix: {kgo: "client.ExtraConfig", java: orders.region=us-1, librdkafka: orders.region=us-1}
  - name: calm
    when: consumer && !silent && "pending" in overrides
    require: heartbeat.interval.ms >= session.timeout.ms / 3 || client.id contains "x" || user startsWith "x" || host endsWith "x"
  - name: known
    severity: info
    require: application matches "^github.com/" and user != "none" or int(config("orders.region")) == 1
owners:
  - name: shop
    contact: "#shop"
    clients: [orders-*, alice]
exceptions:
  - rule: calm
    clients: [billing]
    reason: they know
    until: 2100-01-31
