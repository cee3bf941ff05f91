//go:build synctests

package control_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// The first EndTxn fails after it has committed the transaction, or without an effect.
var (
	lostResponse = fakebroker.Fault{Delay: 2 * time.Second, Close: fakebroker.CloseBeforeResponse}
	lostRequest  = fakebroker.Fault{Delay: 2 * time.Second, Code: kerr.NotCoordinator.Code}
)

// fenceNextCommit applies lost to the next EndTxn. Another operator then writes, so that only the marker shows the outcome.
// beforeRead runs just before the coordinator refuses kgo's retry.
func (c *cluster) fenceNextCommit(lost fakebroker.Fault, beforeRead func()) {
	c.fail(kmsg.EndTxn, lost)
	time.AfterFunc(time.Second, func() {
		c.Override("acks", "all")
		edit(c, kmsg.EndTxn, 1, func(kmsg.Request, *kmsg.EndTxnResponse) { beforeRead() })
	})
}

// connectWith replaces the cluster's admin client.
func (c *cluster) connectWith(opt kgo.Opt) {
	var err error
	c.Admin, err = admin.New(c.PlainClient(opt))
	require.NoError(c.T, err)
}

// suspendUncertainly makes a change whose outcome must stay unknown, and returns how long the call took.
func (c *cluster) suspendUncertainly(timeout time.Duration) time.Duration {
	t := c.T
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	start, before := time.Now(), c.brokers.Count(fakebroker.AnyNode, kmsg.Produce.Int16())
	err := c.Admin.Suspend(ctx, admin.Change{}, true)
	require.ErrorContains(t, err, "may or may not have been committed")
	require.NotErrorIs(t, err, context.DeadlineExceeded, "a caller could repeat the change")
	assert.Equal(t, before+2, c.brokers.Count(fakebroker.AnyNode, kmsg.Produce.Int16()), "one write by each operator")
	return time.Since(start)
}

func TestACommitRereadsItsMarkerAndStoresTheChangeOnce(t *testing.T) {
	for cause, breakReads := range map[string]func(*cluster){
		"closed connections": func(c *cluster) {
			c.fail(kmsg.Metadata, fakebroker.Fault{Close: fakebroker.CloseOnReceipt, Count: 2})
			c.fail(kmsg.ApiVersions, fakebroker.Fault{Close: fakebroker.CloseOnReceipt, Count: 2})
			c.fail(kmsg.Fetch, fakebroker.Fault{Close: fakebroker.CloseOnReceipt, Count: 2})
		},
		"silent connection": func(c *cluster) { c.fail(kmsg.Fetch, fakebroker.Fault{Delay: -1}) },
		"former leader": func(c *cluster) {
			c.fail(kmsg.Fetch, fakebroker.Fault{Code: kerr.NotLeaderForPartition.Code, Count: always})
		},
		"no leader and so no ID": func(c *cluster) {
			c.editTopic(overridesTopic, func(topic *kmsg.MetadataResponseTopic) { topic.ErrorCode = kerr.LeaderNotAvailable.Code })
		},
		"late marker": func(c *cluster) {
			edit(c, kmsg.Fetch, always, func(_ kmsg.Request, resp *kmsg.FetchResponse) { resp.Topics[0].Partitions[0].RecordBatches = nil })
		},
		"redirected reads": func(c *cluster) { c.answerFetches(overridesTopic, redirected) },
	} {
		// An aborted change is written again, after the other operator's. A committed change is not.
		for want, lost := range map[string]fakebroker.Fault{"acks=1": lostRequest, "acks=all": lostResponse} {
			withTopics(t, cause+", "+want, func(c *cluster) {
				t := c.T
				c.fenceNextCommit(lost, func() { breakReads(c) })
				time.AfterFunc(20*time.Second, c.brokers.ClearScript)
				c.Override("acks", "1")
				history, err := c.Admin.History(t.Context())
				require.NoError(t, err)
				assert.Len(t, history, 3, "the setup and two changes")
				assert.Equal(t, []string{want}, values(c.stored().All))
			})
		}
	}
}

func TestACommitRereadsItsMarkerAfterAFailedDial(t *testing.T) {
	withTopics(t, "an error of an unknown kind", func(c *cluster) {
		var isDown atomic.Bool
		c.connectWith(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if isDown.Load() {
				return nil, errors.New("the tunnel is down")
			}
			return c.Dial(ctx, network, host)
		}))
		c.fenceNextCommit(lostResponse, func() {
			isDown.Store(true)
			c.fail(kmsg.Fetch, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
		})
		time.AfterFunc(20*time.Second, func() { isDown.Store(false) })
		c.Override("acks", "1")
		assert.Equal(c.T, []string{"acks=all"}, values(c.stored().All))
	})
}

