# The rules of kcfg. `kcfg rules` prints them: copy the file and make it yours. A file that has
# only owners and exceptions keeps these rules.
#
# A client violates a rule if `when` is true and `require` is false. If the client does not tell a
# key that decides, it does not violate the rule. Conditions are expressions of
# github.com/expr-lang/expr with Kafka's keys as they are.
#
#   error    records can be lost
#   warning  a small fault can become a large one
#   info     worth a thought; the overview leaves it out
#
# owners:
#   - name: payments
#     contact: "#payments-oncall"
#     clients: [payments-*, svc-payments] # users, client ids or groups; * is any text
#
# exceptions:
#   - rule: durable-writes
#     clients: [payments-metrics]
#     reason: a lost measurement does no harm
#     until: 2027-06-30

rules:
  - name: durable-writes
    severity: error
    when: producer
    require: acks == "all"
    why: The leader acknowledges a record before another broker has it. If the leader fails, the record is lost.
    source: KIP-679, which made acks=all the default in Kafka 3.0
    fix:
      kgo: kgo.RequiredAcks(kgo.AllISRAcks())
      java: acks=all
      librdkafka: acks=all

  - name: delivery-outlives-a-failover
    severity: error
    when: producer
    require: delivery.timeout.ms >= 60000
    why: When a broker fails, its partitions can be without a leader for many seconds. A producer that gives up earlier drops its records.
    source: Amazon MSK, best practices for Apache Kafka clients
    fix:
      kgo: kgo.RecordDeliveryTimeout(2*time.Minute)
      java: delivery.timeout.ms=120000
      librdkafka: delivery.timeout.ms=120000

  - name: retries-outlive-a-failover
    severity: error
    when: producer
    require: retries >= 10
    why: A few retries are over before a partition has a new leader, and the producer drops its records. Limit the time instead, with delivery.timeout.ms.
    source: Kafka's documentation of retries
    fix:
      kgo: kgo.RecordRetries(math.MaxInt32)
      java: retries=2147483647
      librdkafka: retries=2147483647

  - name: no-duplicates
    when: producer and (acks == "all" or not told(acks))
    require: enable.idempotence
    why: A retry can write a record twice or after later ones.
    source: KIP-679, which made idempotence the default in Kafka 3.0
    fix:
      kgo: remove kgo.DisableIdempotentWrite()
      java: enable.idempotence=true
      librdkafka: enable.idempotence=true

  - name: five-in-flight
    when: producer and enable.idempotence
    require: max.in.flight.requests.per.connection <= 5
    why: Brokers remember five batches of an idempotent producer. With more in flight Java 4 and librdkafka do not start, and Java 3 may turn idempotence off.
    source: Kafka's documentation of max.in.flight.requests.per.connection
    fix:
      java: max.in.flight.requests.per.connection=5
      librdkafka: max.in.flight.requests.per.connection=5

  - name: heartbeats-in-time
    when: consumer
    require: heartbeat.interval.ms <= session.timeout.ms / 3
    why: One or two late heartbeats end the session, and the whole group rebalances.
    source: Kafka's documentation of heartbeat.interval.ms
    fix:
      kgo: kgo.HeartbeatInterval(2*time.Second)
      java: heartbeat.interval.ms=2000
      librdkafka: heartbeat.interval.ms=2000

  - name: patient-sessions
    when: consumer
    require: session.timeout.ms >= 30000
    why: A short pause of the process or the network ends the session, and the whole group rebalances.
    source: KIP-735, which made 45 s the default in Kafka 3.0
    fix:
      kgo: kgo.SessionTimeout(45*time.Second)
      java: session.timeout.ms=45000
      librdkafka: session.timeout.ms=45000

  - name: patient-requests
    require: request.timeout.ms >= 10000
    why: A client that gives up early sends its requests again to a broker that is slow already.
    source: Amazon MSK, best practices for Apache Kafka clients
    fix:
      kgo: kgo.RequestTimeoutOverhead(10*time.Second)
      java: request.timeout.ms=30000
      librdkafka: request.timeout.ms=30000

  - name: no-retry-storms
    require: retry.backoff.ms >= 100
    why: When a broker fails, its clients ask the others again without a pause.
    source: Kafka's default
    fix:
      java: retry.backoff.ms=100
      librdkafka: retry.backoff.ms=100

  - name: clients-have-names
    require: not (client.id in ["", "kgo", "rdkafka", "sarama"]) and not (client.id matches "^(producer|consumer|consumer-.+|adminclient)-[0-9]+$")
    why: A library made up this client id. Quotas, the logs of brokers and kcfg cannot tell the application from others.
    source: Kafka's documentation of client.id
    fix:
      kgo: kgo.ClientID("orders-api")
      java: client.id=orders-api
      librdkafka: client.id=orders-api

  - name: kgo-without-known-faults
    when: software == "kgo"
    require: version(softwareVersion) >= version("1.22.4")
    why: Before 1.22.4 a text of more than 32 KiB, such as a client id that a user chose, could smuggle requests to a broker. Before 1.22.2 a record could be acknowledged but not written.
    source: franz-go's changelog
    fix:
      kgo: go get github.com/twmb/franz-go@latest

  - name: java-without-known-faults
    when: software == "java" and producer and version(softwareVersion) >= version("2.8.0")
    require: >
      version(softwareVersion) >= version("4.1.2")
      or version("4.0.2") <= version(softwareVersion) < version("4.1.0")
      or version("3.9.2") <= version(softwareVersion) < version("4.0.0")
    why: When a batch expires while it is sent, its records can end up in another topic.
    source: KAFKA-19012, CVE-2026-35554
    fix:
      java: update org.apache.kafka:kafka-clients to 3.9.2, 4.0.2, 4.1.2 or later

  - name: librdkafka-without-known-faults
    when: software == "librdkafka"
    require: version(softwareVersion) != version("2.5.0")
    why: Version 2.5.0 can crash when the cluster collects metrics from clients (KIP-714).
    source: librdkafka's changelog of 2.5.0
    fix:
      librdkafka: update librdkafka to 2.5.3 or later

  - name: compressed
    severity: info
    when: producer
    require: compression.type != "none"
    why: Each record is sent and stored several times. Text compresses to a fraction of its size.
    source: Kafka's documentation of compression.type
    fix:
      kgo: kgo.ProducerBatchCompression(kgo.SnappyCompression())
      java: compression.type=lz4
      librdkafka: compression.type=lz4

  - name: batches
    severity: info
    when: producer
    require: linger.ms >= 5
    why: Each record can become a request of its own, and many small requests keep brokers busy.
    source: KIP-1030, which made 5 ms the default in Kafka 4.0
    fix:
      kgo: kgo.ProducerLinger(5*time.Millisecond)
      java: linger.ms=5
      librdkafka: linger.ms=5

  - name: no-skipped-records
    severity: info
    when: consumer and inGroup
    require: auto.offset.reset != "latest"
    why: A group that starts for the first time, or whose offsets have expired, skips the records that are there already.
    source: Kafka's documentation of auto.offset.reset
    fix:
      kgo: kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())
      java: auto.offset.reset=earliest
      librdkafka: auto.offset.reset=earliest
