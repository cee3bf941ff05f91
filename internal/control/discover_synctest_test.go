//go:build synctests

package control_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

func TestDiscoverDoesNotWaitLongForASlowBroker(t *testing.T) {
	withTopics(t, "two of three hang", func(c *cluster) {
		t := c.T
		c.fail(kmsg.Metadata, fakebroker.Fault{Delay: -1, Count: 2})
		start := time.Now()
		assert.Equal(t, control.Topics, c.discovered().Transport())
		assert.Equal(t, 4*time.Second, time.Since(start))
	}, fakebroker.Brokers(3))
}

func TestDiscoverLimitsItsAttemptsToAuthenticate(t *testing.T) {
	wrongPassword := kgo.SASL(plain.Auth{User: "alice", Pass: "wrong"}.AsMechanism())
	for name, tt := range map[string]struct {
		lookup      control.Lookup
		unreachable func(dial int32) bool
		wantDials   int32
	}{
		"one":                       {control.QueryOne, func(int32) bool { return false }, 1},
		"one after an unreachable":  {control.QueryOne, func(dial int32) bool { return dial == 1 }, 2},
		"all":                       {control.QueryAll, func(int32) bool { return false }, 3},
		"all, the last unreachable": {control.QueryAll, func(dial int32) bool { return dial > 1 }, 3},
	} {
		withBrokers(t, name, func(c *cluster) {
			t := c.T
			var dials atomic.Int32
			s := newSession(c.Cluster, control.Config{Dial: func(ctx context.Context, network, host string) (net.Conn, error) {
				if tt.unreachable(dials.Add(1)) {
					return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
				}
				return c.Dial(ctx, network, host)
			}}, wrongPassword)
			err := s.Discover(t.Context(), tt.lookup)
			require.ErrorIs(t, err, control.ErrNoBroker)
			require.ErrorIs(t, err, kerr.SaslAuthenticationFailed)
			assert.Equal(t, tt.wantDials, dials.Load())
		}, fakebroker.Brokers(5), fakebroker.SASL(fakebroker.User{Mechanism: "PLAIN", Name: "alice", Password: "pw"}))
	}
}

func TestDiscoverSaysNotSetUpOnlyIfABrokerAnswered(t *testing.T) {
	withRPCs(t, "ApiVersions fails", func(c *cluster) {
		t := c.T
		c.fail(kmsg.ApiVersions, fakebroker.Fault{Skip: 1, Close: fakebroker.CloseOnReceipt}) // kgo sends the first one
		err := newSession(c.Cluster, control.Config{}).Discover(t.Context(), control.QueryAll)
		require.ErrorIs(t, err, control.ErrNoBroker)
		require.ErrorContains(t, err, "ApiVersions")
	})
	withBrokers(t, "the other brokers fail", func(c *cluster) {
		t := c.T
		c.fail(kmsg.Metadata, fakebroker.Fault{Skip: 1, Count: always, Close: fakebroker.CloseOnReceipt})
		err := newSession(c.Cluster, control.Config{}).Discover(t.Context(), control.QueryAll)
		require.ErrorAs(t, err, new(*cfgerrors.NotSetUpError))
	}, fakebroker.Brokers(3))
}

func TestDiscoverTakesNoFailedResponseForAnEmptyOne(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.RebootstrapRequired, kerr.UnknownServerError, kerr.InvalidRequest} {
		withBrokers(t, "Metadata "+code.Message, func(c *cluster) {
			t := c.T
			c.Setup(admin.Setup{Interval: time.Minute})
			s := c.discovered()
			c.poll(s)
			edit(c, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
				*resp = kmsg.MetadataResponse{Version: resp.Version, ErrorCode: code.Code}
			})
			err := s.Discover(t.Context(), control.QueryAll)
			require.ErrorIs(t, err, code)
			require.ErrorContains(t, err, "Metadata: ")
			assert.Equal(t, code == kerr.RebootstrapRequired, control.IsTransient(err))
			assert.Equal(t, time.Minute, s.Interval())
		})
		withRPCs(t, "ApiVersions "+code.Message, func(c *cluster) {
			c.fail(kmsg.ApiVersions, fakebroker.Fault{Skip: 1, Code: code.Code}) // kgo sends the first one
			err := newSession(c.Cluster, control.Config{}).Discover(c.T.Context(), control.QueryAll)
			require.ErrorIs(c.T, err, code)
		})
	}
}

func TestAnAdminCallOutlastsARebootstrap(t *testing.T) {
	withTopics(t, "two responses", func(c *cluster) {
		c.Override("acks", "1")
		edit(c, kmsg.Metadata, 2, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
			*resp = kmsg.MetadataResponse{Version: resp.Version, ErrorCode: kerr.RebootstrapRequired.Code}
		})
		assert.Len(c.T, c.stored().All, 1)
	})
}

func TestDiscoverPrefersTheTopicsUnlessATransportIsChosen(t *testing.T) {
	withRPCs(t, "before and after setup", func(c *cluster) {
		t := c.T
		selected := func() (out []control.Transport) {
			for _, transport := range []control.Transport{control.Auto, control.Topics, control.RPC} {
				s := newSession(c.Cluster, control.Config{Transport: transport})
				err := s.Discover(t.Context(), control.QueryAll)
				assert.Equal(t, s.Transport() == control.Auto, err != nil, err)
				out = append(out, s.Transport())
			}
			return out
		}
		assert.Equal(t, []control.Transport{control.RPC, control.Auto, control.RPC}, selected())
		c.Setup(admin.Setup{})
		assert.Equal(t, []control.Transport{control.Topics, control.Topics, control.RPC}, selected())
	})
}

