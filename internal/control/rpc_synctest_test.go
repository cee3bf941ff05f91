//go:build synctests

package control_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// withRPCs is like withBrokers, but the brokers support all three RPCs.
func withRPCs(t *testing.T, name string, test func(*cluster), opts ...fakebroker.Option) {
	t.Helper()
	withBrokers(t, name, test, append(opts, fakebroker.Policy(nil), fakebroker.DynamicConfigs())...)
}

func reportWithAcks(value string) *pushconfig.Report {
	r := newReport("a")
	r.Configs, _ = sensitive.Filter(sensitive.Entry{Key: "acks", Value: value, Type: sensitive.String, IsDefault: true})
	return r
}

// rpcCalls lists the calls that send one RPC each.
func rpcCalls() map[string]func(context.Context, *control.Operator) error {
	pushes := 0
	return map[string]func(context.Context, *control.Operator) error{
		"poll": func(ctx context.Context, s *control.Operator) error {
			_, err := s.PollOverrides(ctx, []string{"acks"})
			return err
		},
		"push": func(ctx context.Context, s *control.Operator) error {
			pushes++ // an unchanged report would not be sent
			_, err := s.SendReport(ctx, reportWithAcks(fmt.Sprint(pushes)))
			return err
		},
		"describe": func(ctx context.Context, s *control.Operator) error {
			_, err := s.ReadLog(ctx)
			return err
		},
		"alter": func(ctx context.Context, s *control.Operator) error {
			return s.AlterOverRPC(ctx, permanent("acks", "1"), false)
		},
	}
}

func TestRPCsNeedTheFeatureAtOurLevel(t *testing.T) {
	p := wire.DefaultProtocol()
	for name, tt := range map[string]struct {
		feature  string
		min, max int16 // relative to our level
		want     control.Transport
	}{
		"exact":           {p.Feature, 0, 0, control.RPC},
		"within":          {p.Feature, -1, 1, control.RPC},
		"too low":         {p.Feature, -1, -1, control.Auto},
		"too high":        {p.Feature, 1, 2, control.Auto},
		"another feature": {"other", 0, 0, control.Auto},
	} {
		withRPCs(t, name, func(c *cluster) {
			t := c.T
			edit(c, kmsg.ApiVersions, always, func(_ kmsg.Request, resp *kmsg.ApiVersionsResponse) {
				resp.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{
					{Name: tt.feature, MinVersion: p.FeatureLevel + tt.min, MaxVersion: p.FeatureLevel + tt.max},
				}
			})
			s := newOperator(c.Cluster)
			_, err := s.ReadLog(t.Context())
			assert.Equal(t, tt.want, s.Transport())
			if tt.want == control.RPC {
				require.NoError(t, err)
				return
			}
			require.ErrorAs(t, err, new(*cfgerrors.NotSetUpError))
			assert.Empty(t, c.brokers.Requests())
		})
	}
}

func TestABrokerWithOneProposalGetsOnlyItsRPCs(t *testing.T) {
	withBrokers(t, "only PushConfig", func(c *cluster) {
		t := c.T
		s := c.operator()
		require.NoError(t, rpcCalls()["push"](t.Context(), s))
		require.NoError(t, rpcCalls()["poll"](t.Context(), s))
		require.ErrorContains(t, s.NoOverridesReason(), "do not support DescribeClientConfigs")
		require.ErrorIs(t, rpcCalls()["describe"](t.Context(), s), cfgerrors.ErrUnsupported)
		assert.Len(t, c.brokers.Requests(), 1)
	}, fakebroker.Policy(nil))
	withBrokers(t, "no PushConfig", func(c *cluster) {
		t := c.T
		s := c.operator()
		require.NoError(t, rpcCalls()["push"](t.Context(), s))
		require.NoError(t, rpcCalls()["poll"](t.Context(), s))
		require.NoError(t, s.NoOverridesReason())
		assert.Len(t, c.brokers.Requests(), 1)
	}, fakebroker.DynamicConfigs())
}

