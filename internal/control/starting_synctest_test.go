//go:build synctests

package control_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// listNoBrokers makes the next count Metadata responses list no brokers. The overrides topic gets the first error, and
// the other topics get the second.
func (c *cluster) listNoBrokers(count int, overridesErr, otherErr *kerr.Error) {
	edit(c, kmsg.Metadata, count, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
		resp.Brokers = nil
		for i, t := range resp.Topics {
			resp.Topics[i] = kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: otherErr.Code}
			if *t.Topic == overridesTopic {
				resp.Topics[i].ErrorCode = overridesErr.Code
			}
		}
	})
}

func TestALookupSkipsABrokerThatIsStarting(t *testing.T) {
	unknown, denied := kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed
	for name, tt := range map[string]struct {
		brokers                int
		overridesErr, otherErr *kerr.Error
		want                   string
		isPermanent            bool
	}{
		"two of three":        {2, unknown, unknown, "", false},
		"one topic is denied": {2, unknown, denied, "", false},
		"all three":           {3, unknown, unknown, "still starting", false},
		"both are denied":     {1, denied, denied, "check your ACLs", true},
		"another error":       {1, kerr.UnknownServerError, unknown, "UNKNOWN_SERVER_ERROR", true},
	} {
		withTopics(t, name, func(c *cluster) {
			cl := c.PlainClient()
			require.NoError(c.T, cl.Ping(c.T.Context()))
			s := control.New(configFor(cl)).NewSession()
			defer s.CloseConns()
			c.listNoBrokers(tt.brokers, tt.overridesErr, tt.otherErr)
			err := s.Discover(c.T.Context(), control.QueryOne)
			if tt.want == "" {
				require.NoError(c.T, err)
				return
			}
			require.ErrorContains(c.T, err, tt.want)
			assert.Equal(c.T, tt.isPermanent, control.IsPermanent(err))
		}, fakebroker.Brokers(3))
	}
}

func TestListBrokersNamesTheCauseWhenItGivesUp(t *testing.T) {
	for cause, code := range map[string]int16{"still starting": 0, "REBOOTSTRAP_REQUIRED": kerr.RebootstrapRequired.Code} {
		answer := func(_ kmsg.Request, resp *kmsg.MetadataResponse) { resp.Brokers, resp.ErrorCode = nil, code }
		withBrokers(t, cause+" without a deadline", func(c *cluster) {
			edit(c, kmsg.Metadata, always, answer)
			_, err := control.ListBrokers(c.T.Context(), c.PlainClient())
			assert.ErrorContains(c.T, err, cause)
		})
		for name, answers := range map[string]int{"in a pause": always, "in a request": 1} {
			withBrokers(t, cause+" "+name, func(c *cluster) {
				edit(c, kmsg.Metadata, answers, answer)
				c.fail(kmsg.Metadata, fakebroker.Fault{Delay: -1})
				ctx, cancel := context.WithTimeout(c.T.Context(), 5250*time.Millisecond)
				defer cancel()
				_, err := control.ListBrokers(ctx, c.PlainClient())
				require.ErrorIs(c.T, err, context.DeadlineExceeded)
				assert.ErrorContains(c.T, err, cause)
			})
		}
	}
}

func TestListBrokersDoesNotRetryOtherErrors(t *testing.T) {
	withBrokers(t, "UNKNOWN_SERVER_ERROR", func(c *cluster) {
		edit(c, kmsg.Metadata, 1, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
			resp.Brokers, resp.ErrorCode = nil, kerr.UnknownServerError.Code
		})
		_, err := control.ListBrokers(c.T.Context(), c.PlainClient())
		assert.ErrorIs(c.T, err, kerr.UnknownServerError)
	})
}
