//go:build synctests

package cli

import (
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerAfter is an operator's answer that calls a function before it is first read.
type answerAfter struct {
	io.Reader
	before func()
}

func (a *answerAfter) Read(p []byte) (int, error) {
	if a.before != nil {
		a.before()
		a.before = nil
	}
	return a.Reader.Read(p)
}

var revertLine = regexp.MustCompile(`To revert the \w+, run:\n  kcfg (.*)\n`)

func TestABrokerSideChangeShowsAPlanAndAsks(t *testing.T) {
	for entity, key := range map[string]string{"--topic orders": "retention.ms", "--broker-defaults": "log.retention.ms", "--user alice": "producer_byte_rate"} {
		withCluster(t, func(fx *fixture) {
			line := "alter " + entity + " --set " + key + "=777"
			for _, r := range []runResult{fx.runLine(line), fx.runLine(line + " -o json"), fx.runInteractive(strings.NewReader("no\n"), strings.Fields(line)...)} {
				assert.Equal(fx, exitFailed, r.code, line)
				assert.Contains(fx, r.out, "777")
				assert.Contains(fx, r.err, "--yes")
			}
			assert.NotContains(fx, fx.mustRunLine("describe "+entity), "777")

			r := fx.runInteractive(&answerAfter{strings.NewReader("yes\n"), func() { time.Sleep(time.Hour) }}, strings.Fields(line)...)
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, fx.mustRunLine("describe "+entity), "777")
		})
	}
}

func TestBrokerSideGuardsRunAgainAfterTheAnswer(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		r := fx.runInteractive(&answerAfter{strings.NewReader(strings.Repeat("yes\n", 2)), func() { l.takeOffline("orders") }}, "alter", "--topic", "orders", "--set", "min.insync.replicas=1")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, "Blocked unless you add --force offline-partition")
		assert.Zero(fx, l.changes)
	})
}

func TestAValueThatChangesAtThePromptIsPlannedAgain(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		in := &answerAfter{strings.NewReader(strings.Repeat("yes\n", 2)), func() { fx.mustRunLine("alter --topic orders --set retention.ms=888 -y") }}
		r := fx.runInteractive(in, "alter", "--topic", "orders", "--set", "retention.ms=777")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Equal(fx, 2, strings.Count(r.err, "Apply this change?"))
		assert.Contains(fx, r.out, "  kcfg alter --topic orders --set retention.ms=888\n")
	})
}

func TestABrokerSideChangeSendsNoDryRunAndReadsNoneOfKcfgsTopics(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		writes := 0
		fx.kfake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			switch r := r.(type) {
			case *kmsg.IncrementalAlterConfigsRequest:
				assert.False(fx, r.ValidateOnly)
				writes++
			case *kmsg.AlterClientQuotasRequest:
				assert.False(fx, r.ValidateOnly)
				writes++
			case *kmsg.MetadataRequest:
				assert.Empty(fx, r.Topics)
			case *kmsg.FetchRequest:
				assert.Fail(fx, "a topic was read")
			}
			return nil, nil, false
		})
		for _, change := range []string{"--topic orders --set retention.ms=5", "--broker-defaults --set log.retention.ms=5", "--user alice --set producer_byte_rate=5"} {
			r := fx.runInteractive(strings.NewReader("yes\n"), strings.Fields("alter "+change)...)
			assert.Equal(fx, exitOK, r.code, r.err)
		}
		assert.Equal(fx, 3, writes)
	})
}

func TestThePrintedCommandRevertsABrokerSideChange(t *testing.T) {
	for entity, keys := range map[string][3]string{
		"--topic orders":                    {"retention.ms", "segment.ms", "retention.bytes"},
		"--user User:User:alice":            {"producer_byte_rate", "consumer_byte_rate", "request_percentage"},
		"--user-defaults --client-defaults": {"producer_byte_rate", "consumer_byte_rate", "request_percentage"},
	} {
		withCluster(t, func(fx *fixture) {
			alter := "alter -y " + entity
			fx.mustRunLine(alter + " set " + keys[0] + "=10 " + keys[1] + "=20")
			before := fx.mustRunLine("describe " + entity)
			change := alter + " set " + keys[0] + "=30 " + keys[2] + "=40 delete " + keys[1]
			revert := revertLine.FindStringSubmatch(fx.mustRunLine(change))
			require.NotNil(fx, revert, entity)
			assert.NotEqual(fx, before, fx.mustRunLine("describe "+entity))
			assert.NotContains(fx, fx.mustRunLine(change), "To revert", "a repetition changes nothing")
			fx.mustRunLine(revert[1] + " -y")
			assert.Equal(fx, before, fx.mustRunLine("describe "+entity))

			var p struct{ Revert string }
			require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine(change+" -o json")), &p))
			assert.Equal(fx, "kcfg "+revert[1], p.Revert)
		})
	}
}

func TestAChangeOfOverridesAndQuotasSaysHowToRevertTheQuotas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.produceReports(newReport("one", nil))
		assert.Contains(fx, fx.mustRunLine(alterHeartbeat+" --set producer_byte_rate=5"), "  kcfg alter --user alice --delete producer_byte_rate\n")
	})
}