func TestAFailedRPCIsAnErrorAndCanBeRepeated(t *testing.T) {
	for name, call := range rpcCalls() {
		withRPCs(t, name, func(c *cluster) {
			t := c.T
			s := c.operator()
			c.brokers.Script(fakebroker.Fault{Close: fakebroker.CloseOnReceipt})
			require.Error(t, call(t.Context(), s))
			synctest.Wait() // kgo returns the error before it discards the connection
			c.brokers.Script(fakebroker.Fault{Code: kerr.RequestTimedOut.Code})
			require.ErrorIs(t, call(t.Context(), s), kerr.RequestTimedOut)
			c.brokers.Script(fakebroker.Fault{Code: kerr.UnsupportedVersion.Code})
			require.ErrorIs(t, call(t.Context(), s), cfgerrors.ErrUnsupported)
			require.NoError(t, call(t.Context(), s))
		})
	}
}

func TestRPCsAreFoundInAnyOrderOfAPIKeys(t *testing.T) {
	withRPCs(t, "reversed", func(c *cluster) {
		t := c.T
		edit(c, kmsg.ApiVersions, always, func(_ kmsg.Request, resp *kmsg.ApiVersionsResponse) { slices.Reverse(resp.ApiKeys) })
		s := c.operator()
		for _, call := range rpcCalls() {
			require.NoError(t, call(t.Context(), s))
		}
		assert.Len(t, c.brokers.Requests(), len(rpcCalls()))
	})
}

func TestAThrottleDelaysTheNextRPCEvenOnANewConnection(t *testing.T) {
	const throttle = 10 * time.Second
	for name, call := range rpcCalls() {
		withRPCs(t, name, func(c *cluster) {
			t := c.T
			s := c.operator()
			c.brokers.Script(fakebroker.Fault{ThrottleMillis: int32(throttle.Milliseconds())})
			require.NoError(t, call(t.Context(), s))
			s.CloseConns()
			start := time.Now()

			short, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			err := call(short, s)
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			require.ErrorContains(t, err, "throttles this client for 10s")
			assert.Zero(t, time.Since(start), "waiting would be useless")

			canceled, cancelWithCause := context.WithCancelCause(t.Context())
			time.AfterFunc(time.Second, func() { cancelWithCause(errors.New("shutdown")) })
			require.ErrorIs(t, call(canceled, s), context.Canceled)
			assert.Equal(t, time.Second, time.Since(start))

			long, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.NoError(t, call(long, s))
			assert.Equal(t, throttle, time.Since(start))
			assert.Len(t, c.brokers.Requests(), 2)
		})
	}
}

func TestAnInvalidRPCResponseIsAnError(t *testing.T) {
	for name, tt := range map[string]struct {
		call   string
		change func(kmsg.Request, kmsg.Response)
	}{
		"null entries": {"poll", func(_ kmsg.Request, r kmsg.Response) { r.(*wire.DescribeClientConfigsResponse).Entries = nil }},
		"duplicate key": {"poll", func(_ kmsg.Request, r kmsg.Response) {
			r.(*wire.DescribeClientConfigsResponse).Entries = []wire.DescribeEntry{
				{Entity: wire.PartsOf(anonymous), Values: []wire.Value{{Key: "acks", Value: "1"}, {Key: "acks", Value: "all"}}},
			}
		}},
		"no result": {"alter", func(_ kmsg.Request, r kmsg.Response) { r.(*wire.AlterClientConfigsResponse).Entries = nil }},
	} {
		withRPCs(t, name, func(c *cluster) {
			t := c.T
			c.brokers.Script(fakebroker.Fault{Edit: tt.change})
			require.ErrorContains(t, rpcCalls()[tt.call](t.Context(), c.operator()), "the broker's response is invalid")
		})
	}
}

func TestOverridesCountsAnEntityOfAnUnknownTypeAsSkipped(t *testing.T) {
	withRPCs(t, "before a user", func(c *cluster) {
		t := c.T
		c.Override("acks", "1")
		c.brokers.Script(fakebroker.Fault{Edit: func(_ kmsg.Request, r kmsg.Response) {
			resp := r.(*wire.DescribeClientConfigsResponse)
			unknown := wire.DescribeEntry{Entity: []wire.EntityPart{{Type: "rack", Name: new("a")}}, Values: []wire.Value{{Key: "acks", Value: "0"}}}
			resp.Entries = append([]wire.DescribeEntry{unknown}, resp.Entries...)
		}})
		stored := c.stored()
		assert.Equal(t, []string{"acks=1"}, values(stored.All))
		assert.Equal(t, 1, stored.Skipped)
	})
}

