//go:build synctests

package control_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// damaged flips a bit in the first occurrence of each word, so that its batch fails the checksum.
func damaged(words ...string) response {
	return func(p *kmsg.FetchResponseTopicPartition) {
		p.RecordBatches = bytes.Clone(p.RecordBatches)
		for _, word := range words {
			if i := bytes.Index(p.RecordBatches, []byte(word)); i >= 0 {
				p.RecordBatches[i] ^= 1
			}
		}
	}
}

func TestAClientReceivesAChangeThatWasDamagedInTransit(t *testing.T) {
	newLeader := func(p *kmsg.FetchResponseTopicPartition) { p.ErrorCode = kerr.UnknownLeaderEpoch.Code }
	for name, responses := range map[string][]response{
		"at the first try":         {damaged("acks"), intact},
		"at the last try":          {empty, empty, empty, damaged("acks"), intact},
		"after an election":        {newLeader, damaged("acks"), intact},
		"before an empty response": {damaged("acks"), empty, intact},
		"between redirects":        {redirected, damaged("acks"), redirected, intact},
		"before only empty tries":  {damaged("acks"), empty, empty, empty, empty, intact},
		"before only redirects":    {damaged("acks"), redirected, redirected, redirected, redirected, intact},
		"after another batch":      {damaged("fetch.min.bytes"), damaged("acks"), intact},
	} {
		withTopics(t, name, func(c *cluster) {
			cl := c.producer()
			c.Override("fetch.min.bytes", "2")
			c.Override("acks", "all")
			c.answerFetches(overridesTopic, responses...)
			before := c.fetches()
			require.NoError(c.T, cl.Refresh(c.T.Context()))
			assert.Equal(c.T, "all", acksOverride(cl))
			assert.Equal(c.T, len(responses), c.fetches()-before)
		})
	}
}

func TestAPollSkipsNothingIfItCannotConfirmTheDamage(t *testing.T) {
	formerLeader := func(p *kmsg.FetchResponseTopicPartition) { p.ErrorCode = kerr.NotLeaderForPartition.Code }
	for name, tt := range map[string]struct {
		responses []response
		want      error
	}{
		"the leader moves":    {[]response{damaged("acks"), formerLeader}, kerr.NotLeaderForPartition},
		"empty responses":     {[]response{damaged("acks"), empty}, kerr.CorruptMessage},
		"three other batches": {[]response{damaged("fetch.min.bytes"), damaged("fetch.max.wait.ms"), damaged("acks")}, kerr.CorruptMessage},
	} {
		withTopics(t, name, func(c *cluster) {
			t := c.T
			cl := c.producer()
			c.Override("fetch.min.bytes", "2")
			c.Override("fetch.max.wait.ms", "100")
			c.Override("acks", "all")
			c.answerFetches(overridesTopic, tt.responses...)
			require.ErrorIs(t, cl.Refresh(t.Context()), tt.want)

			c.brokers.ClearScript()
			time.Sleep(10 * time.Second) // the error is transient, so the client retries soon
			assert.Equal(t, "all", acksOverride(cl))
		})
	}
}

func TestDamageBeforeARedirectIsNoErrorForAClientThatIsUpToDate(t *testing.T) {
	withTopics(t, "in the batch that a poll verifies", func(c *cluster) {
		c.produce(&kgo.Record{Topic: overridesTopic, Key: []byte("last")})
		cl := c.producer()
		c.answerFetches(overridesTopic, damaged("last"), redirected)
		before := c.fetches()
		require.NoError(c.T, cl.Refresh(c.T.Context()))
		assert.Equal(c.T, before+2, c.fetches())
	})
}

func TestOnlyABatchThatIsDamagedInTheLogIsSkipped(t *testing.T) {
	for name, responses := range map[string][]response{
		"no damage in transit":                     {damaged("second")},
		"damage in transit in the first response":  {damaged("first", "second"), damaged("second")},
		"damage in transit in the second response": {damaged("second"), damaged("first", "second"), damaged("second")},
		"damage in transit after the skip":         {damaged("second"), damaged("second"), damaged("third"), damaged("second")},
	} {
		for age, ago := range map[string]time.Duration{"recent reports": 0, "older reports": 15 * time.Minute} {
			withTopics(t, name+", "+age, func(c *cluster) {
				c.produce(reportRecord("first", ago), reportRecord("second", ago), reportRecord("third", ago))
				c.answerFetches(reportsTopic, responses...)
				read := c.follow()
				for range 2 {
					reports, _ := read()
					assert.Equal(c.T, []string{"first", "third"}, instances(reports))
					assert.Equal(c.T, 1, reports.Skipped)
				}
			})
		}
	}
}
