package pushconfig

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"
)

func consumerCases() []readCase {
	group := kgo.ConsumerGroup("g")
	return []readCase{{
		name: "a group consumer without other options",
		kind: Consumer,
		opts: []kgo.Opt{group, kgo.ConsumeTopics("t")},
		want: map[string]string{
			"allow.auto.create.topics":  "false" + isDefault,
			"auto.commit.interval.ms":   "5000" + isDefault,
			"check.crcs":                "true" + isDefault,
			"enable.auto.commit":        "true" + isDefault,
			"fetch.max.bytes":           "52428800" + isDefault,
			"fetch.max.wait.ms":         "5000" + isDefault,
			"fetch.min.bytes":           "1" + isDefault,
			"group.id":                  "g",
			"group.instance.id":         absent,
			"heartbeat.interval.ms":     "3000" + isDefault,
			"isolation.level":           "read_uncommitted" + isDefault,
			"max.partition.fetch.bytes": "1048576" + isDefault,
			"max.poll.interval.ms":      "60000" + isDefault,
			"max.poll.records":          absent,
			"session.timeout.ms":        "45000" + isDefault,
			"share.acquire.mode":        absent,
			"request.timeout.ms":        "10000" + isDefault,
		},
	}, {
		name: "options of a group consumer",
		kind: Consumer,
		opts: []kgo.Opt{
			group, kgo.AllowAutoTopicCreation(), kgo.AutoCommitInterval(time.Second), kgo.DisableFetchCRCValidation(),
			kgo.FetchMaxBytes(1 << 21), kgo.FetchMaxWait(time.Second), kgo.FetchMinBytes(0), kgo.InstanceID("i"),
			kgo.HeartbeatInterval(time.Second), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxPartitionBytes(1 << 19),
			kgo.RebalanceTimeout(time.Minute + time.Second), kgo.SessionTimeout(10 * time.Second), kgo.Rack("r"),
		},
		want: map[string]string{
			"allow.auto.create.topics":  "true",
			"auto.commit.interval.ms":   "1000",
			"check.crcs":                "false",
			"client.rack":               "r",
			"fetch.max.bytes":           "2097152",
			"fetch.max.wait.ms":         "1000",
			"fetch.min.bytes":           "0",
			"group.instance.id":         "i",
			"heartbeat.interval.ms":     "1000",
			"isolation.level":           "read_committed",
			"max.partition.fetch.bytes": "524288",
			"max.poll.interval.ms":      "61000",
			"session.timeout.ms":        "10000",
		},
	}, {
		name: "topics without a group",
		kind: Consumer,
		opts: []kgo.Opt{kgo.ConsumeTopics("t")},
		want: map[string]string{
			"group.id": absent, "enable.auto.commit": "false" + isDefault, "session.timeout.ms": "45000" + isDefault,
			"fetch.max.wait.ms": "5000" + isDefault, "group.protocol": "classic" + isDefault,
		},
	}, {
		name: "partitions",
		kind: Consumer,
		opts: []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(7)}})},
		want: map[string]string{
			"group.id": absent, "enable.auto.commit": "false" + isDefault,
			"auto.offset.reset": "earliest" + isDefault, // per-partition offsets do not affect this key
		},
	}, {
		name: "a group that commits manually",
		kind: Consumer,
		opts: []kgo.Opt{group, kgo.DisableAutoCommit()},
		want: map[string]string{"enable.auto.commit": "false"},
	}, {
		name: "greedy commits count as automatic",
		kind: Consumer,
		opts: []kgo.Opt{group, kgo.GreedyAutoCommit()},
		want: map[string]string{"enable.auto.commit": "true" + isDefault},
	}, {
		name: "marked commits count as automatic",
		kind: Consumer,
		opts: []kgo.Opt{group, kgo.AutoCommitMarks()},
		want: map[string]string{"enable.auto.commit": "true" + isDefault},
	}, {
		name: "a transactional client with a group",
		kind: Producer | Consumer,
		opts: []kgo.Opt{group, kgo.TransactionalID("tx")},
		want: map[string]string{
			"enable.auto.commit": "false" + isDefault, "group.id": "g", "transactional.id": "tx",
			"request.timeout.ms": "10000" + isDefault, "retries": "2147483647" + isDefault,
		},
	}, {
		name: "the fetch limit lowers the partition limit",
		kind: Consumer,
		opts: []kgo.Opt{kgo.FetchMaxBytes(1000)},
		want: map[string]string{"fetch.max.bytes": "1000", "max.partition.fetch.bytes": "1000" + isDefault},
	}, {
		name: "a partition's limit above the fetch limit",
		kind: Consumer,
		opts: []kgo.Opt{kgo.FetchMaxBytes(2 << 20), kgo.FetchMaxPartitionBytes(4 << 20)},
		want: map[string]string{"fetch.max.bytes": "2097152", "max.partition.fetch.bytes": "2097152"},
	}, {
		name: "a partition limit below the fetch limit",
		kind: Consumer,
		opts: []kgo.Opt{kgo.FetchMaxBytes(2000), kgo.FetchMaxPartitionBytes(1000)},
		want: map[string]string{"fetch.max.bytes": "2000", "max.partition.fetch.bytes": "1000"},
	}}
}

