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

// acksCounter counts the Produce requests that a producer writes to the network: those with acks=all, and
// those with any other acks.
type acksCounter struct{ all, other atomic.Int64 }

type countingConn struct {
	net.Conn
	counter *acksCounter
}

func (c countingConn) Write(b []byte) (int, error) {
	// The client ID, "loaded", follows 14 bytes: the size, API key (0 for Produce), version, correlation ID and
	// length of the ID. After the ID come empty header tags, a null transactional ID, and acks (-1 for all).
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

// startProducer starts a client that produces continuously, with acks=1 unless it has an override.
func (s *scenario) startProducer(counter *acksCounter) *client.Client {
	dial := func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, host)
		return countingConn{conn, counter}, err
	}
	cl, err := client.New(append(s.clientOpts(kafkatest.Alice), kgo.ClientID("loaded"), kgo.Dialer(dial),
		kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())), client.TopicsPrefix(s.name))
	require.NoError(s, err)
	var load sync.WaitGroup
	s.Cleanup(cl.Close)
	s.Cleanup(load.Wait)
	load.Go(func() {
		for range time.Tick(50 * time.Millisecond) {
			err := cl.ProduceSync(s.Context(), &kgo.Record{Topic: s.name}).FirstErr()
			if s.Context().Err() != nil || !assert.NoError(s, err) {
				return
			}
		}
	})
	return cl
}

func TestRestoringADeletedTopicUnderLoadChangesNoProducersAcks(t *testing.T) {
	const admin, export = kafkatest.Admin, "describe --entity-type overrides --output yaml"
	s := newScenario(t)
	s.runSetup("--name prod-eu --interval 2s")
	counters := make([]acksCounter, 2)
	producers := []*client.Client{s.startProducer(&counters[0]), s.startProducer(&counters[1])}
	// awaitRequests waits until each producer has polled and then sent more requests with acks=all. It
	// returns the total number of requests that they have sent with other acks.
	awaitRequests := func(topicExists bool) (otherAcks int64) {
		for i, cl := range producers {
			s.await("a poll", func() bool { return (cl.Refresh(t.Context()) == nil) == topicExists })
			sent := counters[i].all.Load()
			s.await("requests with acks=all", func() bool { return counters[i].all.Load() > sent+10 })
			otherAcks += counters[i].other.Load()
		}
		return otherAcks
	}
	s.mustRun(admin, "alter --user carol --client-id nightly --set acks=all --force unknown-target --yes")
	s.mustRun(admin, "alter --user alice --set acks=all --reason INC-1 --force unknown-target,refused-by-all --yes")
	otherAcksBefore := awaitRequests(true)
	exported := s.mustRun(admin, export)

	topic := s.name + "_kcfg_dynamic_configs"
	_, err := s.admin.DeleteTopic(t.Context(), topic)
	require.NoError(t, err)
	awaitRequests(false)
	s.awaitOutput("status", "kcfg restore")
	s.mustRun(admin, "restore --yes --timeout 2m "+s.writeFile("all.yaml", exported))
	require.NoError(t, kafka.AwaitTopic(t.Context(), topic))
	assert.Equal(t, otherAcksBefore, awaitRequests(true), "requests without acks=all")
	assert.Equal(t, exported, s.mustRun(admin, export))

	s.mustRun(admin, "suspend --yes")
	s.await("producers follow the new topic", func() bool { return counters[0].other.Load()+counters[1].other.Load() > otherAcksBefore })
}
