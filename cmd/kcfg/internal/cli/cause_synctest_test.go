//go:build synctests

package cli

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const alterAlice = "alter --user alice --yes --force unknown-target "

var billingMember = []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}

// embeddingHook turns overrides off, as a failed self-test does.
type embeddingHook struct{ *client.Plugin }

func (fx *fixture) newPlugin(opts ...client.Option) *client.Plugin {
	p, err := client.NewPlugin(nil, append(opts, client.Principal("alice"))...)
	require.NoError(fx, err)
	return p
}

// startWithHook starts a client, and gives it the time to join and report.
func (fx *fixture) startWithHook(hook kgo.Hook, opts ...kgo.Opt) *client.Client {
	cl, err := kgo.NewClient(slices.Concat(fx.clientOpts, opts, []kgo.Opt{kgo.WithHooks(hook)})...)
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.Ping(fx.Context()))
	time.Sleep(20 * time.Second)
	return client.From(cl)
}

func (fx *fixture) assertStatusSays(code int, pattern string) {
	fx.Helper()
	r := fx.run("status")
	assert.Equal(fx, code, r.code, r.out)
	assert.Regexp(fx, pattern, r.out)
}

func TestAClientThatCannotApplyOverridesIsPendingWithItsConfiguredValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1h")
		fx.mustRunLine(alterAlice + "--set acks=all")
		hook := embeddingHook{fx.newPlugin(client.PushOnlyKeys("linger.ms"))}
		cl := fx.startWithHook(hook, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		fx.assertStatusSays(exitTimedOut, `1 pending: .*embeds the Plugin.* \(as last reported\)`)
		require.ErrorContains(fx, cl.Status().PollErr, "embeds the Plugin")
		assert.Equal(fx, time.Hour, cl.Status().Interval)

		assert.Regexp(fx, `1 +acks +1 +1 +pending`, fx.runLine(alterAlice+"--set acks=1 --dry-run").out, "the current value is the reported one")
		fx.assertRefused(alterAlice+"--set acks=1", exitFailed, "--force violation") // the client may poll again
		assert.Regexp(fx, "has no effect on it.*\n.*assume that it will poll again", fx.mustRunLine(alterAlice+"--set acks=1 --for 3h --force violation --dry-run"))
		assert.NotContains(fx, fx.runLine(alterAlice+"--set fetch.min.bytes=2 --dry-run").out, "acks", "an unrelated change")
		fx.assertRefused(alterAlice+"--delete acks", exitFailed, "--force violation")
		fx.assertRefused("undo LAST --yes --max-clients 0", exitFailed, "affects 1 client")
		fx.mustRunLine(alterAlice + "--delete acks --force violation")
		fx.mustRun("status")
	})
}

func TestAClientThatCannotApplyOverridesKeepsItsLimits(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000 --set compression.type=zstd")
		hook := embeddingHook{fx.newPlugin(client.AcceptOverrides(dynconfig.AllKeys()...))}
		custom := struct{ kgo.Compressor }{}
		fx.startWithHook(hook, append([]kgo.Opt{kgo.TransactionalID("t"), kgo.WithCompressor(custom)}, billingMember...)...)
		fx.assertStatusSays(exitOK, `(?s)custom compressor.*a transactional client`)
		fx.assertRefused(alterAlice+"--set fetch.max.wait.ms=60000", exitFailed, "refused-by-all")
	})
}

func TestShowNamesAPollProblemBesideAnUnknownUser(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.User, r.PollProblem = "", "downgrade franz-go" }))
		assert.Regexp(fx, `(?s)client.Principal.*downgrade franz-go`, fx.mustRun("show", "orders"))
	})
}

// rejectJoins answers each JoinGroup with an error, unless it has the session timeout that the result holds.
func (fx *fixture) rejectJoins(rejection *kerr.Error, allowed int32) *atomic.Int32 {
	timeout := new(atomic.Int32)
	timeout.Store(allowed)
	intercept(fx, kmsg.JoinGroup, func(r *kmsg.JoinGroupRequest) kmsg.Response {
		if r.SessionTimeoutMillis == timeout.Load() {
			return nil
		}
		return &kmsg.JoinGroupResponse{Version: r.Version, ErrorCode: rejection.Code}
	})
	return timeout
}

func TestStatusNamesThePolicyThatKeepsANewMemberOut(t *testing.T) {
	for _, versions := range []*kversion.Versions{kversion.V3_1_0(), kversion.V4_0_0()} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup --interval 1m")
			allowed := fx.rejectJoins(kerr.PolicyViolation, 0)
			fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
			fx.startWithHook(fx.newPlugin(), billingMember...)
			time.Sleep(5 * time.Minute) // long enough to be mistaken for idle
			fx.assertStatusSays(exitFailed, "1 refused: .*POLICY_VIOLATION")

			allowed.Store(60_000)
			time.Sleep(20 * time.Second)
			fx.assertStatusSays(exitOK, "applied by 1 of 1")
		}, kfake.MaxVersions(versions))
	}
}