func shareCases() []readCase {
	group := kgo.ShareGroup("s")
	return []readCase{{
		name: "a share consumer without other options",
		kind: Share,
		opts: []kgo.Opt{group},
		want: map[string]string{
			"client.id":                 "kgo" + isDefault,
			"fetch.max.wait.ms":         "500" + isDefault,
			"fetch.min.bytes":           "1" + isDefault,
			"group.id":                  "s",
			"max.poll.records":          "500" + isDefault,
			"share.acquire.mode":        "batch_optimized" + isDefault,
			"allow.auto.create.topics":  "false" + isDefault,
			"bootstrap.servers":         "127.0.0.1:9092" + isDefault,
			"fetch.max.bytes":           "52428800" + isDefault,
			"max.partition.fetch.bytes": "1048576" + isDefault,
			"metadata.max.age.ms":       "300000" + isDefault,
			"request.timeout.ms":        "10000" + isDefault,
			"client.rack":               absent,
			"session.timeout.ms":        absent,
			"enable.auto.commit":        absent,
			"auto.offset.reset":         absent,
			"isolation.level":           absent,
			"group.instance.id":         absent,
			"max.poll.interval.ms":      absent,
		},
	}, {
		name: "options of a share consumer",
		kind: Share,
		opts: []kgo.Opt{
			group, kgo.ShareMaxRecords(10), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(5 * time.Second),
			kgo.FetchMinBytes(2), kgo.ClientID("c"), kgo.InstanceID("ignored"), kgo.Rack("r"),
		},
		want: map[string]string{
			"client.id":          "c",
			"client.rack":        "r",
			"fetch.max.wait.ms":  "5000",
			"fetch.min.bytes":    "2",
			"max.poll.records":   "10",
			"share.acquire.mode": "record_limit",
			"group.instance.id":  absent,
		},
	}, {
		name: "500 records set explicitly",
		kind: Share,
		opts: []kgo.Opt{group, kgo.ShareMaxRecords(500)},
		want: map[string]string{"max.poll.records": "500" + isDefault},
	}, {
		name: "a share consumer that also produces",
		kind: Share | Producer,
		opts: []kgo.Opt{group, kgo.Rack("r")},
		want: map[string]string{
			"acks": "all" + isDefault, "group.id": "s", "client.rack": "r", "request.timeout.ms": "10000" + isDefault,
		},
	}}
}