func TestThePreviousValueOfAPollBecomesTheFallback(t *testing.T) {
	withRPCs(t, "until the override is removed", func(c *cluster) {
		t := c.T
		s := c.discovered()
		for _, step := range []struct {
			value    string
			fallback *string
		}{{"2", nil}, {"3", new("2")}, {"3", new("2")}, {"4", new("3")}, {"", nil}, {"5", nil}} {
			c.Override(dynconfig.FetchMinBytes, step.value)
			polled, err := s.PollOverrides(t.Context(), []string{dynconfig.FetchMinBytes})
			require.NoError(t, err)
			if step.value == "" {
				assert.Empty(t, polled)
				continue
			}
			require.Len(t, polled, 1)
			assert.Equal(t, dynconfig.Setting{Standing: &step.value, Fallback: step.fallback}, polled[0].Setting)
		}
	})
}

func TestAPushIsRejectedOnlyForItsContent(t *testing.T) {
	for code, rejected := range map[*kerr.Error]bool{
		kerr.InvalidConfig:              true,
		kerr.ClusterAuthorizationFailed: false,
		kerr.UnknownServerError:         false,
		kerr.RequestTimedOut:            false,
	} {
		withRPCs(t, code.Message, func(c *cluster) {
			t := c.T
			c.brokers.Script(fakebroker.Fault{Code: code.Code, Message: "acks must not be everything"})
			s := c.discovered()
			_, err := s.SendReport(t.Context(), reportWithAcks("everything"))
			require.ErrorIs(t, err, code)
			assert.Contains(t, err.Error(), "acks must not be everything")
			_, ok := errors.AsType[*control.RejectedPushError](err)
			assert.Equal(t, rejected, ok)
			for _, want := range []bool{true, false} {
				sent, err := s.SendReport(t.Context(), reportWithAcks("everything"))
				require.NoError(t, err)
				assert.Equal(t, want, sent, "only an accepted push is remembered")
			}
		})
	}
}

func TestAPollKeepsKeysAndEntitiesApart(t *testing.T) {
	withRPCs(t, "user and client ID", func(c *cluster) {
		t := c.T
		c.brokers.Script(fakebroker.Fault{Edit: func(_ kmsg.Request, r kmsg.Response) {
			r.(*wire.DescribeClientConfigsResponse).Entries = []wire.DescribeEntry{
				{Entity: wire.PartsOf(anonymous), Values: []wire.Value{{Key: "acks", Value: "1"}, {Key: "fetch.min.bytes", Value: "2"}}},
				{Entity: wire.PartsOf(anonymous.Client("kgo")), Values: []wire.Value{{Key: "acks", Value: "all"}}},
			}
		}})
		polled, err := c.discovered().PollOverrides(t.Context(), dynconfig.Keys())
		require.NoError(t, err)
		require.ElementsMatch(t, []string{"acks=1", "fetch.min.bytes=2", "acks=all"}, values(polled))
		for _, o := range polled {
			_, forClientID := o.Entity.ClientID()
			assert.Equal(t, *o.Standing == "all", forClientID, o.Key)
		}
	})
}

func TestAFallbackIsNeverTheValueOfAnotherUser(t *testing.T) {
	users := []fakebroker.User{{Mechanism: "PLAIN", Name: "alice", Password: "pw"}, {Mechanism: "PLAIN", Name: "bob", Password: "pw"}}
	withRPCs(t, "alice, bob, alice", func(c *cluster) {
		t := c.T
		user := "alice"
		s := c.operator(kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
			return plain.Auth{User: user, Pass: "pw"}, nil
		})))
		acks := map[string]string{"alice": "1", "bob": "all"}
		for name, value := range acks {
			o := permanent("acks", value)
			o[0].Entity = dynconfig.User(name)
			require.NoError(t, s.AlterOverRPC(t.Context(), o, false))
		}
		for _, name := range []string{"alice", "bob", "alice"} {
			s.CloseConns()
			user = name
			polled, err := s.PollOverrides(t.Context(), dynconfig.Keys())
			require.NoError(t, err)
			require.Len(t, polled, 1)
			assert.Equal(t, dynconfig.Setting{Standing: new(acks[name])}, polled[0].Setting)
		}
	}, fakebroker.SASL(users...))
}

