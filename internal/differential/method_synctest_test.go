//go:build synctests

package differential_test

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// caller is an application that calls one of kgo's methods.
type caller struct {
	*kgo.Client
	run     *soloRun
	records []*kgo.Record // from its last poll
	check   func(error)   // records an error
}

type method func(context.Context, caller)

// undoDelay is the time until a call such as a pause is undone. Records are produced meanwhile.
const undoDelay = 20 * time.Millisecond

// methods calls the methods of kgo.Client that its keys name. After each entry, the client still consumes every record.
var methods = map[string]method{
	"OptValue OptValues Opts Context": func(_ context.Context, c caller) {
		c.OptValue(kgo.Dialer)
		c.OptValues(kgo.RequiredAcks)
		c.Opts()
		c.check(c.Context().Err())
	},

	// Brokers and requests.
	"Ping":                 func(ctx context.Context, c caller) { c.check(c.Ping(ctx)) },
	"ForceMetadataRefresh": func(_ context.Context, c caller) { c.ForceMetadataRefresh() },
	"UpdateSeedBrokers":    func(_ context.Context, c caller) { c.check(c.UpdateSeedBrokers(c.run.cluster().Addrs()...)) },
	"PartitionLeader": func(_ context.Context, c caller) {
		_, _, err := c.PartitionLeader(topic, 0)
		c.check(err)
	},
	"Request": func(ctx context.Context, c caller) {
		_, err := c.Request(ctx, kmsg.NewPtrMetadataRequest())
		c.check(err)
	},
	"RequestCachedMetadata": func(ctx context.Context, c caller) {
		_, err := c.RequestCachedMetadata(ctx, kmsg.NewPtrMetadataRequest(), time.Second)
		c.check(err)
	},
	"RequestSharded": func(ctx context.Context, c caller) {
		for _, shard := range c.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
			c.check(shard.Err)
		}
	},
	"Broker DiscoveredBrokers SeedBrokers": func(ctx context.Context, c caller) {
		for _, b := range append(c.DiscoveredBrokers(), c.Broker(0), c.SeedBrokers()[0]) {
			_, err := b.RetriableRequest(ctx, kmsg.NewPtrApiVersionsRequest()) // looks like the probe of a produce connection
			c.check(err)
		}
	},

	// Producing.
	"EnsureProduceConnectionIsOpen": func(ctx context.Context, c caller) { c.check(c.EnsureProduceConnectionIsOpen(ctx)) },
	"Flush":                         func(ctx context.Context, c caller) { c.check(c.Flush(ctx)) },
	"AbortBufferedRecords":          func(ctx context.Context, c caller) { c.check(c.AbortBufferedRecords(ctx)) },
	"UnsafeAbortBufferedRecords":    func(_ context.Context, c caller) { c.UnsafeAbortBufferedRecords() },
	"PurgeTopicsFromProducing":      func(_ context.Context, c caller) { c.PurgeTopicsFromProducing(topic) },
	"Produce":                       func(_ context.Context, c caller) { c.run.send(0) },
	"TryProduce": func(ctx context.Context, c caller) {
		record, promise := c.run.newRecord(0)
		c.TryProduce(context.WithoutCancel(ctx), record, promise)
	},
	"ProduceSync": func(ctx context.Context, c caller) {
		record, promise := c.run.newRecord(1)
		promise(c.ProduceSync(context.WithoutCancel(ctx), record).First())
	},
	"ProducerID": func(ctx context.Context, c caller) {
		_, _, err := c.ProducerID(ctx)
		c.check(err)
	},
	"BufferedProduceRecords BufferedProduceBytes BufferedFetchRecords BufferedFetchBytes": func(_ context.Context, c caller) {
		c.BufferedProduceRecords()
		c.BufferedProduceBytes()
		c.BufferedFetchRecords()
		c.BufferedFetchBytes()
	},

	// Consuming.
	"PollRecords": func(_ context.Context, c caller) {
		c.run.process(c.PollRecords(nil, 1)) //nolint:staticcheck // kgo documents nil for a poll that does not wait
	},
	"UpdateFetchMaxBytes": func(_ context.Context, c caller) { c.UpdateFetchMaxBytes(100_000, 10_000) },
	"SetOffsets": func(_ context.Context, c caller) {
		c.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: 0}}})
	},
	"PauseFetchTopics ResumeFetchTopics GetConsumeTopics": func(_ context.Context, c caller) {
		paused := c.PauseFetchTopics(c.GetConsumeTopics()...)
		time.Sleep(undoDelay)
		c.ResumeFetchTopics(paused...)
	},
	"PauseFetchPartitions ResumeFetchPartitions": func(_ context.Context, c caller) {
		paused := c.PauseFetchPartitions(map[string][]int32{topic: {0, 1}})
		time.Sleep(undoDelay)
		c.ResumeFetchPartitions(paused)
	},
	"AddConsumePartitions RemoveConsumePartitions": func(_ context.Context, c caller) {
		c.AddConsumePartitions(map[string]map[int32]kgo.Offset{unreadTopic: {0: kgo.NewOffset()}})
		time.Sleep(undoDelay)
		c.RemoveConsumePartitions(map[string][]int32{unreadTopic: {0}})
	},
	"PurgeTopicsFromConsuming AddConsumeTopics": func(_ context.Context, c caller) {
		c.PurgeTopicsFromConsuming(topic)
		time.Sleep(undoDelay)
		c.AddConsumeTopics(topic)
	},
	"PurgeTopicsFromClient": func(_ context.Context, c caller) {
		c.PurgeTopicsFromClient(topic)
		time.Sleep(undoDelay)
		c.AddConsumeTopics(topic)
	},

	// Groups.
	"GroupMetadata":            func(_ context.Context, c caller) { c.GroupMetadata() },
	"ForceRebalance":           func(_ context.Context, c caller) { c.ForceRebalance() },
	"AllowRebalance":           func(_ context.Context, c caller) { c.AllowRebalance() },
	"CommitRecords":            func(ctx context.Context, c caller) { c.check(c.CommitRecords(ctx, c.records...)) },
	"CommitUncommittedOffsets": func(ctx context.Context, c caller) { c.check(c.CommitUncommittedOffsets(ctx)) },
	"MarkCommitRecords MarkCommitOffsets MarkedOffsets CommitMarkedOffsets": func(ctx context.Context, c caller) {
		c.MarkCommitRecords(c.records...)
		c.MarkCommitOffsets(c.MarkedOffsets())
		c.check(c.CommitMarkedOffsets(ctx))
	},
	"CommitOffsets UncommittedOffsets": func(ctx context.Context, c caller) {
		c.CommitOffsets(context.WithoutCancel(ctx), c.UncommittedOffsets(), c.committed)
	},
	"CommitOffsetsSync CommittedOffsets": func(ctx context.Context, c caller) {
		c.CommitOffsetsSync(ctx, c.CommittedOffsets(), c.committed)
	},
	"MarkAcks FlushAcks": func(ctx context.Context, c caller) {
		c.MarkAcks(kgo.AckAccept, c.records...)
		c.check(c.FlushAcks(ctx))
	},
}

// unsafeIfIdempotent lists the methods that reset sequence numbers, after which bare kgo loses records too.
var unsafeIfIdempotent = []string{"PurgeTopicsFromClient", "PurgeTopicsFromProducing", "UnsafeAbortBufferedRecords"}

// lastMethods end the client's consumption, so each run calls only one of them.
var lastMethods = map[string]method{
	"LeaveGroup":             func(_ context.Context, c caller) { c.LeaveGroup() },
	"LeaveGroupContext":      func(ctx context.Context, c caller) { c.check(c.LeaveGroupContext(ctx)) },
	"Close":                  func(_ context.Context, c caller) { c.Close() },
	"CloseAllowingRebalance": func(_ context.Context, c caller) { c.CloseAllowingRebalance() },
}

// otherMethods are part of the traffic: see soloRun.start and soloRun.transact.
const otherMethods = "PollFetches BeginTransaction EndTransaction EndAndBeginTransaction"

func (c caller) committed(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, _ *kmsg.OffsetCommitResponse, err error) {
	if !errors.Is(err, context.Canceled) { // by a later commit
		c.check(err)
	}
}
