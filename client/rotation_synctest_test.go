//go:build synctests

package client_test

import (
	"context"
	"net"
	"slices"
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
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// These tests cover a client whose secret rotates to a user that cannot poll.

// secret is the user name in a secret that can rotate. It starts as blue.
type secret struct{ atomic.Value }

func (s *secret) option() kgo.Opt {
	s.Store("blue")
	return kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
		return plain.Auth{User: s.Load().(string), Pass: "p"}, nil
	}))
}

// rotation is a cluster with ACLs, and a producer with acks=1 whose user blue has the override acks=all. The user green
// may do everything and has no overrides. The brokers do not know the user typo, and the other users lack ACLs.
type rotation struct {
	*testcluster.Cluster
	secret   secret
	producer *client.Client
	acks     atomic.Int32 // in the producer's last request
}

func newRotation(t *testing.T, until time.Time) *rotation {
	t.Helper()
	allow := func(operation kmsg.ACLOperation, topic string) kfake.ACL {
		return kfake.ACL{Resource: kmsg.ACLResourceTypeTopic, Name: topic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, Allow: true}
	}
	mayProduce, mayReport := allow(kmsg.ACLOperationWrite, "orders"), allow(kmsg.ACLOperationWrite, "_kcfg_clients")
	r := &rotation{Cluster: testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("PLAIN", "blue", "p"), kfake.Superuser("PLAIN", "green", "p"),
		kfake.User("PLAIN", "produces", "p", mayProduce), kfake.User("PLAIN", "reports", "p", mayProduce, mayReport),
		kfake.User("PLAIN", "describes", "p", mayProduce, mayReport, allow(kmsg.ACLOperationDescribe, "_kcfg_dynamic_configs")))}
	r.Admin = adminOf(t, r.PlainClient(new(secret).option()))
	r.Setup(admin.Setup{Interval: minute})
	override := setAlteration(dynconfig.User("blue"), dynconfig.Acks, "all")
	override.Until = until
	r.Alter(override)

	orders := r.TopicInfo("orders").TopicID
	r.ControlKey(kmsg.Produce.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.KeepControl()
		if produce := req.(*kmsg.ProduceRequest); produce.Topics[0].TopicID == orders {
			r.acks.Store(acksOf(produce))
		}
		return nil, nil, false
	})
	r.producer = r.Client(append(leaderAckProducer(), r.secret.option(), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	require.NoError(t, waitFor(t, r.producer, minute))
	require.Equal(t, []int32{-1}, r.produceFor(10*time.Second))
	return r
}

// produceFor sends a record each second over the connection that blue has opened. It returns the acks that the
// requests have carried, in order and without repetitions.
func (r *rotation) produceFor(d time.Duration) (acks []int32) {
	r.T.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		require.NoError(r.T, r.producer.ProduceSync(r.T.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		acks = append(acks, r.acks.Load())
	}
	return slices.Compact(acks)
}

func TestOverridesLastUntilAPollAsTheNewUserSucceeds(t *testing.T) {
	for _, users := range [][]string{{"typo"}, {"produces"}, {"reports"}, {"describes"}, {"typo", "reports"}, {"describes", "reports"}} {
		for last, want := range map[string][]int32{"blue": {-1}, "green": {-1, 1}} {
			synctest.Test(t, func(t *testing.T) {
				r := newRotation(t, time.Time{})
				for _, user := range users {
					r.secret.Store(user)
					assert.Equal(t, []int32{-1}, r.produceFor(3*minute), users)
					assert.Equal(t, user, r.producer.Status().User)
					require.Error(t, r.producer.Status().PollErr, users)
					require.Error(t, waitFor(t, r.producer, time.Second), "the wait is for the new user's overrides")
				}
				r.secret.Store(last)
				assert.Equal(t, want, slices.Compact(append([]int32{-1}, r.produceFor(2*minute)...)), "%v, and then %s", users, last)
				require.NoError(t, waitFor(t, r.producer, time.Second))
			})
		}
	}
}

func TestANewUserWithoutTheReadACLReportsItsOverridesAndItsPollProblem(t *testing.T) {
	for user, cause := range map[string]string{"reports": "the client has a new user; the user needs Read", "describes": "the user needs Read"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRotation(t, time.Time{})
			r.secret.Store(user)
			r.produceFor(3 * minute)
			report := r.Reports("kgo")[0]
			assert.Equal(t, user, report.User)
			assert.Contains(t, report.PollProblem, cause+" on topic _kcfg_dynamic_configs")
			require.Len(t, report.Overrides, 1)
			assert.Equal(t, "all", report.Overrides[0].InForce)
		})
	}
}

