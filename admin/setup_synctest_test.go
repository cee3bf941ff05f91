//go:build synctests

package admin_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestSetupsThatRunAtOnceAllSucceed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		c.Net.Latency = time.Millisecond // every run finds no topics
		var created atomic.Int32
		var runs sync.WaitGroup
		for range 10 {
			a := adminOf(t, c.PlainClient())
			runs.Go(func() {
				result, err := a.Setup(t.Context(), admin.Setup{Name: "prod"})
				assert.NoError(t, err)
				for _, topic := range result.Topics {
					assert.Equal(t, admin.TopicResult{Name: topic.Name, Created: topic.Created, Replicas: 3}, topic)
					if topic.Created {
						created.Add(1)
					}
				}
			})
		}
		runs.Wait()
		assert.EqualValues(t, 2, created.Load())
	})
}

func TestASetupThatLosesTheRaceKeepsTheWinnersReplicas(t *testing.T) {
	for winner, wantMinInSync := range map[int16]string{1: "", 3: "2"} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t)
			other := adminOf(t, c.PlainClient())
			var raced atomic.Bool
			c.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				req := r.(*kmsg.CreateTopicsRequest)
				assert.False(t, req.ValidateOnly, "the cluster has refused no setting")
				if req.Topics[0].Topic == overridesTopic && !raced.Swap(true) {
					c.SleepControl(func() {
						_, err := other.Setup(t.Context(), admin.Setup{Replicas: winner})
						assert.NoError(t, err)
					})
				}
				return nil, nil, false
			})
			result, err := adminOf(t, c.PlainClient()).Setup(t.Context(), admin.Setup{Replicas: 4 - winner})
			require.NoError(t, err)
			assert.Equal(t, admin.TopicResult{Name: overridesTopic, Replicas: int(winner)}, result.Topics[1])
			assert.Equal(t, wantMinInSync, setting(c, overridesTopic, "min.insync.replicas"))
		})
	}
}

func TestSetupRepeatsAWriteAfterAnUnknownServerError(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.EndTxn} {
		for count, want := range map[int]error{1: nil, -1: kerr.UnknownServerError} {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t)
				fault := c.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: kerr.UnknownServerError, Count: count})
				a := adminOf(t, c.PlainClient())
				_, err := a.Setup(t.Context(), admin.Setup{Name: "prod"})
				require.ErrorIs(t, err, want, key.Name())
				assert.Positive(t, fault.Hits())
				stored, _ := a.Overrides(t.Context())
				assert.Equal(t, want == nil, stored.Header.Name == "prod")
			})
		}
	}
}

func TestSetupReturnsTheBrokersErrorIfAnExistingTopicNeverAppears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAlreadyExists})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := adminOf(t, c.PlainClient()).Setup(ctx, admin.Setup{})
		require.ErrorIs(t, err, kerr.TopicAlreadyExists)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestAFailedSetupDeletesItsTopicOnlyIfItHasNoHeader(t *testing.T) {
	fault := func(key kmsg.Key, err *kerr.Error, count int) func(*testcluster.Cluster) {
		return func(c *testcluster.Cluster) {
			c.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: overridesTopic, Err: err, Count: count})
		}
	}
	for name, tc := range map[string]struct {
		meanwhile        func(*testcluster.Cluster)
		isKept, isUnread bool
	}{
		"no header":              {meanwhile: func(*testcluster.Cluster) {}},
		"a broker catches up":    {meanwhile: fault(kmsg.Metadata, kerr.UnknownTopicOrPartition, 3)},
		"another setup":          {meanwhile: func(c *testcluster.Cluster) { c.Setup(admin.Setup{}) }, isKept: true},
		"a broker stays behind":  {fault(kmsg.Metadata, kerr.UnknownTopicOrPartition, -1), true, true},
		"the read is denied":     {fault(kmsg.Fetch, kerr.TopicAuthorizationFailed, -1), true, true},
		"the leader is too slow": {fault(kmsg.Fetch, kerr.RequestTimedOut, -1), true, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t)
				var rejected atomic.Bool
				c.ControlKey(kmsg.InitProducerID.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
					if rejected.Swap(true) {
						return nil, nil, false
					}
					c.SleepControl(func() { tc.meanwhile(c) })
					return &kmsg.InitProducerIDResponse{Version: r.GetVersion(), ErrorCode: kerr.InvalidRequest.Code}, nil, true
				})
				_, err := adminOf(t, c.PlainClient()).Setup(t.Context(), admin.Setup{})
				require.ErrorIs(t, err, admin.ErrNoOverrides)
				assert.Equal(t, tc.isKept, c.TopicInfo(overridesTopic) != nil)
				if tc.isUnread {
					assert.ErrorContains(t, err, "could not be read, so delete it manually")
				}
			})
		})
	}
}

func TestAFailedMetadataResponseIsNotAClusterWithoutBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		a := adminOf(t, c.PlainClient(kgo.OnRebootstrapRequired(func() ([]string, error) { return nil, nil })))
		c.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if len(r.(*kmsg.MetadataRequest).Topics) > 0 {
				return nil, nil, false
			}
			return &kmsg.MetadataResponse{Version: r.GetVersion(), ErrorCode: kerr.RebootstrapRequired.Code}, nil, true
		})
		_, err := a.Setup(t.Context(), admin.Setup{ReportsOnly: true})
		require.ErrorIs(t, err, kerr.RebootstrapRequired, "the number of brokers decides the replication factor")
	})
}
