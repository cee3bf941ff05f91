//go:build synctests

package control_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// A response edits the partition in one Fetch response.
type response func(*kmsg.FetchResponseTopicPartition)

func intact(*kmsg.FetchResponseTopicPartition) {}

func empty(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches = nil }

// redirected is Kafka's response if replica.selector.class picks a follower. Zero is a valid broker ID.
func redirected(p *kmsg.FetchResponseTopicPartition) {
	p.RecordBatches = nil
	p.PreferredReadReplica = 0
}

// answerFetches applies the responses in turn to the Fetches of a topic's partition 0, and then repeats the last one.
// A Fetch at the partition's end does not use up its turn.
func (c *cluster) answerFetches(topic string, responses ...response) {
	id := c.TopicInfo(topic).TopicID
	edit(c, kmsg.Fetch, always, func(_ kmsg.Request, resp *kmsg.FetchResponse) {
		if p := &resp.Topics[0].Partitions[0]; resp.Topics[0].TopicID == id && p.Partition == 0 {
			respond := responses[0]
			if len(responses) > 1 && len(p.RecordBatches) > 0 {
				responses = responses[1:]
			}
			respond(p)
		}
	})
}

func (c *cluster) fetches() int { return c.brokers.Count(fakebroker.AnyNode, kmsg.Fetch.Int16()) }

var acksOne = []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()}

// producer returns a client that is configured with acks=1, and has polled.
func (c *cluster) producer() *client.Client {
	c.T.Helper()
	cl := c.Client(acksOne)
	require.NoError(c.T, cl.WaitForOverrides(c.T.Context()))
	return cl
}

// acksOverride returns the client's override of acks, if it has one.
func acksOverride(cl *client.Client) string {
	o, _ := cl.Status().Override("acks")
	return o.Value
}

func TestARedirectedClientKeepsItsOverridesAndReportsTheCause(t *testing.T) {
	withTopics(t, "until the selector is corrected", func(c *cluster) {
		t := c.T
		c.Override("acks", "all")
		cl := c.producer()
		pollProblem := func() string {
			reports := c.Reports("kgo")
			require.Len(t, reports, 1)
			return reports[0].PollProblem
		}
		c.Override("acks", "")
		c.answerFetches(overridesTopic, redirected)
		time.Sleep(time.Hour)
		require.ErrorContains(t, cl.Status().Err, "replica.selector.class")
		assert.Equal(t, "all", acksOverride(cl))

		c.brokers.ClearScript()
		assert.Contains(t, pollProblem(), "replica.selector.class")

		time.Sleep(2 * control.DefaultInterval)
		require.NoError(t, cl.Status().Err)
		assert.Empty(t, acksOverride(cl))
		assert.Empty(t, pollProblem())
	})
}

func TestARedirectedNewClientRetriesOncePerInterval(t *testing.T) {
	withTopics(t, "for an hour", func(c *cluster) {
		t := c.T
		c.answerFetches(overridesTopic, redirected)
		before := c.fetches()
		cl := c.Client(acksOne)
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Hour)
		require.ErrorContains(t, cl.Status().PollErr, "replica.selector.class")
		const fetchesPerPoll = 4
		assert.InDelta(t, int(time.Hour/control.DefaultInterval), (c.fetches()-before)/fetchesPerPoll, 4)
	})
}

func TestARedirectIsNoErrorForAClientThatIsUpToDate(t *testing.T) {
	withTopics(t, "one Fetch per poll", func(c *cluster) {
		t := c.T
		c.Override("acks", "all")
		cl := c.producer()
		c.answerFetches(overridesTopic, redirected)
		before := c.fetches()
		require.NoError(t, cl.Refresh(t.Context()))
		assert.Equal(t, before+1, c.fetches())
		assert.Equal(t, "all", acksOverride(cl))
	})
}

func TestASelectorThatSometimesPicksTheLeaderCausesNoError(t *testing.T) {
	for try := range 4 {
		// An empty response from the leader itself can mean that compaction has removed the last records.
		for want, fromLeader := range map[string]response{"all": intact, "": empty} {
			withTopics(t, fmt.Sprintf("try %d, override %q", try, want), func(c *cluster) {
				cl := c.producer()
				c.Override("acks", "all")
				responses := []response{redirected, redirected, redirected, redirected, redirected}
				responses[try] = fromLeader
				c.answerFetches(overridesTopic, responses...)
				require.NoError(c.T, cl.Refresh(c.T.Context()))
				assert.Equal(c.T, want, acksOverride(cl))
			})
		}
	}
}

func TestRedirectedReportsAreNotTakenForMissingClients(t *testing.T) {
	for name, ago := range map[string]time.Duration{"recent reports": 0, "older reports": 15 * time.Minute} {
		withTopics(t, name, func(c *cluster) {
			t := c.T
			c.produce(reportRecord("a", ago))
			c.answerFetches(reportsTopic, redirected)
			f := c.Admin.Follow()
			defer f.Close()
			_, _, err := f.Read(t.Context())
			require.ErrorContains(t, err, "replica.selector.class")

			c.brokers.ClearScript()
			reports, _, err := f.Read(t.Context())
			require.NoError(t, err)
			assert.Equal(t, []string{"a"}, instances(reports))
		})
	}
}