func TestATrialEndsOnTimeWhileTheNewUserCannotPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(10 * minute)
		r := newRotation(t, end)
		r.secret.Store("typo")
		assert.Equal(t, []int32{-1}, r.produceFor(time.Until(end)-time.Second))
		time.Sleep(2 * time.Second)
		assert.Equal(t, []int32{1}, r.produceFor(time.Second))
	})
}

// The poll's connection authenticates as blue. Before the poll ends, the report's connection tries the new name.
func TestAPollBelongsToTheUserOfItsOwnConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotation(t, time.Time{})
		r.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			r.DropControl()
			r.secret.Store("typo")
			r.SleepControl(func() { time.Sleep(5 * time.Second) })
			return nil, nil, false
		})
		require.Error(t, r.producer.Refresh(t.Context()))
		require.NoError(t, r.producer.Status().PollErr)
		require.Equal(t, "typo", r.producer.Status().User)
		require.Error(t, waitFor(t, r.producer, time.Second), "no poll as the new user has succeeded")
		assert.Equal(t, []int32{-1}, r.produceFor(3*minute))
	})
}

func TestAUserThatChangesDuringASlowPollGetsItsOwnPollSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotation(t, time.Time{})
		r.Setup(admin.Setup{Interval: time.Hour})
		time.Sleep(2 * time.Hour)
		rotated := make(chan struct{})
		r.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { // of a scheduled poll
			r.DropControl()
			r.secret.Store("green")
			close(rotated)
			r.SleepControl(func() { time.Sleep(5 * time.Second) })
			return nil, nil, false
		})
		<-rotated
		assert.Equal(t, []int32{-1, 1}, r.produceFor(40*time.Second))
	})
}

func TestATransientErrorDelaysTheNewUsersOverridesByThirtySecondsAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotation(t, time.Time{})
		r.Setup(admin.Setup{Interval: time.Hour})
		require.NoError(t, r.producer.Refresh(t.Context()))
		noLeader := r.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.NotLeaderForPartition, Count: -1})
		r.secret.Store("green")
		require.Error(t, r.producer.Refresh(t.Context()))
		assert.Equal(t, []int32{-1}, r.produceFor(5*minute))
		noLeader.Remove()
		time.Sleep(30 * time.Second)
		assert.Equal(t, []int32{1}, r.produceFor(time.Second))
	})
}

func TestAClientDropsItsOverridesOnceItsUserIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.Acks, "all")
		var mayAuthenticate atomic.Bool
		cl := c.Client(append(leaderAckProducer(), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := c.Dial(ctx, network, host)
			if err == nil && mayAuthenticate.Load() {
				conn = customConn{conn}
			}
			return conn, err
		})))
		for _, isUnknown := range []bool{false, true, false} {
			mayAuthenticate.Store(isUnknown)
			assert.Equal(t, isUnknown, cl.Refresh(t.Context()) != nil)
			assert.Equal(t, isUnknown, len(cl.Status().Overrides) == 0)
		}
	})
}

// Over the RPCs, only the client remembers the value that a refused one has replaced.
func TestAFailedPollAsAnotherUserKeepsTheFallbackOverTheRPCs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t, fakebroker.SASL(
			fakebroker.User{Mechanism: "PLAIN", Name: "blue", Password: "p"}, fakebroker.User{Mechanism: "PLAIN", Name: "green", Password: "p"}))
		operator := adminOf(t, newKgoClient(t, c.opts(new(secret).option())))
		set := func(user, acks string) {
			_, err := operator.AlterOverrides(t.Context(), admin.Change{}, setAlteration(dynconfig.User(user), dynconfig.Acks, acks))
			require.NoError(t, err)
		}
		var user secret
		cl := c.newClient(append(leaderAckProducer(), user.option()))
		stateAs := func(name string) string {
			user.Store(name)
			_ = cl.Refresh(t.Context())
			require.Equal(t, name, cl.Status().User)
			return stateOf(cl, dynconfig.Acks)
		}
		set("blue", "all")
		require.NoError(t, waitFor(t, cl, minute))
		set("blue", "0")
		set("green", "0")
		require.NoError(t, cl.ProduceSync(t.Context(), new(kgo.Record)).FirstErr())
		assert.Equal(t, "refused all", stateAs("blue"))
		assert.Equal(t, "refused all", stateAs("typo"))

		denied := fakebroker.Fault{Keys: []int16{client.DefaultProtocol().DescribeClientConfigsKey}, Code: kerr.ClusterAuthorizationFailed.Code, Count: -1}
		c.Script(denied)
		assert.Equal(t, "refused all", stateAs("green"))
		c.ClearScript()
		assert.Equal(t, "refused all", stateAs("blue"))
		assert.Equal(t, "refused 1", stateAs("green"), "green has no fallback")
	})
}