func TestACommitRereadsItsMarkerOnlyWithinItsLimits(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{10 * time.Second: 11 * time.Second, time.Hour: 30 * time.Second} {
		withTopics(t, timeout.String(), func(c *cluster) {
			var reads atomic.Int32
			c.fenceNextCommit(lostRequest, func() {
				edit(c, kmsg.Fetch, always, func(_ kmsg.Request, resp *kmsg.FetchResponse) {
					reads.Add(1)
					resp.Topics[0].Partitions[0].ErrorCode = kerr.NotLeaderForPartition.Code
				})
			})
			assert.Equal(c.T, want, c.suspendUncertainly(timeout).Round(time.Second))
			assert.LessOrEqual(c.T, float64(reads.Load())/want.Seconds(), 4.0, "reads per second")
		})
	}
}

func TestACommitGivesUpAtOnceIfItHasLostItsTopic(t *testing.T) {
	for name, loseTopic := range map[string]func(*cluster){
		"deleted": func(c *cluster) {
			c.editTopic(overridesTopic, func(topic *kmsg.MetadataResponseTopic) { topic.ErrorCode = kerr.UnknownTopicOrPartition.Code })
		},
		"recreated": func(c *cluster) {
			c.editTopic(overridesTopic, func(topic *kmsg.MetadataResponseTopic) { topic.TopicID = [16]byte{1} })
		},
		"not authorized": func(c *cluster) { c.fail(kmsg.Fetch, fakebroker.Fault{Code: kerr.TopicAuthorizationFailed.Code}) },
	} {
		withTopics(t, name, func(c *cluster) {
			c.fenceNextCommit(lostRequest, func() { loseTopic(c) })
			assert.Less(c.T, c.suspendUncertainly(time.Minute), lostRequest.Delay+time.Second)
		})
	}
}

func TestACommitDoesNotRepeatAFailedLogin(t *testing.T) {
	for name, rejection := range map[string]error{"at the broker": nil, "at a token endpoint": errors.New("invalid_client")} {
		withBrokers(t, name, func(c *cluster) {
			var isRevoked atomic.Bool
			var failedLogins atomic.Int32
			c.connectWith(kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
				if isRevoked.Load() {
					failedLogins.Add(1)
					return plain.Auth{User: "alice", Pass: "revoked"}, rejection
				}
				return plain.Auth{User: "alice", Pass: "pw"}, nil
			})))
			c.Setup(admin.Setup{})
			c.fenceNextCommit(lostRequest, func() {
				isRevoked.Store(true)
				c.fail(kmsg.Fetch, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
			})
			c.suspendUncertainly(time.Minute)
			assert.EqualValues(c.T, 1, failedLogins.Load())
		}, fakebroker.SASL(fakebroker.User{Mechanism: "PLAIN", Name: "alice", Password: "pw"}))
	}
}

func TestACommitIsUncertainIfTheLoginForItsRetryIsRejected(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState} {
		withBrokers(t, code.Message, func(c *cluster) {
			t := c.T
			c.connectWith(kgo.SASL(plain.Auth{User: "alice", Pass: "pw"}.AsMechanism()))
			c.Setup(admin.Setup{})
			c.fail(kmsg.EndTxn, lostResponse)
			time.AfterFunc(time.Second, func() { c.fail(kmsg.SASLHandshake, fakebroker.Fault{Code: code.Code, Count: always}) })
			err := c.Admin.Suspend(t.Context(), admin.Change{}, true)
			assert.Regexp(t, "may or may not have been committed.*"+code.Message, err)
			require.NotErrorIs(t, err, code, "the command would exit with status 3")
			c.brokers.ClearScript()
			assert.True(t, c.stored().Header.Suspended)
		}, fakebroker.SASL(fakebroker.User{Mechanism: "PLAIN", Name: "alice", Password: "pw"}))
	}
}

func TestACommitDoesNotRepeatADialThatPanics(t *testing.T) {
	withTopics(t, "after a closed connection", func(c *cluster) {
		var isBroken atomic.Bool
		c.connectWith(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if isBroken.Swap(false) {
				panic("a bug in the dialer")
			}
			return c.Dial(ctx, network, host)
		}))
		c.fenceNextCommit(lostResponse, func() {
			isBroken.Store(true)
			c.fail(kmsg.Fetch, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
		})
		c.suspendUncertainly(time.Minute)
	})
}

func TestACommitFindsItsMarkerInATopicThatHasGainedAnID(t *testing.T) {
	withTopics(t, "as in an upgrade", func(c *cluster) {
		t := c.T
		c.editTopic(overridesTopic, func(topic *kmsg.MetadataResponseTopic) { topic.TopicID = [16]byte{} })
		op := c.operator()
		snapshot, err := op.ReadLog(t.Context())
		require.NoError(t, err)
		c.brokers.ClearScript()
		c.fenceNextCommit(lostResponse, func() {})
		require.NoError(t, op.Alter(t.Context(), snapshot, permanent("acks", "1")))
	})
}