func offsetCases() []readCase {
	const key = "auto.offset.reset"
	start := func(o kgo.Offset) []kgo.Opt { return []kgo.Opt{kgo.ConsumeStartOffset(o)} }
	reset := func(o kgo.Offset) []kgo.Opt { return []kgo.Opt{kgo.ConsumeResetOffset(o)} }
	o := kgo.NewOffset()
	both := func(first, second kgo.Offset) []kgo.Opt { return append(start(first), reset(second)...) }
	assigned := func(second kgo.Offset) []kgo.Opt {
		return []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"a": {0: o.AtStart()}, "b": {0: o.At(5), 1: second}})}
	}
	cases := []readCase{
		{name: "only the reset at the end", opts: both(o.AtStart(), o.AtEnd()), want: map[string]string{key: "latest"}},
		{name: "a reset at the end with an epoch", opts: both(o.AtStart(), o.AtEnd().WithEpoch(2)), want: map[string]string{key: "latest"}},
		{name: "a reset at the end of a commit", opts: both(o.AtCommitted(), o.AtEnd()), want: map[string]string{key: "latest"}},
		{name: "a reset near the end", opts: both(o.AtStart(), o.AtEnd().Relative(-1)), want: map[string]string{key: absent}},
		{name: "a reset to a while ago", opts: both(o.AtStart(), kgo.LookbackOffset(time.Hour)), want: map[string]string{key: absent}},
		{name: "a reset that fails skips nothing", opts: both(o.AtStart(), kgo.NoResetOffset()), want: map[string]string{key: "earliest"}},
		{name: "both at the start", opts: both(o.AtStart(), o.AtStart()), want: map[string]string{key: "earliest"}},
		{name: "a partition at the end", opts: assigned(o.AtEnd()), want: map[string]string{key: "latest"}},
		{name: "a partition at the end without a reset", opts: assigned(kgo.NoResetOffset()), want: map[string]string{key: "latest"}},
		{name: "a partition near the end", opts: assigned(o.AtEnd().Relative(-10)), want: map[string]string{key: absent}},
		{name: "no partition at the end", opts: assigned(o.AtStart()), want: map[string]string{key: "earliest" + isDefault}},
		{name: "no offset", want: map[string]string{key: "earliest" + isDefault}},
		{name: "start at the start", opts: start(kgo.NewOffset().AtStart()), want: map[string]string{key: "earliest" + isDefault}},
		{name: "start at the end", opts: start(kgo.NewOffset()), want: map[string]string{key: "latest"}},
		{name: "start at the committed offset", opts: start(kgo.NewOffset().AtCommitted()), want: map[string]string{key: "none"}},
		{name: "start a while ago", opts: start(kgo.LookbackOffset(90 * time.Minute)), want: map[string]string{key: "by_duration:PT5400S"}},
		{name: "start at an offset", opts: start(kgo.NewOffset().At(5)), want: map[string]string{key: absent}},
		{name: "start near the end", opts: start(kgo.NewOffset().AtEnd().Relative(-5)), want: map[string]string{key: absent}},
		{name: "start after a time", opts: start(kgo.NewOffset().AfterMilli(1700000000000)), want: map[string]string{key: absent}},
		{name: "start without a reset", opts: start(kgo.NoResetOffset().AtStart()), want: map[string]string{key: "earliest"}},
		{name: "reset to the end sets the start too", opts: reset(kgo.NewOffset()), want: map[string]string{key: "latest"}},
		{name: "another rewind is a change that Kafka cannot express", opts: reset(kgo.RewindOffset(time.Hour)), want: map[string]string{key: "earliest"}},
		{name: "the default rewind", opts: reset(kgo.RewindOffset(time.Minute)), want: map[string]string{key: "earliest" + isDefault}},
		{name: "no reset", opts: reset(kgo.NoResetOffset()), want: map[string]string{key: "latest"}},
		{
			name: "start and reset",
			opts: []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())},
			want: map[string]string{key: "latest"},
		},
	}
	for i := range cases {
		cases[i].kind = Consumer
	}
	return cases
}

