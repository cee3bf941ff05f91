//go:build synctests

package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

const exportOverrides = "describe --entity-type overrides -o yaml"

func TestCommandsWarnWhileOverridesCanExpire(t *testing.T) {
	const prefix, forever = " --topics-prefix team", "9223372036854775807"
	for settings, warnings := range map[string]int{
		"delete":                       1,
		"compact,delete":               1,
		"delete --set retention.ms=-1": 0,
		"delete --set retention.ms=-1 --set retention.bytes=1000000":         1,
		"delete --set retention.ms=" + forever:                               0,
		"delete --set retention.ms=-1 --set retention.bytes=" + forever:      0,
		"delete --set retention.bytes=1000000 --set retention.ms=" + forever: 1,
		"compact --set retention.ms=100000":                                  0,
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup" + prefix)
			for _, line := range []string{"status", exportOverrides, setAcksAll + unguarded + " --dry-run"} {
				healthy := fx.mustRunLine(line + prefix)
				fx.mustRunLine("alter -y --topic team_kcfg_dynamic_configs --set cleanup.policy=" + settings)
				r := fx.runLine(line + prefix)
				want := exitOK
				if line == "status" && warnings > 0 {
					want = exitFailed
				}
				assert.Equal(fx, want, r.code, "%s with %s", line, settings)
				assert.Equal(fx, healthy, r.out)
				count := strings.Count(r.err, `delete old overrides; run "kcfg setup`+prefix)
				assert.Equal(fx, warnings, count, "%s with %s", line, settings)
				for _, silent := range []string{"suspend -y", "resume -y", "setup"} {
					fx.mustRunLine(silent + prefix)
				}
			}
		})
	}
}

func TestAnUnansweredRetentionCheckEndsEarly(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.kfake.ControlKey(kmsg.DescribeConfigs.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			return nil, nil, true
		})
		for line, seconds := range map[string]int{
			"status":                                 3,
			"status --timeout 1s":                    1,
			exportOverrides:                          1,
			setAcksAll + unguarded + " --timeout 1s": 1,
		} {
			began := time.Now()
			fx.mustRunLine(line)
			assert.InDelta(fx, seconds, time.Since(began).Seconds(), 0.2, line)
		}
	})
}

func TestARepeatedPlanWarnsOfRetentionOnce(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("alter -y --topic _kcfg_dynamic_configs --set cleanup.policy=delete")
		in, operator := io.Pipe()
		go func() {
			time.Sleep(time.Second)
			fx.runLine(setAcksOne + unguarded)
			_, _ = io.WriteString(operator, strings.Repeat("yes\n", 2))
		}()
		r := fx.runInteractive(in, strings.Fields(setAcksAll)...)
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.err, "The updated plan follows")
		assert.Equal(fx, 1, strings.Count(r.err, "delete old overrides"))
	})
}

func TestTheRetentionWarningAdvisesARestoreOnceTheHeaderIsGone(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic, prefix = "team_kcfg_dynamic_configs", " --topics-prefix team"
		fx.mustRunLine("setup" + prefix)
		fx.mustRunLine(setAcksAll + unguarded + prefix)
		export := fx.writeTempFile(fx.mustRunLine(exportOverrides + prefix))
		fx.mustRunLine("alter -y --topic " + topic + " --set cleanup.policy=delete")
		require.NoError(fx, fx.kfake.DeleteRecords(topic, 0, fx.kfake.PartitionInfo(topic, 0).HighWatermark))
		warning := func() string {
			line, _, _ := strings.Cut(fx.runLine("status"+prefix).err, "\n")
			assert.Contains(fx, line, "delete old overrides")
			return line
		}
		assert.Contains(fx, warning(), `run "kcfg restore FILE`+prefix)
		assert.NotContains(fx, warning(), "setup")

		denied := fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
		assert.NotContains(fx, warning(), "setup", "the header is unknown")
		denied.Remove()

		fx.mustRunLine("restore --yes " + export + prefix)
		assert.Contains(fx, fx.mustRunLine("status"+prefix), "acks=all")

		fx.mustRunLine("alter -y --topic " + topic + " --set cleanup.policy=delete")
		require.NoError(fx, fx.kfake.DeleteRecords(topic, 0, fx.kfake.PartitionInfo(topic, 0).HighWatermark))
		mirror, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer mirror.Close()
		key, value := (&dynconfig.Header{Version: 1, Cluster: "other", IntervalMillis: 60_000}).Encode()
		require.NoError(fx, mirror.ProduceSync(fx.Context(), &kgo.Record{Topic: topic, Key: key, Value: value}).FirstErr())
		assert.Regexp(fx, "besides, it was set up for another cluster.*kcfg restore FILE.*add"+prefix, warning())
	})
}

func TestTheRetentionWarningDoesNotCallAHiddenHeaderGone(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic = "_kcfg_dynamic_configs"
		fx.mustRun("setup")
		fx.mustRunLine("alter -y --topic " + topic + " --set cleanup.policy=delete")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
		warning, _, _ := strings.Cut(fx.run("status").err, "\n")
		assert.Contains(fx, warning, "delete old overrides; the next step depends on whether the topic still has its header")
	})
}
