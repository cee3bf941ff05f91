//go:build synctests

package produce

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOutcomeCountsAnErrorAfterARejectedRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(RaisedAcks)
		first, pipelined := p.send(), p.send()
		assert.Equal(t, "uncertain", p.outcome(), "no response yet")
		p.respond(first, kerr.NotEnoughReplicas)
		p.respond(pipelined, kerr.NotEnoughReplicas)
		assert.Equal(t, "uncertain", p.outcome(), "the second request was not a retry")
		p.respond(p.send(), nil)
		assert.Empty(t, p.outcome(), "the retry succeeded")

		p.respond(p.send(), kerr.RequestTimedOut)
		time.Sleep(2 * time.Minute) // a long produce timeout
		p.respond(p.send(), kerr.RequestTimedOut)
		assert.Equal(t, "REQUEST_TIMED_OUT", p.outcome())
		p.respond(p.send(), kerr.NotLeaderForPartition, nil)
		assert.Equal(t, "REQUEST_TIMED_OUT", p.outcome(), "only another partition succeeded")
		p.respond(p.send(), nil)
		assert.Empty(t, p.outcome())
	})
}

func TestOutcomeForgetsAnErrorAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		acks, codec := newProducer(RaisedAcks), newProducer(ReplacedCodec)
		for _, p := range []*producer{acks, codec} {
			p.respond(p.send(), kerr.NotEnoughReplicas, kerr.MessageTooLarge)
		}
		assert.Equal(t, "MESSAGE_TOO_LARGE", codec.outcome(), "kgo does not retry this error")
		for _, p := range []*producer{acks, codec} {
			p.respond(p.send(), kerr.NotEnoughReplicas, nil)
		}
		time.Sleep(59 * time.Second)
		assert.Equal(t, "NOT_ENOUGH_REPLICAS", acks.outcome())
		assert.Equal(t, "MESSAGE_TOO_LARGE", codec.outcome(), "a success does not bring back the failed records")
		assert.Equal(t, time.Now().Add(time.Second), acks.Outcome().Expires)
		time.Sleep(time.Second)
		assert.Empty(t, acks.outcome())
		assert.Zero(t, codec.Outcome())
	})
}

func TestOutcomeWaitsOnlyForTheFirstRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(RaisedAcks)
		p.respond(p.send(), nil)
		time.Sleep(time.Second)
		slow := p.send()
		time.Sleep(time.Second)
		p.send()
		assert.Equal(t, "uncertain", p.outcome())
		p.changes = 0
		p.respond(slow, nil)
		assert.Empty(t, p.outcome(), "a busy producer always has a request in flight")
		assert.Equal(t, 1, p.changes)
		p.respond(p.send(), nil)
		assert.Equal(t, 1, p.changes, "a success is not news")
	})
}

func TestTheBlameForAnUnreadableCodecEndsAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(ReplacedCodec)
		for _, want := range []string{"uncertain", "uncertain", "INVALID_RECORD", "INVALID_RECORD"} {
			p.changes = 0
			p.respond(p.send(), kerr.InvalidRecord)
			assert.Positive(t, p.changes)
			time.Sleep(59 * time.Second)
			assert.Equal(t, want, p.outcome())
			time.Sleep(time.Second)
			assert.Empty(t, p.Outcome().Problem)
			assert.False(t, p.Outcome().Uncertain)
		}
	})
}

func TestRareBadRecordsAreNotBlamedOnACodecThatTheBrokerHasAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(ReplacedCodec)
		p.respond(p.send(), nil)
		for range 5 {
			time.Sleep(time.Minute)
			p.respond(p.send(), kerr.InvalidRecord)
			assert.Empty(t, p.outcome())
		}
	})
}

func TestRareUnreadableBatchesCountEvenOnABrokerThatHasReadTheCodec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(ReplacedCodec)
		p.respond(p.send(), nil)
		for _, want := range []string{"uncertain", "uncertain", "UNKNOWN_SERVER_ERROR"} {
			time.Sleep(time.Hour)
			p.respond(p.send(), kerr.UnknownServerError)
			assert.Equal(t, want, p.outcome())
		}
	})
}

func TestAnUnansweredBatchExpiresOnlyIfAnotherBrokerReadsTheCodec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(ReplacedCodec)
		p.send().Record(nil, false)
		time.Sleep(time.Hour)
		assert.Equal(t, "unanswered", p.outcome(), "a quiet producer has not shown that the codec works")

		p.send().Record(nil, false)
		p.broker = "new leader"
		p.respond(p.send(), nil)
		assert.Equal(t, Outcome{Unanswered: true, Expires: time.Now().Add(time.Minute)}, p.Outcome())
		time.Sleep(time.Minute)
		assert.Zero(t, p.Outcome())
	})
}

func TestTimeoutsCountBeforeARetryThatWaitsBehindOtherRequests(t *testing.T) {
	const timeout = produceTimeout
	timeouts := func(n int) []*kerr.Error { return slices.Repeat([]*kerr.Error{kerr.RequestTimedOut}, n) }
	for name, tc := range map[string]struct {
		results []*kerr.Error // of requests that are in flight together, each for another partition
		each    time.Duration
		want    string
	}{
		"two timeouts":            {timeouts(2), timeout + time.Millisecond, "uncertain"},
		"three timeouts":          {timeouts(3), timeout + time.Millisecond, "REQUEST_TIMED_OUT"},
		"all rejected at once":    {timeouts(20), time.Millisecond, "uncertain"},
		"behind slow successes":   {append(make([]*kerr.Error, 5), timeouts(2)...), timeout, "uncertain"},
		"between other successes": {[]*kerr.Error{kerr.RequestTimedOut, nil, kerr.RequestTimedOut, nil, kerr.RequestTimedOut}, timeout, "REQUEST_TIMED_OUT"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProducer(RaisedAcks)
			var inFlight []*Request
			for range tc.results {
				inFlight = append(inFlight, p.send())
			}
			for i, err := range tc.results {
				time.Sleep(tc.each)
				p.respond(inFlight[i], append(slices.Repeat([]*kerr.Error{kerr.NotLeaderForPartition}, i), err)...)
			}
			assert.Equal(t, tc.want, p.outcome(), name)
			p.respond(p.send(), make([]*kerr.Error, len(tc.results))...)
			assert.Empty(t, p.outcome(), name)
		})
	}
}

func TestExpiredRejectionsMakeRoomForNewOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(ReplacedCodec)
		p.respond(p.send(), slices.Repeat([]*kerr.Error{kerr.MessageTooLarge}, maxRejections+1)...)
		time.Sleep(time.Minute)
		p.respond(p.send(), append(make([]*kerr.Error, maxRejections), kerr.RecordListTooLarge)...)
		assert.Equal(t, "RECORD_LIST_TOO_LARGE", p.outcome())
	})
}
