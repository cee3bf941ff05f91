//go:build synctests

package produce

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// exchange sends one batch to a broker and records the answer. It reports whether the Outcome may have changed.
func (p *producer) exchange(broker string, topic Topic, code int16) bool {
	p.broker = broker
	partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: code}}
	return p.send().Record([]kmsg.ProduceResponseTopic{{Topic: topic.Name, TopicID: topic.ID, Partitions: partitions}}, true)
}

func TestARejectionIsUnresolvedFromAMinuteAfterTheFirstUntilAnHourAfterTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(RaisedAcks)
		p.respond(p.send(), kerr.NotEnoughReplicas)
		time.Sleep(59 * time.Second)
		p.respond(p.send(), kerr.RequestTimedOut)
		end := time.Now().Add(time.Hour)
		assert.Empty(t, p.Outcome().Unresolved)
		assert.Equal(t, time.Now().Add(time.Second), p.Outcome().Expires)
		time.Sleep(time.Second)
		assert.Equal(t, "REQUEST_TIMED_OUT", p.Outcome().Unresolved)
		time.Sleep(time.Until(end) - time.Second)
		assert.Equal(t, Outcome{Unresolved: "REQUEST_TIMED_OUT", Expires: end}, p.Outcome())
		time.Sleep(time.Second)
		assert.Zero(t, p.Outcome())
	})
}

func TestOnlyALaterBatchForTheSameTopicResolvesARejectionOfAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(RaisedAcks)
		p.respond(p.send(), kerr.NotEnoughReplicas, nil)
		p.exchange("", Topic{Name: "payments"}, kerr.RequestTimedOut.Code)
		time.Sleep(time.Minute)
		p.exchange("", Topic{Name: "healthy"}, 0)
		p.respond(p.send(), kerr.NotLeaderForPartition)
		p.send().Record(nil, true) // a response that could not be decoded
		assert.Equal(t, "NOT_ENOUGH_REPLICAS", p.Outcome().Unresolved)

		p.changes = 0
		p.respond(p.send(), kerr.NotLeaderForPartition, nil)
		assert.Equal(t, 1, p.changes)
		assert.Equal(t, "REQUEST_TIMED_OUT", p.Outcome().Unresolved)
		p.exchange("", Topic{Name: "payments"}, 0)
		assert.Zero(t, p.Outcome())
	})
}

func TestARejectedCodecIsUnresolvedUntilAnyBrokerReadsIt(t *testing.T) {
	for err, want := range map[*kerr.Error]string{
		kerr.UnsupportedCompressionType: "UNSUPPORTED_COMPRESSION_TYPE",
		kerr.UnknownServerError:         "UNKNOWN_SERVER_ERROR",
		kerr.CorruptMessage:             "CORRUPT_MESSAGE",
		kerr.MessageTooLarge:            "",
		kerr.RecordListTooLarge:         "",
		kerr.NotEnoughReplicas:          "",
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProducer(ReplacedCodec)
			p.respond(p.send(), err)
			uncompressed := p.send()
			uncompressed.Compressed = Batches{}
			p.respond(uncompressed, nil)
			time.Sleep(time.Minute)
			assert.Equal(t, want, p.Outcome().Unresolved)

			assert.True(t, p.exchange("other", Topic{Name: "payments"}, 0))
			p.exchange("", Topic{Name: "orders"}, err.Code)
			time.Sleep(time.Minute)
			assert.Zero(t, p.Outcome(), err.Message)
		})
	}
}

func TestARejectionIsForgottenWhenABrokerSwitchesBetweenTopicNamesAndIDs(t *testing.T) {
	byName, byID := Topic{Name: "orders"}, Topic{ID: [16]byte{1}}
	for before, after := range map[Topic]Topic{byName: byID, byID: byName} {
		for _, leader := range []string{"second", "replacement"} {
			synctest.Test(t, func(t *testing.T) {
				p := newProducer(RaisedAcks)
				p.exchange("first", after, 0)
				p.exchange("second", before, kerr.NotEnoughReplicas.Code)
				time.Sleep(time.Minute)
				assert.False(t, p.exchange("first", after, 0))
				assert.NotEmpty(t, p.Outcome().Unresolved, "a broker that switched earlier may be accepting another topic")
				assert.True(t, p.exchange(leader, after, 0))
				assert.Zero(t, p.Outcome())
			})
		}
	}
}

func TestUnresolvedTopicsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProducer(RaisedAcks)
		for range 2 {
			for i := range 2 * maxRejections {
				p.exchange("", Topic{Name: fmt.Sprint(i)}, kerr.NotEnoughReplicas.Code)
			}
			time.Sleep(40 * time.Minute)
			assert.NotEmpty(t, p.Outcome().Unresolved)
			assert.Len(t, p.unresolved, maxRejections)
		}
	})
}