func TestDiscoverIgnoresTopicsThatItDidNotRequest(t *testing.T) {
	withTopics(t, "with and without a name", func(c *cluster) {
		t := c.T
		edit(c, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
			resp.Topics = append([]kmsg.MetadataResponseTopic{{}, {Topic: new("orders")}}, resp.Topics...)
			resp.ClusterID = nil
		})
		assert.Equal(t, control.Topics, c.discovered().Transport())
	})
}

func TestDiscoverLeavesAnInvalidRequestToTheRPCs(t *testing.T) {
	withRPCs(t, "Metadata refuses the request", func(c *cluster) {
		t := c.T
		c.fail(kmsg.Metadata, fakebroker.Fault{Count: always, Edit: func(_ kmsg.Request, resp kmsg.Response) {
			topics := resp.(*kmsg.MetadataResponse).Topics
			for i := range topics {
				topics[i].ErrorCode = kerr.InvalidRequest.Code
			}
		}})
		assert.Equal(t, control.RPC, c.discovered().Transport())
	})
}

func TestSessionsWorkWithoutMaximumVersions(t *testing.T) {
	withRPCs(t, "nil", func(c *cluster) {
		t := c.T
		require.NoError(t, rpcCalls()["poll"](t.Context(), c.operator(kgo.MaxVersions(nil))))
		assert.False(t, control.Lacks(t.Context(), c.PlainClient(kgo.MaxVersions(nil)), kmsg.EndTxn))
	})
}

func TestAClusterThatDoesNotAnswerLacksNoRequest(t *testing.T) {
	for name, fault := range map[string]fakebroker.Fault{
		"error code":        {Skip: 1, Count: always, Code: kerr.UnknownServerError.Code},
		"closed connection": {Count: always, Close: fakebroker.CloseOnReceipt},
	} {
		withBrokers(t, name, func(c *cluster) {
			t := c.T
			require.True(t, control.Lacks(t.Context(), c.PlainClient(), kmsg.Vote))
			c.fail(kmsg.ApiVersions, fault)
			assert.False(t, control.Lacks(t.Context(), c.PlainClient(), kmsg.Vote))
		})
	}
}

func TestUserIsUnknownWithAnotherSASLMechanism(t *testing.T) {
	withBrokers(t, "OAUTHBEARER", func(c *cluster) {
		t := c.T
		edit(c, kmsg.SASLHandshake, always, func(_ kmsg.Request, resp *kmsg.SASLHandshakeResponse) { resp.ErrorCode = 0 })
		s := newSession(c.Cluster, control.Config{}, kgo.SASL(oauth.Auth{Zid: "alice", Token: "a,n=bob,c"}.AsMechanism()))
		require.Error(t, s.Discover(t.Context(), control.QueryAll), "kfake does not implement the mechanism")
		assert.Empty(t, s.User())
	}, fakebroker.SASL())
}

func TestUnsupportedRecognizesOnlyTheCodesOfAMissingRequest(t *testing.T) {
	for code, want := range map[*kerr.Error]bool{kerr.UnsupportedVersion: true, kerr.UnsupportedForMessageFormat: true, kerr.InvalidConfig: false} {
		assert.Equal(t, want, control.Unsupported(t.Context(), nil, kmsg.CreateTopics, code), code)
	}
}

func TestDiscoverFindsTheOnlyBrokerWithTheRPCs(t *testing.T) {
	withRPCs(t, "whichever broker is first", func(c *cluster) {
		t := c.T
		s := newOperator(c.Cluster)
		for i, lookup := range []control.Lookup{control.QueryAll, control.QueryOne, control.QuerySame} {
			c.brokers.SetSupport(fakebroker.Unsupported)
			c.brokers.SetSupport(fakebroker.Supported, int32(i))
			for range 3 {
				s.CloseConns()
				require.NoError(t, s.Discover(t.Context(), lookup))
				require.NoError(t, rpcCalls()["poll"](t.Context(), s))
			}
		}
	}, fakebroker.Brokers(3))
}

func TestAnOutageNamesAnotherTopicThatLacksReplicas(t *testing.T) {
	withTopics(t, "the overrides topic shows no shortage", func(c *cluster) {
		edit(c, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
			for _, topic := range resp.Topics {
				if len(topic.Partitions) == 0 {
					continue
				}
				p := &topic.Partitions[0]
				p.Leader = -1
				if *topic.Topic == reportsTopic {
					p.Replicas, p.ISR = []int32{0, 1, 2}, []int32{0}
				}
			}
		})
		_, err := c.Admin.Overrides(c.T.Context())
		require.ErrorContains(c.T, err, "topic _kcfg_clients has 1 of 3 replicas in sync")
	})
}

func TestAnIllegalPrefixIsTheCauseWhateverTheBrokerAnswers(t *testing.T) {
	const cause = "the topics prefix makes its name illegal"
	for _, answer := range []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.InvalidTopicException, kerr.TopicAuthorizationFailed} {
		withBrokers(t, answer.Message, func(c *cluster) {
			edit(c, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
				for i := range resp.Topics {
					resp.Topics[i].ErrorCode = answer.Code
				}
			})
			adm, err := admin.New(c.PlainClient(), admin.TopicsPrefix("a; run b"))
			require.NoError(c.T, err)
			_, err = adm.Reports(c.T.Context())
			require.ErrorAs(c.T, err, new(*cfgerrors.NotSetUpError))
			assert.NotContains(c.T, err.Error(), "kcfg setup")
			assert.Equal(c.T, `topic "a; run b_kcfg_clients" is not set up: `+cause, control.Cause(err))
		})
	}
}