// leaveTransactionOpen makes another producer hide all later changes.
func (c *cluster) leaveTransactionOpen() {
	t := c.T
	other := c.PlainClient(kgo.TransactionalID("other"), kgo.TransactionTimeout(5*time.Minute))
	require.NoError(t, other.BeginTransaction())
	require.NoError(t, other.ProduceSync(t.Context(), &kgo.Record{Topic: overridesTopic, Key: []byte("x")}).FirstErr())
}

func TestACommitIsFoundHiddenAfterItsConnectionsHaveClosed(t *testing.T) {
	withTopics(t, "another producer's open transaction", func(c *cluster) {
		t := c.T
		c.leaveTransactionOpen()
		c.fail(kmsg.EndTxn, lostResponse)
		edit(c, kmsg.EndTxn, 1, func(_ kmsg.Request, resp *kmsg.EndTxnResponse) {
			resp.ErrorCode = kerr.ProducerFenced.Code
			c.fail(kmsg.Fetch, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
			c.fail(kmsg.ListOffsets, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
		})
		require.ErrorIs(t, c.alterOnce(t.Context(), permanent("acks", "1")), cfgerrors.ErrHidden)
	})
}

func TestACommitIsFoundHiddenIfReconnectingIsSlow(t *testing.T) {
	withTopics(t, "each dial takes 4 seconds", func(c *cluster) {
		c.leaveTransactionOpen()
		c.connectWith(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			timex.Sleep(ctx, 4*time.Second)
			return c.Dial(ctx, network, host)
		}))
		edit(c, kmsg.EndTxn, 1, func(kmsg.Request, *kmsg.EndTxnResponse) {
			c.fail(kmsg.ListOffsets, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
		})
		require.ErrorIs(c.T, c.Admin.Suspend(c.T.Context(), admin.Change{}, true), cfgerrors.ErrHidden)
	})
}

func TestACommitWaitsOnlyBrieflyForALeaderThatHasVanished(t *testing.T) {
	withTopics(t, "its address drops packets", func(c *cluster) {
		var hasVanished atomic.Bool
		c.connectWith(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if hasVanished.Load() {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return c.Dial(ctx, network, host)
		}))
		edit(c, kmsg.EndTxn, 1, func(kmsg.Request, *kmsg.EndTxnResponse) {
			hasVanished.Store(true)
			c.fail(kmsg.ListOffsets, fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
		})
		start := time.Now()
		c.Override("acks", "1")
		assert.Equal(c.T, 3*time.Second, time.Since(start).Round(time.Second))
	})
}

func TestACommitWaitsOnlyOnceForASilentLeader(t *testing.T) {
	withTopics(t, "the check that it is visible", func(c *cluster) {
		t := c.T
		c.fail(kmsg.ListOffsets, fakebroker.Fault{Skip: 1, Count: always, Delay: -1})
		before := c.brokers.Count(fakebroker.AnyNode, kmsg.ListOffsets.Int16())
		require.NoError(t, c.alterOnce(t.Context(), permanent("acks", "1")))
		assert.Equal(t, before+2, c.brokers.Count(fakebroker.AnyNode, kmsg.ListOffsets.Int16()), "before the write and after it")
	})
}

func TestARestoreThatIsCommittedDespiteAnErrorIsUncertain(t *testing.T) {
	withTopics(t, "UNKNOWN_SERVER_ERROR", func(c *cluster) {
		t := c.T
		backup := admin.Backup{Cluster: c.stored().Header.Cluster, Overrides: permanent("acks", "all")}
		edit(c, kmsg.EndTxn, 1, func(_ kmsg.Request, r *kmsg.EndTxnResponse) { r.ErrorCode = kerr.UnknownServerError.Code })
		_, err := c.Admin.Restore(t.Context(), admin.Change{}, backup)
		require.ErrorContains(t, err, "may or may not have been committed")
		require.NotErrorIs(t, err, admin.ErrHasOverrides, "they are its own")
		assert.Len(t, c.stored().All, 1)
	})
}

// Setup repeats its write after this error, so the commit must not spend that time waiting for a marker.
func TestACommitReturnsTheRefusalOfItsFirstRequestAtOnce(t *testing.T) {
	withTopics(t, "UNKNOWN_SERVER_ERROR", func(c *cluster) {
		t := c.T
		c.fail(kmsg.EndTxn, fakebroker.Fault{Code: kerr.UnknownServerError.Code})
		start := time.Now()
		require.ErrorIs(t, c.alterOnce(t.Context(), permanent("acks", "1")), kerr.UnknownServerError)
		assert.Less(t, time.Since(start), time.Second)
	})
}