func TestAPushCarriesTheEffectiveValues(t *testing.T) {
	for name, tt := range map[string]struct {
		override  pushconfig.Override
		want      string
		isDefault bool
	}{
		"applied":     {pushconfig.Override{Key: "acks", Value: "1", InForce: "1"}, "1", false},
		"pending":     {pushconfig.Override{Key: "acks", Value: "1", InForce: "all"}, "all", true},
		"another key": {pushconfig.Override{Key: "fetch.min.bytes", Value: "1", InForce: "1"}, "all", true},
	} {
		withRPCs(t, name, func(c *cluster) {
			t := c.T
			r := reportWithAcks("all")
			r.Overrides = []pushconfig.Override{tt.override}
			_, err := c.discovered().SendReport(t.Context(), r)
			require.NoError(t, err)
			pushed := c.brokers.Pushes()[0].Configs[0]
			assert.Equal(t, tt.want, pushed.Value)
			assert.Equal(t, tt.isDefault, pushed.IsDefault)
			assert.Equal(t, reportWithAcks("all").Configs, r.Configs, "the report is unchanged")
		})
	}
}

func TestARollbackIsPushedOnlyIfTheBrokerMayHaveOtherValues(t *testing.T) {
	lost := fakebroker.Fault{Close: fakebroker.CloseBeforeResponse}
	rejected := fakebroker.Fault{Code: kerr.InvalidConfig.Code}
	for name, tt := range map[string]struct {
		faults []fakebroker.Fault
		want   bool
	}{
		"lost response":       {[]fakebroker.Fault{lost}, true},
		"deadline":            {[]fakebroker.Fault{{Delay: -1}}, true},
		"unreadable response": {[]fakebroker.Fault{{Body: []byte{0}}}, true},
		"timed out":           {[]fakebroker.Fault{{Code: kerr.RequestTimedOut.Code}}, true},
		"server error":        {[]fakebroker.Fault{{Code: kerr.UnknownServerError.Code}}, true},
		"lost, then rejected": {[]fakebroker.Fault{lost, rejected}, true},
		"rejected, then lost": {[]fakebroker.Fault{rejected, lost}, true},
		"rejected":            {[]fakebroker.Fault{rejected}, false},
		"denied":              {[]fakebroker.Fault{{Code: kerr.ClusterAuthorizationFailed.Code}}, false},
		"unsupported":         {[]fakebroker.Fault{{Code: kerr.UnsupportedVersion.Code}}, false},
	} {
		withRPCs(t, name, func(c *cluster) {
			t, s := c.T, c.discovered()
			_, err := pushAcks(t, s, "1")
			require.NoError(t, err)
			for _, f := range tt.faults {
				c.brokers.Script(f)
				_, err = pushAcks(t, s, "all")
				require.Error(t, err)
			}
			for _, want := range []bool{tt.want, false} {
				sent, err := pushAcks(t, s, "1")
				require.NoError(t, err)
				assert.Equal(t, want, sent)
			}
			pushes := c.brokers.Pushes()
			assert.Equal(t, "1", pushes[len(pushes)-1].Configs[0].Value)
		})
	}
}

func TestAPushThatWasNeverSentNeedsNoRollback(t *testing.T) {
	for name, throttleMillis := range map[string]int32{"unreachable": 0, "throttled": 60_000} {
		withRPCs(t, name, func(c *cluster) {
			t, s := c.T, c.discovered()
			c.brokers.Script(fakebroker.Fault{ThrottleMillis: throttleMillis})
			_, err := pushAcks(t, s, "1")
			require.NoError(t, err)
			c.Net.Refuse(c.brokers.Addrs()[0], throttleMillis == 0)
			_, err = pushAcks(t, s, "all")
			require.Error(t, err)
			_, err = pushAcks(t, s, "1")
			require.NoError(t, err)
			assert.Len(t, c.brokers.Pushes(), 1)
		})
	}
}

// pushAcks sends a report on a new connection, with a short deadline.
func pushAcks(t *testing.T, s *control.Session, acks string) (sent bool, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	s.CloseConns()
	return s.SendReport(ctx, reportWithAcks(acks))
}
