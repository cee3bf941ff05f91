//go:build synctests

package override

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOutcomeCountsAnErrorAfterARejectedRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(t, values{acksKey: acksAll})
		first, pipelined := p.send(), p.send()
		assert.Equal(t, "uncertain", p.outcome(acksKey), "no response yet")
		p.respond(first, kerr.NotEnoughReplicas)
		p.respond(pipelined, kerr.NotEnoughReplicas)
		assert.Equal(t, "uncertain", p.outcome(acksKey), "the second request was not a retry")
		p.respond(p.send(), nil)
		assert.Empty(t, p.outcome(acksKey), "the retry succeeded")

		p.respond(p.send(), kerr.RequestTimedOut)
		time.Sleep(2 * time.Minute) // a long produce timeout
		p.respond(p.send(), kerr.RequestTimedOut)
		assert.Equal(t, "REQUEST_TIMED_OUT", p.outcome(acksKey))
		p.respond(p.send(), kerr.NotLeaderForPartition, nil)
		assert.Equal(t, "REQUEST_TIMED_OUT", p.outcome(acksKey), "only another partition succeeded")
		p.respond(p.send(), nil)
		assert.Empty(t, p.outcome(acksKey))
	})
}

func TestOutcomeForgetsAnErrorAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(t, values{acksKey: acksAll, codecKey: lz4})
		p.respond(p.send(), kerr.NotEnoughReplicas, kerr.MessageTooLarge)
		assert.Equal(t, "MESSAGE_TOO_LARGE", p.outcome(codecKey), "kgo does not retry this error")
		p.respond(p.send(), kerr.NotEnoughReplicas, nil)
		time.Sleep(59 * time.Second)
		assert.Equal(t, "NOT_ENOUGH_REPLICAS", p.outcome(acksKey))
		assert.Equal(t, "MESSAGE_TOO_LARGE", p.outcome(codecKey), "a success does not bring back the failed records")
		assert.Equal(t, time.Now().Add(time.Second), p.overrides.Outcome(acksKey).Expires)
		time.Sleep(time.Second)
		assert.Zero(t, p.overrides.Outcome(acksKey))
		assert.Zero(t, p.overrides.Outcome(codecKey))
	})
}

func TestOutcomeWaitsOnlyForTheFirstRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(t, values{acksKey: acksAll})
		p.respond(p.send(), nil)
		time.Sleep(time.Second)
		slow := p.send()
		time.Sleep(time.Second)
		p.send()
		assert.Equal(t, "uncertain", p.outcome(acksKey))
		p.changes = 0
		p.respond(slow, nil)
		assert.Empty(t, p.outcome(acksKey), "a busy producer always has a request in flight")
		assert.Equal(t, 1, p.changes)
		p.respond(p.send(), nil)
		assert.Equal(t, 1, p.changes, "a success is not news")
	})
}
