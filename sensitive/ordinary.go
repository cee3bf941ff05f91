package sensitive

import "strings"

// ordinaryKeys has the keys of Kafka's clients that pass every rule for keys. Check skips the rules for them,
// because a reader of reports sees these keys millions of times. A key that is missing here is only slower.
var ordinaryKeys = func() map[string]bool {
	keys := make(map[string]bool)
	for key := range strings.FieldsSeq(`
		acks allow.auto.create.topics auto.commit.interval.ms auto.offset.reset batch.size bootstrap.controllers
		bootstrap.servers buffer.memory check.crcs client.dns.lookup client.id client.rack compression.gzip.level
		compression.lz4.level compression.type compression.zstd.level config.providers connections.max.idle.ms
		default.api.timeout.ms delivery.timeout.ms enable.auto.commit enable.idempotence enable.metrics.push
		exclude.internal.topics fetch.max.bytes fetch.max.wait.ms fetch.min.bytes group.id group.instance.id
		group.protocol group.remote.assignor heartbeat.interval.ms internal.leave.group.on.close
		internal.throw.on.fetch.stable.offset.unsupported isolation.level linger.ms max.block.ms
		max.in.flight.requests.per.connection max.partition.fetch.bytes max.poll.interval.ms max.poll.records
		max.request.size metadata.max.age.ms metadata.max.idle.ms metadata.recovery.rebootstrap.trigger.ms
		metadata.recovery.strategy metric.reporters metrics.num.samples metrics.recording.level metrics.sample.window.ms
		partition.assignment.strategy partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms
		partitioner.ignore.keys partitioner.rack.aware receive.buffer.bytes reconnect.backoff.max.ms reconnect.backoff.ms
		request.timeout.ms retries retry.backoff.max.ms retry.backoff.ms send.buffer.bytes session.timeout.ms
		share.acknowledgement.mode share.acquire.mode socket.connection.setup.timeout.max.ms
		socket.connection.setup.timeout.ms transaction.timeout.ms transaction.two.phase.commit.enable transactional.id`) {
		keys[key] = true
	}
	return keys
}()