func TestAMemberReportsRejectedJoinsBeforeItsNextInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1h")
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
		time.Sleep(time.Hour) // clients sync more often after a change
		cl := fx.startWithHook(fx.newPlugin(), billingMember...)
		fx.assertStatusSays(exitOK, "applied by 1 of 1")

		fx.rejectJoins(kerr.PolicyViolation, 0)
		cl.ForceRebalance()
		time.Sleep(20 * time.Second)
		fx.assertStatusSays(exitFailed, "1 refused: .*POLICY_VIOLATION")
	})
}

func TestAMemberReportsThatItsFallbackWorksBeforeItsNextInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1h")
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
		time.Sleep(time.Hour) // clients sync more often after a change
		allowed := fx.rejectJoins(kerr.InvalidSessionTimeout, 0)
		fx.startWithHook(fx.newPlugin(), billingMember...)
		fx.assertStatusSays(exitFailed, "consumes nothing")

		allowed.Store(45_000)
		time.Sleep(20 * time.Second)
		fx.assertStatusSays(exitFailed, "1 refused")
		assert.NotContains(fx, fx.run("status").out, "consumes nothing")
	})
}

func TestAlternatingJoinErrorsCauseTwoEarlyReportsAMinute(t *testing.T) {
	for _, other := range []*kerr.Error{kerr.InvalidSessionTimeout, kerr.UnknownServerError} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup --interval 1h")
			fx.mustRunLine(alterAlice + "--set session.timeout.ms=45000") // the configured value, so that kgo gets every error
			time.Sleep(time.Hour)                                         // clients sync more often after a change
			var joins, reports atomic.Int32
			var isRepaired atomic.Bool
			intercept(fx, kmsg.JoinGroup, func(r *kmsg.JoinGroupRequest) kmsg.Response {
				if isRepaired.Load() {
					return nil
				}
				return &kmsg.JoinGroupResponse{Version: r.Version, ErrorCode: []int16{other.Code, kerr.PolicyViolation.Code}[joins.Add(1)%2]}
			})
			intercept(fx, kmsg.Produce, func(*kmsg.ProduceRequest) kmsg.Response { reports.Add(1); return nil })
			fx.startWithHook(fx.newPlugin(), billingMember...)
			time.Sleep(20 * time.Minute)
			require.Greater(fx, joins.Load(), int32(200))
			assert.InDelta(fx, 40, reports.Load(), 8, other.Message)

			isRepaired.Store(true)
			time.Sleep(50 * time.Second) // for the next join, and then for the limit
			fx.assertStatusSays(exitOK, "applied by 1 of 1")
		})
	}
}

func TestATrialOfTheConfiguredTimeoutIsPendingWhileJoinsFail(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.rejectJoins(kerr.InvalidSessionTimeout, 60_000)
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
		fx.mustRunLine(alterAlice + "--delete session.timeout.ms --for 30m")
		fx.startWithHook(fx.newPlugin(), billingMember...)
		time.Sleep(10 * time.Minute)
		fx.assertStatusSays(exitTimedOut, "1 pending: .*INVALID_SESSION_TIMEOUT")
	})
}

func TestStatusNamesTheErrorOfAConfiguredTimeoutThatAnOverrideHadReplaced(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 10s")
		fx.rejectJoins(kerr.InvalidSessionTimeout, 60_000)
		cl := fx.startWithHook(fx.newPlugin(), billingMember...)
		assert.Empty(fx, cl.Status().Overrides, "it never had an override")
		for _, step := range []struct {
			change  string
			code    int
			pattern string
		}{
			{"--set session.timeout.ms=50000", exitFailed, "1 refused: .*joins fail with INVALID_SESSION_TIMEOUT"},
			{"--set session.timeout.ms=60000", exitOK, "applied by 1 of 1"},
			{"--delete session.timeout.ms", exitTimedOut, "1 pending: .*INVALID_SESSION_TIMEOUT"},
			{"--set session.timeout.ms=60000", exitOK, "applied by 1 of 1"},
		} {
			fx.mustRunLine(alterAlice + step.change)
			time.Sleep(2 * time.Minute)
			fx.assertStatusSays(step.code, step.pattern)
		}
	})
}

func TestTheErrorOfANewClusterStartsWithSetup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		assert.Regexp(fx, `not authorized; run kcfg setup if this is a new cluster\..*kcfg restore`, fx.run("status").err)
	})
}
