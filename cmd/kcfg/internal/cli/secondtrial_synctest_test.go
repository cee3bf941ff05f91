//go:build synctests

package cli

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const alterSensor = "alter --client-id sensor --force violation,weaker-compression --set "

// newAcksSensor returns a sensor with acks=1 in its code.
func (fx *fixture) newAcksSensor() sensor {
	opts := []kgo.Opt{kgo.ClientID("sensor"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	cl, err := client.New(slices.Concat(fx.clientOpts, opts), client.AcceptOverrides(dynconfig.Acks, dynconfig.CompressionType))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.Refresh(fx.Context()))
	return sensor{cl, fx}
}

// follow runs commands, and lets the sensor poll and report after each.
func (s sensor) follow(lines ...string) {
	for _, line := range lines {
		s.fx.mustRun(splitArgs(line + " --yes")...)
		require.NoError(s.fx, s.Refresh(s.fx.Context()))
		time.Sleep(5 * time.Second)
	}
}

func (s sensor) canConfirm() bool {
	s.fx.outliveTrials()
	return s.fx.runLine("confirm --client-id sensor --dry-run --yes").code == exitOK
}

func TestACodecThatComesBackMustBeReadAgain(t *testing.T) {
	const trial = alterSensor + "compression.type=zstd --for 1h"
	for _, size := range []int{1, 5000} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			s := fx.newSensor()
			s.follow(alterSensor+"compression.type=lz4", trial)
			require.NoError(fx, s.send(size))
			assert.Equal(fx, size > 1, s.canConfirm())
			for range 2 {
				s.follow("undo LAST", trial)
				assert.False(fx, s.canConfirm())
			}
			require.NoError(fx, s.send(1))
			assert.False(fx, s.canConfirm())
			require.NoError(fx, s.send(5000))
			assert.True(fx, s.canConfirm())

			s.follow(alterSensor + "compression.type=zstd --for 2h")
			assert.True(fx, s.canConfirm(), "a longer trial changes no codec")
		})
	}
}

func TestARejectedValueThatComesBackWaitsForARequest(t *testing.T) {
	for _, tt := range []struct {
		permanent, trial string
		err              *kerr.Error
	}{
		{"acks=1", "acks=all", kerr.NotEnoughReplicas},
		{"compression.type=lz4", "compression.type=zstd", kerr.UnsupportedCompressionType},
	} {
		for _, pause := range []time.Duration{0, 10 * time.Minute} {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				s := fx.newAcksSensor()
				trial := alterSensor + tt.trial + " --for 1h"
				s.follow(alterSensor+tt.permanent, trial)
				repairedAt := time.Now().Add(10 * time.Second)
				fx.kfake.Fault(kfake.Fault{
					Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: tt.err, Count: -1,
					When: func(kmsg.Request) bool { return time.Now().Before(repairedAt) },
				})
				ctx, cancel := context.WithTimeout(fx.Context(), 5*time.Second)
				defer cancel()
				require.Error(fx, s.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: make([]byte, 5000)}).FirstErr())
				time.Sleep(pause)

				s.follow("undo LAST --force violation", trial)
				assert.False(fx, s.canConfirm(), tt.trial)
				time.Sleep(time.Minute) // a rejection counts for that long
				require.NoError(fx, s.send(5000))
				assert.True(fx, s.canConfirm(), tt.trial)
			})
		}
	}
}

func TestARollbackToAValueThatWorkedNeedsNoRequest(t *testing.T) {
	for permanent, trial := range map[string]string{"acks=all": "acks=1", "compression.type=lz4": "compression.type=zstd"} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			s := fx.newAcksSensor()
			s.follow(alterSensor + permanent)
			require.NoError(fx, s.send(5000))
			s.follow(alterSensor+trial+" --for 1h", "undo LAST")
			assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
			key, value, _ := strings.Cut(permanent, "=")
			assert.Equal(fx, value, s.Status().Effective[key])
		})
	}
}

func TestConfirmAdvisesKeepingOnlyATrialWithoutRejections(t *testing.T) {
	const problem, keep = "UNSUPPORTED_COMPRESSION_TYPE", "keep the trial"
	for name, tt := range map[string]struct {
		edit   func(*pushconfig.Report, *pushconfig.Override)
		advice string
	}{
		"failing": {func(_ *pushconfig.Report, o *pushconfig.Override) { o.Problem = problem }, "kcfg undo"},
		"rejected earlier": {func(_ *pushconfig.Report, o *pushconfig.Override) {
			o.State, o.Reason = pushconfig.Pending, control.RejectedReason+problem
		}, "kcfg status"},
		"silent since":      {func(r *pushconfig.Report, o *pushconfig.Override) { o.Problem, r.IntervalMillis = problem, 1000 }, "now silent"},
		"another client ID": {func(r *pushconfig.Report, o *pushconfig.Override) { o.Problem, r.ClientID = problem, "audit" }, keep},
		"another codec": {func(_ *pushconfig.Report, o *pushconfig.Override) {
			o.Problem, o.Value, o.InForce = problem, "lz4", "lz4"
		}, keep},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				untested := func(r *pushconfig.Report) {
					r.Kind, r.Group = pushconfig.Producer, ""
					r.Accepts, r.Configs = []string{dynconfig.CompressionType}, configs("compression.type=snappy")
					r.Overrides = []pushconfig.Override{{
						Key: dynconfig.CompressionType, Entity: "client-id", Value: "zstd", InForce: "zstd", Own: "snappy",
						State: pushconfig.Applied, Reason: control.UntestedReason,
					}}
				}
				const set = "alter --user alice --client-id orders --set compression.type=zstd"
				fx.mustRun("setup")
				fx.mustRun(splitArgs(set + " --for 1h --yes --force unknown-target")...)
				second := newReport("b", untested)
				tt.edit(&second, &second.Overrides[0])
				fx.produceReports(newReport("a", untested), second)
				time.Sleep(3 * time.Second)

				for _, line := range []string{"confirm", set} {
					r := fx.runLine(line + " --yes")
					assert.Equal(fx, exitFailed, r.code)
					assert.Contains(fx, r.out, tt.advice)
					assert.Equal(fx, tt.advice == keep, strings.Contains(r.out, keep), r.out)
				}
			})
		})
	}
}