func TestOffsetsAreFormattedAsAutoOffsetReset(t *testing.T) {
	o := kgo.NewOffset()
	for _, c := range []struct {
		name   string
		offset kgo.Offset
		want   string
	}{
		{"start", o.AtStart(), "earliest"},
		{"start by number", o.At(-2), "earliest"},
		{"below the start", o.At(-999), "earliest"},
		{"start with an epoch", o.AtStart().WithEpoch(3), "earliest"},
		{"start after all", o.At(5).AtStart(), "earliest"},
		{"start, no longer a time", o.AfterMilli(5).AtStart(), "earliest"},
		{"end", o.AtEnd(), "latest"},
		{"end by number", o.At(-1), "latest"},
		{"end without reset", kgo.NoResetOffset(), "latest"},
		{"committed", o.AtCommitted(), "none"},
		{"committed with an epoch", o.WithEpoch(1).AtCommitted(), "none"},
		{"lookback", kgo.LookbackOffset(time.Hour), "by_duration:PT3600S"},
		{"lookback of nothing", kgo.LookbackOffset(-time.Hour), "by_duration:PT0S"},
		{"lookback by milliseconds", kgo.LookbackOffset(1500*time.Millisecond + 999*time.Microsecond), "by_duration:PT1.5S"},
		{"a long lookback", kgo.LookbackOffset(10000 * time.Hour), "by_duration:PT36000000S"},
		{"lookback, to which Relative does nothing", kgo.LookbackOffset(time.Second).Relative(3), "by_duration:PT1S"},
		{"lookback, to which WithEpoch does nothing", kgo.LookbackOffset(time.Second).WithEpoch(3), "by_duration:PT1S"},
		{"start, once a lookback", kgo.LookbackOffset(time.Second).AtStart(), "earliest"},

		{"exact", o.At(0), ""},
		{"exact with an epoch", o.At(7).WithEpoch(1), ""},
		{"relative to the start", o.AtStart().Relative(1), ""},
		{"relative to the end", o.AtEnd().Relative(-1), ""},
		{"relative to the committed one", o.AtCommitted().Relative(1), ""},
		{"a time", o.AfterMilli(1700000000000), ""},
		{"a time, once a lookback", kgo.LookbackOffset(time.Second).AfterMilli(5), ""},
		{"rewind", kgo.RewindOffset(time.Minute), ""},
	} {
		assert.Equal(t, nonEmpty(c.want), formatOffset(c.offset), c.name)
	}
	// These times read like the start, the end and the committed offset. From franz-go 1.22.6, they are the start.
	for _, milli := range []int64{-2, -1, -999} {
		var want any
		if o.AfterMilli(milli) == o.AtStart() {
			want = "earliest"
		}
		assert.Equal(t, want, formatOffset(o.AfterMilli(milli)), milli)
	}
}

func TestSourceCopiesTheAssignedOffsets(t *testing.T) {
	partitions := map[int32]kgo.Offset{0: kgo.NewOffset().AtEnd()}
	cl := newClient(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": partitions}))
	s := NewSource(cl)
	cl.Close() // kgo reads the map too
	clear(partitions)
	assert.Equal(t, "latest", formatEntry(s.Read("auto.offset.reset", Consumer)))
}

func TestCollectAddsOnlyWeakAcksToAClientThatDoesNotProduce(t *testing.T) {
	for _, kind := range []Kind{Consumer, Share, Admin} {
		ordinary := Collect(newClient(t, kgo.DisableIdempotentWrite()), kind)
		assert.NotEqual(t, "acks", ordinary[0].Key)
		for want, acks := range map[string]kgo.Acks{"1": kgo.LeaderAck(), "0": kgo.NoAck()} {
			weak := Collect(newClient(t, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks)), kind)
			assert.Equal(t, "acks="+want, weak[0].Key+"="+formatEntry(weak[0], true))
			assert.Equal(t, ordinary, weak[1:])
		}
	}
}