func TestNoCommandRevertsToASensitiveOrUnknownValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		own := kmsg.ConfigSourceDynamicBrokerConfig
		fx.showConfigs(time.Minute, describedConfig{Name: "ssl.key.password", IsSensitive: true, Source: own}, describedConfig{Name: "num.io.threads", Value: new("9"), Source: own})
		out := fx.mustRunLine("alter -y --broker 0 --set ssl.key.password=hunter2 --set num.io.threads=9")
		assert.Contains(fx, out, "the old value of ssl.key.password is sensitive or unknown")
		assert.NotRegexp(fx, "kcfg alter|hunter2", out)

		time.Sleep(time.Hour)
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeClientQuotas}, Err: kerr.UnknownServerError, Count: 1})
		r := fx.runLine("alter -y --user alice --set producer_byte_rate=5")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Regexp(fx, `producer_byte_rate +\[unknown\] +5\n`, r.out)
		assert.NotContains(fx, r.out, "kcfg alter")
	})
}

// A broker describes what it has resolved and derived. Its synonyms have what an operator wrote.
func TestARevertRestoresWhatWasWrittenToABroker(t *testing.T) {
	type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	const own, variable = kmsg.ConfigSourceDynamicBrokerConfig, "${env:THREADS}"
	withCluster(t, func(fx *fixture) {
		fx.showConfigs(time.Hour,
			describedConfig{Name: "num.io.threads", Value: new("9"), Source: own, ConfigSynonyms: []synonym{{Name: "num.io.threads", Value: new(variable), Source: own}}},
			describedConfig{Name: "log.roll.hours", Value: new("168"), Source: own, ConfigSynonyms: []synonym{{Name: "log.roll.ms", Value: new("5"), Source: own}}},
		)
		out := fx.mustRunLine("alter -y --broker 0 --set num.io.threads=9 --set log.roll.hours=168")
		assert.Contains(fx, out, "  kcfg alter --broker 0 --delete log.roll.hours --set 'num.io.threads="+variable+"'\n")
		fx.mustRunLine("alter -y --broker 0 --set num.io.threads=" + variable) // the broker goes on showing 9
	})
}

func TestABlockedBrokerSideDryRunPrintsThePlanAndFails(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		withFeature(fx, eligibleLeaders, 1).takeOffline("orders")
		const line = "alter --topic orders --set min.insync.replicas=1 --dry-run"
		r := fx.runLine(line + " -o json")
		assert.Equal(fx, exitFailed, r.code)
		assert.Regexp(fx, `(?s)"then": "1".*"guard": "offline-partition"`, r.out)
		assert.Contains(fx, fx.mustRunLine(line+" --force offline-partition"), "Bypassed the guard offline-partition")

		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.IncrementalAlterConfigs}, Err: kerr.InvalidConfig, Count: -1})
		r = fx.runLine("alter --topic orders --set retention.ms=5 --dry-run")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, "retention.ms")
	})
}

func TestAlterSetsAKeyThatRedpandaAppliesAndNeverLists(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.showConfigs(time.Hour, topicValue("retention.ms", "5"))
		intercept(fx, kmsg.IncrementalAlterConfigs, func(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
			r := req.Resources[0]
			return &kmsg.IncrementalAlterConfigsResponse{Version: req.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{{ResourceType: r.ResourceType, ResourceName: r.ResourceName}}}
		})
		for _, key := range []string{"replication.factor", "compaction.strategy", "redpanda.remote.recovery"} {
			assert.NotContains(fx, fx.mustRunLine("alter -y --topic orders --set "+key+"=3"), "--delete", "the old value is unknown")
		}
		for _, flag := range []string{"--yes", "--dry-run", "--alter"} {
			r := fx.runLine("alter --topic orders --set preallocate=true " + flag)
			assert.Equal(fx, exitFailed, r.code, flag)
			assert.Contains(fx, r.err, "the change of preallocate has no effect", flag)
		}
	}, kfake.ClusterID("redpanda.1"))
}

func TestAlterBlocksOneAddressWithAQuotaOfZero(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter -y --ip 192.0.2.1 --set connection_creation_rate=0")
		assert.Regexp(fx, "connection_creation_rate +0 ", fx.mustRunLine("describe --ip 192.0.2.1"))
		assert.Equal(fx, exitUsage, fx.runLine("alter -y --ip-defaults --set connection_creation_rate=0").code)
	})
}

func TestADryRunOfQuotasPrintsThePlanIfMaxClientsFails(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const line = "alter --user alice --set producer_byte_rate=777 --max-clients 0 --dry-run"
		uncounted := fx.runLine(line)
		fx.mustRunLine("setup")
		fx.produceReports(newReport("one", nil))
		for _, r := range []runResult{uncounted, fx.runLine(line)} {
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.out, "777")
			assert.Contains(fx, r.err, "--max-clients")
		}
	})
}
