package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// acksCounter counts the Produce requests that a producer writes to the network.
type acksCounter struct{ all, other atomic.Int64 }

type countingConn struct {
	net.Conn
	counter *acksCounter
}

func (c countingConn) Write(b []byte) (int, error) {
	// The client ID is followed by empty header tags, a null transactional ID, and acks.
	header, body, found := bytes.Cut(b, []byte("loaded\x00\x00"))
	isProduce := found && len(header) == 14 && binary.BigEndian.Uint16(header[4:]) == 0
	switch {
	case !isProduce || bytes.Contains(body, []byte(`"instance"`)): // reports always use acks=all
	case bytes.HasPrefix(body, []byte{0xff, 0xff}):
		c.counter.all.Add(1)
	default:
		c.counter.other.Add(1)
	}
	return c.Conn.Write(b)
}

// loadedProducer produces continuously, with acks=1 unless it has an override.
func (d *day) loadedProducer(counter *acksCounter) *client.Client {
	dial := func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, host)
		return countingConn{conn, counter}, err
	}
	cl, err := client.New(append(d.opts(kafkatest.Alice), kgo.ClientID("loaded"), kgo.Dialer(dial),
		kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())), client.TopicsPrefix(d.name))
	require.NoError(d, err)
	var load sync.WaitGroup
	d.Cleanup(cl.Close)
	d.Cleanup(load.Wait)
	load.Go(func() {
		for range time.Tick(50 * time.Millisecond) {
			err := cl.ProduceSync(d.Context(), &kgo.Record{Topic: d.name}).FirstErr()
			if d.Context().Err() != nil || !assert.NoError(d, err) {
				return
			}
		}
	})
	return cl
}

func TestRestoringADeletedTopicUnderLoadChangesNoProducersAcks(t *testing.T) {
	const admin, export = kafkatest.Admin, "describe --entity-type overrides --output yaml"
	d := newDay(t)
	d.setUp("--name prod-eu --interval 2s")
	counters := make([]acksCounter, 2)
	producers := []*client.Client{d.loadedProducer(&counters[0]), d.loadedProducer(&counters[1])}
	// awaitRequests waits until each producer has polled and then sent more requests with acks=all.
	awaitRequests := func(topicExists bool) (otherAcks int64) {
		for i, cl := range producers {
			d.await("a poll", func() bool { return (cl.Refresh(t.Context()) == nil) == topicExists })
			sent := counters[i].all.Load()
			d.await("requests with acks=all", func() bool { return counters[i].all.Load() > sent+10 })
			otherAcks += counters[i].other.Load()
		}
		return otherAcks
	}
	d.ok(admin, "alter --user carol --client-id nightly --set acks=all --force unknown-target --yes")
	d.ok(admin, "alter --user alice --set acks=all --reason INC-1 --force unknown-target,refused-by-all --yes")
	before := awaitRequests(true)
	exported := d.ok(admin, export)

	topic := d.name + "_kcfg_dynamic_configs"
	_, err := d.admin.DeleteTopic(t.Context(), topic)
	require.NoError(t, err)
	awaitRequests(false)
	d.awaitOutput("status", "kcfg restore")
	d.ok(admin, "restore --yes --timeout 2m "+d.write("all.yaml", exported))
	require.NoError(t, kafka.AwaitTopic(t.Context(), topic))
	assert.Equal(t, before, awaitRequests(true), "requests without acks=all")
	assert.Equal(t, exported, d.ok(admin, export))

	d.ok(admin, "suspend --yes")
	d.await("producers follow the new topic", func() bool { return counters[0].other.Load()+counters[1].other.Load() > before })
}
