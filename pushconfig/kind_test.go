package pushconfig

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKindOfFollowsTheOptions(t *testing.T) {
	topics := kgo.ConsumeTopics("t")
	partitions := kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset()}})
	for _, c := range []struct {
		name  string
		opts  []kgo.Opt
		extra Kind
		want  Kind
	}{
		{"nothing", nil, 0, Producer},
		{"a group", []kgo.Opt{kgo.ConsumerGroup("g")}, 0, Consumer},
		{"topics", []kgo.Opt{topics}, 0, Consumer},
		{"partitions", []kgo.Opt{partitions}, 0, Consumer},
		{"no topics", []kgo.Opt{kgo.ConsumeTopics()}, 0, Producer},
		{"a share group", []kgo.Opt{kgo.ShareGroup("g")}, 0, Share},
		{"a share group with topics", []kgo.Opt{kgo.ShareGroup("g"), topics}, 0, Share},
		{"a share group and extra consumer", []kgo.Opt{kgo.ShareGroup("g")}, Consumer, Share},
		{"a transactional ID", []kgo.Opt{kgo.TransactionalID("tx")}, 0, Producer},
		{"a transactional ID and a group", []kgo.Opt{kgo.TransactionalID("tx"), kgo.ConsumerGroup("g")}, 0, Producer | Consumer},
		{"a transactional ID and a share group", []kgo.Opt{kgo.TransactionalID("tx"), kgo.ShareGroup("g")}, 0, Producer | Share},
		{"a group and extra producer", []kgo.Opt{kgo.ConsumerGroup("g")}, Producer, Producer | Consumer},
		{"extra admin", nil, Admin, Admin},
		{"a group and extra admin", []kgo.Opt{kgo.ConsumerGroup("g")}, Admin, Consumer | Admin},
		{"extra producer and admin", nil, Producer | Admin, Producer | Admin},
		{"extra consumer, with topics to come", nil, Consumer, Consumer},
		{"extra share without a share group", nil, Share, Producer},
		{"an unknown extra kind", nil, 1 << 7, Producer},
	} {
		assert.Equal(t, c.want, KindOf(newClient(t, c.opts...), c.extra), c.name)
	}
}

func TestKindRoundTripsAsText(t *testing.T) {
	for kind, want := range map[Kind]string{0: "", Share: "share", Producer | Consumer | Admin: "producer,consumer,admin"} {
		text, err := kind.MarshalText()
		assert.NoError(t, err)
		assert.Equal(t, want, string(text))
		var got Kind
		assert.NoError(t, got.UnmarshalText(text))
		assert.Equal(t, kind, got)
	}
	got := Admin
	for _, text := range []string{"streams", "producer,", "producer, consumer", "Producer"} {
		assert.ErrorContains(t, got.UnmarshalText([]byte(text)), "unknown kind of client", "%q", text)
	}
	assert.Equal(t, Admin, got)
}
