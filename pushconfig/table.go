package pushconfig

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/sensitive"
)

// A keyDef describes one configuration key of Kafka's clients, and how to read its value from kgo.
type keyDef struct {
	key   string
	typ   sensitive.Type
	kinds Kind // the kinds of Kafka client that support the key

	// value returns a bool, a string, a number or a time.Duration. It returns nil if the client has no
	// value or Kafka cannot express the value. It returns an error if operators should know why the key is
	// omitted. The field is nil for a key that is listed only for its type and kinds.
	value func(*optionView) any
	// usesDefault reports whether the client uses the key's default. If usesDefault is nil, the value is
	// compared with the reference client's value.
	usesDefault func(*optionView) bool
}

// reportedBy returns the kinds of client that report the key by default.
func (def *keyDef) reportedBy() Kind {
	switch def.key {
	case "bootstrap.servers": // the value reveals host names
		return 0
	case "client.id", "fetch.max.wait.ms", "fetch.min.bytes", "group.id", "max.poll.records", "share.acquire.mode":
		return def.kinds
	}
	return def.kinds &^ Share // share consumers report only the keys above, which KIP-1324 lists
}

// lookupKey returns the definition of key. For an unknown key, the definition has type Unknown and no
// kinds.
func lookupKey(key string) keyDef {
	i, ok := slices.BinarySearchFunc(keyTable, key, func(def keyDef, key string) int { return strings.Compare(def.key, key) })
	if !ok {
		return keyDef{typ: sensitive.Unknown}
	}
	return keyTable[i]
}

// Keys returns the configuration keys of Kafka's clients, sorted.
func Keys() []string {
	keys := make([]string, 0, len(keyTable))
	for _, def := range keyTable {
		keys = append(keys, def.key)
	}
	return keys
}

// TypeOf returns the ConfigDef.Type of a Kafka client key, including keys that are never reported.
// It returns [sensitive.Unknown] for any other key.
func TypeOf(key string) sensitive.Type {
	return lookupKey(key).typ
}

// KindsOf returns the kinds of Kafka client that support key, even if kgo has no equivalent. It
// returns 0 for an unknown key.
func KindsOf(key string) Kind {
	return lookupKey(key).kinds
}

const (
	consumerKinds = Consumer | Share
	allKinds      = Producer | Consumer | Share | Admin
)

// keyTable lists every key of Kafka's clients, sorted by key for lookupKey. A key that Kafka's share
// consumer rejects does not have the kind Share. A key that is never reported has no value function.
var keyTable = []keyDef{
	{key: "acks", typ: sensitive.String, kinds: Producer, value: acks},
	{key: "allow.auto.create.topics", typ: sensitive.Boolean, kinds: consumerKinds, value: fromOption(kgo.AllowAutoTopicCreation)},
	{key: "auto.commit.interval.ms", typ: sensitive.Int, kinds: Consumer, value: fromOption(kgo.AutoCommitInterval)},
	{key: "auto.offset.reset", typ: sensitive.String, kinds: Consumer, value: offsetReset, usesDefault: isDefaultOffsetReset},
	{key: "batch.size", typ: sensitive.Int, kinds: Producer, value: fromOption(kgo.ProducerBatchMaxBytes), usesDefault: unchanged(kgo.ProducerBatchMaxBytesFn)},
	{key: "bootstrap.controllers", typ: sensitive.List, kinds: Admin},
	{key: "bootstrap.servers", typ: sensitive.List, kinds: allKinds, value: bootstrapServers},
	{key: "buffer.memory", typ: sensitive.Long, kinds: Producer, value: zeroAsUnlimited[int64](kgo.MaxBufferedBytes)},
	{key: "check.crcs", typ: sensitive.Boolean, kinds: consumerKinds, value: negatedOption(kgo.DisableFetchCRCValidation)},
	{key: "client.dns.lookup", typ: sensitive.String, kinds: allKinds},
	{key: "client.id", typ: sensitive.String, kinds: allKinds, value: fromOption(kgo.ClientID)},
	{key: "client.rack", typ: sensitive.String, kinds: Producer | Consumer | Share, value: optionalString(kgo.Rack)},
	{key: "compression.gzip.level", typ: sensitive.Int, kinds: Producer, value: gzipLevel, usesDefault: isDefaultGzipLevel},
	{key: "compression.lz4.level", typ: sensitive.Int, kinds: Producer},
	{key: "compression.type", typ: sensitive.String, kinds: Producer, value: compressionType},
	{key: "compression.zstd.level", typ: sensitive.Int, kinds: Producer},
	{key: "config.providers", typ: sensitive.List, kinds: allKinds},
	{key: "connections.max.idle.ms", typ: sensitive.Long, kinds: allKinds, value: fromOption(kgo.ConnIdleTimeout)},
	{key: "default.api.timeout.ms", typ: sensitive.Int, kinds: Consumer | Share | Admin, value: zeroAsUnlimited[time.Duration](kgo.RetryTimeout), usesDefault: unchanged(kgo.RetryTimeoutFn)},
	{key: "delivery.timeout.ms", typ: sensitive.Int, kinds: Producer, value: zeroAsUnlimited[time.Duration](kgo.RecordDeliveryTimeout)},
	{key: "enable.auto.commit", typ: sensitive.Boolean, kinds: Consumer, value: autoCommit},
	{key: "enable.idempotence", typ: sensitive.Boolean, kinds: Producer, value: negatedOption(kgo.DisableIdempotentWrite)},
	{key: "enable.metrics.push", typ: sensitive.Boolean, kinds: allKinds, value: negatedOption(kgo.DisableClientMetrics)},
	{key: "exclude.internal.topics", typ: sensitive.Boolean, kinds: consumerKinds},
	{key: "fetch.max.bytes", typ: sensitive.Int, kinds: consumerKinds, value: fromOption(kgo.FetchMaxBytes)},
	{key: "fetch.max.wait.ms", typ: sensitive.Int, kinds: consumerKinds, value: fromOption(kgo.FetchMaxWait)},
	{key: "fetch.min.bytes", typ: sensitive.Int, kinds: consumerKinds, value: fromOption(kgo.FetchMinBytes)},
	{key: "group.id", typ: sensitive.String, kinds: consumerKinds, value: groupID},
	{key: "group.instance.id", typ: sensitive.String, kinds: Consumer, value: optionalString(kgo.InstanceID)},
	{key: "group.protocol", typ: sensitive.String, kinds: Consumer, value: groupProtocol, usesDefault: isDefaultProtocol},
	{key: "group.remote.assignor", typ: sensitive.String, kinds: Consumer, value: remoteAssignor},
	{key: "heartbeat.interval.ms", typ: sensitive.Int, kinds: Consumer, value: classicOnly(fromOption(kgo.HeartbeatInterval))},
	{key: "interceptor.classes", typ: sensitive.List, kinds: Producer | Consumer | Share},
	{key: "internal.leave.group.on.close", typ: sensitive.Boolean, kinds: Consumer},
	{key: "internal.throw.on.fetch.stable.offset.unsupported", typ: sensitive.Boolean, kinds: consumerKinds},
	{key: "isolation.level", typ: sensitive.String, kinds: Consumer, value: isolationLevel},
	{key: "key.deserializer", typ: sensitive.Class, kinds: consumerKinds},
	{key: "key.serializer", typ: sensitive.Class, kinds: Producer},
	{key: "linger.ms", typ: sensitive.Long, kinds: Producer, value: atLeastZero[time.Duration](kgo.ProducerLinger)},
	{key: "max.block.ms", typ: sensitive.Long, kinds: Producer},
	{key: "max.in.flight.requests.per.connection", typ: sensitive.Int, kinds: Producer, value: maxInFlight, usesDefault: unchanged(kgo.MaxProduceRequestsInflightPerBroker)},
	{key: "max.partition.fetch.bytes", typ: sensitive.Int, kinds: consumerKinds, value: fromOption(kgo.FetchMaxPartitionBytes), usesDefault: isDefaultPartitionBytes},
	{key: "max.poll.interval.ms", typ: sensitive.Int, kinds: consumerKinds, value: maxPollInterval},
	{key: "max.poll.records", typ: sensitive.Int, kinds: consumerKinds, value: maxPollRecords},
	{key: "max.request.size", typ: sensitive.Int, kinds: Producer, value: fromOption(kgo.BrokerMaxWriteBytes)},
	{key: "metadata.max.age.ms", typ: sensitive.Long, kinds: allKinds, value: fromOption(kgo.MetadataMaxAge)},
	{key: "metadata.max.idle.ms", typ: sensitive.Long, kinds: Producer},
	{key: "metadata.recovery.rebootstrap.trigger.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "metadata.recovery.strategy", typ: sensitive.String, kinds: allKinds},
	{key: "metric.reporters", typ: sensitive.List, kinds: allKinds},
	{key: "metrics.num.samples", typ: sensitive.Int, kinds: allKinds},
	{key: "metrics.recording.level", typ: sensitive.String, kinds: allKinds},
	{key: "metrics.sample.window.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "partition.assignment.strategy", typ: sensitive.List, kinds: Consumer, value: classicOnly(assignmentStrategy)},
	{key: "partitioner.adaptive.partitioning.enable", typ: sensitive.Boolean, kinds: Producer},
	{key: "partitioner.availability.timeout.ms", typ: sensitive.Long, kinds: Producer},
	{key: "partitioner.class", typ: sensitive.Class, kinds: Producer},
	{key: "partitioner.ignore.keys", typ: sensitive.Boolean, kinds: Producer},
	{key: "partitioner.rack.aware", typ: sensitive.Boolean, kinds: Producer, value: rackAwarePartitioner},
	{key: "receive.buffer.bytes", typ: sensitive.Int, kinds: allKinds},
	{key: "reconnect.backoff.max.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "reconnect.backoff.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "request.timeout.ms", typ: sensitive.Int, kinds: allKinds, value: requestTimeout},
	{key: "retries", typ: sensitive.Int, kinds: Producer | Admin, value: retries},
	{key: "retry.backoff.max.ms", typ: sensitive.Long, kinds: allKinds, value: retryBackoff(11)},
	{key: "retry.backoff.ms", typ: sensitive.Long, kinds: allKinds, value: retryBackoff(0)},
	{key: "sasl.client.callback.handler.class", typ: sensitive.Class, kinds: allKinds},
	{key: "sasl.jaas.config", typ: sensitive.Password, kinds: allKinds},
	{key: "sasl.kerberos.kinit.cmd", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.kerberos.min.time.before.relogin", typ: sensitive.Long, kinds: allKinds},
	{key: "sasl.kerberos.service.name", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.kerberos.ticket.renew.jitter", typ: sensitive.Double, kinds: allKinds},
	{key: "sasl.kerberos.ticket.renew.window.factor", typ: sensitive.Double, kinds: allKinds},
	{key: "sasl.login.callback.handler.class", typ: sensitive.Class, kinds: allKinds},
	{key: "sasl.login.class", typ: sensitive.Class, kinds: allKinds},
	{key: "sasl.login.connect.timeout.ms", typ: sensitive.Int, kinds: allKinds},
	{key: "sasl.login.read.timeout.ms", typ: sensitive.Int, kinds: allKinds},
	{key: "sasl.login.refresh.buffer.seconds", typ: sensitive.Short, kinds: allKinds},
	{key: "sasl.login.refresh.min.period.seconds", typ: sensitive.Short, kinds: allKinds},
	{key: "sasl.login.refresh.window.factor", typ: sensitive.Double, kinds: allKinds},
	{key: "sasl.login.refresh.window.jitter", typ: sensitive.Double, kinds: allKinds},
	{key: "sasl.login.retry.backoff.max.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "sasl.login.retry.backoff.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "sasl.mechanism", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.oauthbearer.clock.skew.seconds", typ: sensitive.Int, kinds: allKinds},
	{key: "sasl.oauthbearer.expected.audience", typ: sensitive.List, kinds: allKinds},
	{key: "sasl.oauthbearer.expected.issuer", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.oauthbearer.header.urlencode", typ: sensitive.Boolean, kinds: allKinds},
	{key: "sasl.oauthbearer.jwks.endpoint.refresh.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "sasl.oauthbearer.jwks.endpoint.url", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.oauthbearer.scope.claim.name", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.oauthbearer.sub.claim.name", typ: sensitive.String, kinds: allKinds},
	{key: "sasl.oauthbearer.token.endpoint.url", typ: sensitive.String, kinds: allKinds},
	{key: "security.protocol", typ: sensitive.String, kinds: allKinds},
	{key: "security.providers", typ: sensitive.String, kinds: allKinds},
	{key: "send.buffer.bytes", typ: sensitive.Int, kinds: allKinds},
	{key: "session.timeout.ms", typ: sensitive.Int, kinds: Consumer, value: classicOnly(fromOption(kgo.SessionTimeout))},
	{key: "share.acknowledgement.mode", typ: sensitive.String, kinds: Share},
	{key: "share.acquire.mode", typ: sensitive.String, kinds: Share, value: acquireMode},
	{key: "socket.connection.setup.timeout.max.ms", typ: sensitive.Long, kinds: allKinds},
	{key: "socket.connection.setup.timeout.ms", typ: sensitive.Long, kinds: allKinds, value: zeroAsUnlimited[time.Duration](kgo.DialTimeout)},
	{key: "ssl.cipher.suites", typ: sensitive.List, kinds: allKinds},
	{key: "ssl.enabled.protocols", typ: sensitive.List, kinds: allKinds},
	{key: "ssl.endpoint.identification.algorithm", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.engine.factory.class", typ: sensitive.Class, kinds: allKinds},
	{key: "ssl.key.password", typ: sensitive.Password, kinds: allKinds},
	{key: "ssl.keymanager.algorithm", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.keystore.certificate.chain", typ: sensitive.Password, kinds: allKinds},
	{key: "ssl.keystore.key", typ: sensitive.Password, kinds: allKinds},
	{key: "ssl.keystore.location", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.keystore.password", typ: sensitive.Password, kinds: allKinds},
	{key: "ssl.keystore.type", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.protocol", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.provider", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.secure.random.implementation", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.trustmanager.algorithm", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.truststore.certificates", typ: sensitive.Password, kinds: allKinds},
	{key: "ssl.truststore.location", typ: sensitive.String, kinds: allKinds},
	{key: "ssl.truststore.password", typ: sensitive.Password, kinds: allKinds},
	{key: "ssl.truststore.type", typ: sensitive.String, kinds: allKinds},
	{key: "transaction.timeout.ms", typ: sensitive.Int, kinds: Producer, value: fromOption(kgo.TransactionTimeout)},
	{key: "transaction.two.phase.commit.enable", typ: sensitive.Boolean, kinds: Producer},
	{key: "transactional.id", typ: sensitive.String, kinds: Producer, value: optionalString(kgo.TransactionalID)},
	{key: "value.deserializer", typ: sensitive.Class, kinds: consumerKinds},
	{key: "value.serializer", typ: sensitive.Class, kinds: Producer},
}
