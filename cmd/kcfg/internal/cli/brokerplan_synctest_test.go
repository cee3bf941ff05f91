//go:build synctests

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/pushconfig"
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
			line := "alter " + entity + " --set " + key + "=7770000000"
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
		in := &answerAfter{strings.NewReader(strings.Repeat("yes\n", 2)), func() { fx.mustRunLine("alter --topic orders --set segment.ms=888 -y") }}
		r := fx.runInteractive(in, "alter", "--topic", "orders", "--set", "segment.ms=777")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Equal(fx, 2, strings.Count(r.err, "Apply this change?"))
		assert.Contains(fx, r.out, "  kcfg alter --topic orders --set segment.ms=888\n")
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
		for _, change := range []string{"--topic orders --set retention.ms=30d", "--broker-defaults --set log.retention.ms=30d", "--user alice --set producer_byte_rate=5"} {
			r := fx.runInteractive(strings.NewReader("yes\n"), strings.Fields("alter "+change)...)
			assert.Equal(fx, exitOK, r.code, r.err)
		}
		assert.Equal(fx, 3, writes)
	})
}

func TestThePrintedCommandRevertsABrokerSideChange(t *testing.T) {
	for entity, keys := range map[string][3]string{
		"--topic orders":                    {"delete.retention.ms", "segment.ms", "max.message.bytes"},
		"--user User:User:alice":            {"producer_byte_rate", "consumer_byte_rate", "request_percentage"},
		"--user-defaults --client-defaults": {"producer_byte_rate", "consumer_byte_rate", "request_percentage"},
	} {
		withCluster(t, func(fx *fixture) {
			alter := "alter -y " + entity
			fx.mustRunLine(alter + " --set " + keys[0] + "=10 --set " + keys[1] + "=20")
			before := fx.mustRunLine("describe " + entity)
			change := alter + " --set " + keys[0] + "=30 --set " + keys[2] + "=40 --delete " + keys[1]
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
		r = fx.runLine("alter --topic orders --set retention.ms=30d --dry-run")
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

func TestRetentionResetStopsOnlyAChangeThatShortensTheRetention(t *testing.T) {
	const (
		defaults            = "--broker-defaults --set message.max.bytes=5"
		static, clusterWide = kmsg.ConfigSourceStaticBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig
	)
	type config = kmsg.DescribeConfigsResponseResourceConfig
	has := func(key, value string, source kmsg.ConfigSource) config {
		return config{Name: key, Value: &value, Source: source}
	}
	month := has("log.retention.hours", "720", static)
	// masked is how Kafka describes a broker that has a dynamic log.retention.ms, and the given key in its properties file.
	masked := func(key, value string) []config {
		configs := []config{has("log.retention.hours", "168", clusterWide), has("log.retention.ms", "5", clusterWide)}
		for i := range configs {
			configs[i].ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
				{Name: "log.retention.ms", Value: new("5"), Source: clusterWide},
				{Name: key, Value: &value, Source: static},
				{Name: "log.retention.hours", Value: new("168"), Source: kmsg.ConfigSourceDefaultConfig},
			}
		}
		return configs
	}
	const deletion = "--broker-defaults --delete log.retention.ms"
	old := kversion.V3_6_0()
	for name, tt := range map[string]struct {
		versions   *kversion.Versions
		configs    []config
		args, want string
	}{
		"the default retention":      {old, []config{has("log.retention.hours", "168", static)}, defaults, ""},
		"minutes that are shorter":   {old, []config{month, has("log.retention.minutes", "60", static)}, defaults, ""},
		"milliseconds":               {old, []config{month, has("log.retention.ms", "5", static)}, defaults, ""},
		"milliseconds in the change": {old, []config{month}, defaults + " --set log.retention.ms=30d", ""},
		"no default of topics":       {old, []config{month}, "--broker-defaults --set num.io.threads=9", ""},
		"a repeated change":          {old, []config{month, has("message.max.bytes", "5", clusterWide)}, defaults, ""},
		"a fixed release":            {kversion.V3_9_0(), []config{month}, defaults, ""},
		"forced":                     {old, []config{month}, defaults + " --force retention-reset", ""},
		"hours":                      {old, []config{month}, defaults, "log.retention.ms=2592000000"},
		"one broker":                 {old, []config{month}, "--broker 0 --set compression.type=lz4", "log.retention.ms=2592000000"},
		"no limit":                   {old, []config{has("log.retention.hours", "-1", static)}, defaults, "log.retention.ms=-1"},
		"masked hours":               {old, masked("log.retention.hours", "720"), deletion, "replace the deletion with --set log.retention.ms=2592000000"},
		"masked minutes":             {old, masked("log.retention.minutes", "43200 "), deletion, "log.retention.ms=2592000000"},
		"masked by a variable":       {old, masked("log.retention.hours", "${env:HOURS}"), deletion, "log.retention.ms=-1"},
		"masked hours that are few":  {old, masked("log.retention.hours", "24"), deletion, ""},
		"a longer dynamic value":     {old, []config{month, has("log.retention.ms", "5184000000", clusterWide)}, deletion, "--set log.retention.ms=5184000000,"},
		"unreadable":                 {old, nil, defaults, "could not check"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				intercept(fx, kmsg.DescribeConfigs, func(r *kmsg.DescribeConfigsRequest) kmsg.Response {
					described := kmsg.DescribeConfigsResponseResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "0", Configs: tt.configs}
					if r.Resources[0].ResourceName == "" { // the defaults list only their own values
						described.ResourceName = ""
						described.Configs = slices.DeleteFunc(slices.Clone(tt.configs), func(c config) bool { return c.Source != clusterWide })
					}
					if tt.configs == nil {
						described.ErrorCode = kerr.ClusterAuthorizationFailed.Code
					}
					return &kmsg.DescribeConfigsResponse{Version: r.Version, Resources: []kmsg.DescribeConfigsResponseResource{described}}
				})
				isSent := false
				intercept(fx, kmsg.IncrementalAlterConfigs, func(*kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
					isSent = true
					return nil
				})
				r := fx.runLine("alter -y " + tt.args)
				assert.Equal(fx, tt.want == "", isSent, r.err)
				assert.Contains(fx, r.out+r.err, tt.want)
				if advice := regexp.MustCompile(` --set log.retention.ms=-?\d+`).FindString(r.out); tt.want != "" && advice != "" {
					fx.mustRunLine("alter --dry-run " + strings.TrimSuffix(tt.args, " --delete log.retention.ms") + advice)
				}
			}, kfake.MaxVersions(tt.versions))
		})
	}
}

func TestDryRunOfBrokerDefaultsFailsOnRedpanda(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, change := range []string{"--set log.retention.ms=30d", "--delete log.retention.ms -o json"} {
			r := fx.runLine("alter --broker-defaults --dry-run " + change)
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.out, "log.retention.ms")
			assert.Contains(fx, r.err, "rpk")
			assert.NotContains(fx, r.err, "setup")
		}
		fx.mustRunLine("alter --topic orders --set retention.ms=30d --dry-run")
		fx.mustRunLine("alter -y --broker-defaults --set log.retention.ms=30d")
	}, kfake.ClusterID("redpanda.1"))
}

func TestDryRunShowsOnlyTheQuotaOfTheNamedEntity(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const key = "consumer_byte_rate"
		const change = " --set " + key + "=9000 --force refused-by-all" // the pairs hide most of these quotas
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		users, clientIDs := []string{"--user alice", "--user-defaults"}, []string{"--client-id orders", "--client-defaults"}
		quota := 1000
		for _, user := range users {
			for _, clientID := range clientIDs {
				quota++
				pair := user + " " + clientID
				fx.mustRunLine(fmt.Sprintf("alter -y %s --set %s=%d", pair, key, quota))
				assert.Equal(fx, fmt.Sprint(quota), fx.dryRunChange(pair+change, key)["now"], pair)
			}
		}
		for _, entity := range slices.Concat(users, clientIDs) {
			assert.Nil(fx, fx.dryRunChange(entity+change, key)["now"], entity)
			fx.mustRunLine("alter -y " + entity + " --set " + key + "=5000 --force refused-by-all")
			planned := fx.dryRunChange(entity+change, key)
			assert.Equal(fx, "5000", planned["now"], entity)
			assert.NotContains(fx, planned, "inherited", entity)
			fx.mustRunLine("alter -y " + entity + " --delete " + key)
			assert.Regexp(fx, key+" +- +9000\n", fx.mustRun(splitArgs("alter --dry-run "+entity+change)...), entity)
		}
		for _, entity := range []string{"--user alice", "--client-id orders"} {
			assert.Nil(fx, fx.dryRunChange(entity+change+" --set heartbeat.interval.ms=2000", key)["now"], "with an override")
			assert.Equal(fx, 2, strings.Count(fx.mustRun(splitArgs("describe "+entity)...), key), "describe lists the pairs")
		}
	})
}

// kfake does not tell a broker's configs from the default entity's, so this test supplies the sources. Package e2e
// checks them on Kafka.
func TestDryRunMarksAValueAsInheritedByItsSource(t *testing.T) {
	const (
		builtIn        = kmsg.ConfigSourceDefaultConfig
		static         = kmsg.ConfigSourceStaticBrokerConfig
		brokerDefaults = kmsg.ConfigSourceDynamicDefaultBrokerConfig
		broker         = kmsg.ConfigSourceDynamicBrokerConfig
	)
	for _, tt := range []struct {
		entity, key string
		inherited   []kmsg.ConfigSource
	}{
		{"--topic orders", "segment.bytes", []kmsg.ConfigSource{builtIn, static, brokerDefaults, broker}},
		{"--group billing", "consumer.session.timeout.ms", []kmsg.ConfigSource{builtIn, static, brokerDefaults, broker}},
		{"--client-metrics all", "interval.ms", []kmsg.ConfigSource{builtIn, static, brokerDefaults, broker}},
		{"--broker 0", "log.segment.bytes", []kmsg.ConfigSource{builtIn, static, brokerDefaults}},
		{"--broker-defaults", "log.segment.bytes", []kmsg.ConfigSource{builtIn}},
	} {
		for source := kmsg.ConfigSource(-1); source <= kmsg.ConfigSourceGroupConfig+1; source++ { // includes unknown sources
			withCluster(t, func(fx *fixture) {
				intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response {
					resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
					for _, r := range req.Resources {
						resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
							ResourceType: r.ResourceType, ResourceName: r.ResourceName,
							Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: tt.key, Value: new("45000"), Source: source}},
						})
					}
					return resp
				})
				var want any
				if slices.Contains(tt.inherited, source) {
					want = true
				}
				planned := fx.dryRunChange(tt.entity+" --delete "+tt.key, tt.key)
				assert.Equal(fx, want, planned["inherited"], "%s, source %d", tt.entity, source)
				assert.Equal(fx, "45000", planned["now"])
			})
		}
	}
}

func TestDryRunSaysHowToInheritAKeyAgain(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const change = "alter --topic orders --set retention.ms=30d --set cleanup.policy=compact --force deletes-records --delete retention.bytes --dry-run"
		fx.mustRunLine("alter -y --topic orders --set cleanup.policy=delete") // equals the default
		fx.runGolden("dry-run-inherited", splitArgs(change)...)

		assert.NotContains(fx, fx.mustRun(splitArgs("alter --topic orders --set retention.ms=30d --alter")...), "inherit")
		assert.NotContains(fx, fx.mustRun(splitArgs(change)...), "retention.ms is inherited")
		fx.mustRunLine("alter -y --topic orders --delete retention.ms --force deletes-records")
		fx.runGolden("dry-run-inherited", splitArgs(change)...)
	})
}

func TestDryRunShowsLongAndEmptyValues(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter = "alter -y --client-metrics all --set metrics="
		long := strings.Repeat("org.apache.kafka.producer.,", 10) + "org.apache.kafka.consumer."
		assert.Contains(fx, fx.mustRun(splitArgs(alter+long+" --dry-run")...), "  "+long+"\n")
		fx.mustRunLine(alter + long)
		assert.Contains(fx, fx.mustRun(splitArgs(alter+" --dry-run")...), "  "+long+`  ""`+"\n", "an empty value is no delete")
		assert.Contains(fx, fx.mustRun(splitArgs(alter+strings.Repeat(long+",", 20)+long+" --dry-run")...), "...\n")
	})
}

func TestAQuotaDeleteThatRemovesNothingSaysSoAndFailsIfItMissed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("alice", func(r *pushconfig.Report) { r.User = "alice" }))
		for _, entity := range []string{"--user alice", "--user bob --client-id api", "--user-defaults"} {
			fx.mustRunLine("alter -y --set producer_byte_rate=1000 " + entity)
		}
		for args, wantErr := range map[string]string{
			"--user alice --client-id orders":           "get that quota from user alice;",
			"--user alice --client-id orders --dry-run": "get that quota from user alice;",
			"--user bob":                   "from user bob, client-id api;",
			"--client-id api":              "from user bob, client-id api;",
			"--user bob --client-id batch": "",
			"--user carol":                 "", // this can be a repeated removal
		} {
			r := fx.runLine("alter -y --delete producer_byte_rate " + args)
			assert.Equal(t, wantErr != "", r.code == exitFailed, "%s: %s", args, r.err)
			assert.Equal(t, wantErr == "", r.code == exitOK, "%s: %s", args, r.err)
			assert.Contains(t, r.err, wantErr, args)
			assert.Contains(t, r.out, "so deleting it changes nothing", args)
			assert.NotContains(t, r.out, "Completed", args)
		}
		fx.mustRunLine("alter -y --user bob --delete consumer_byte_rate") // each quota has its own precedence

		fx.mustRunLine("alter --user alice --client-id orders --set heartbeat.interval.ms=2000 --set consumer_byte_rate=5 -y")
		for _, other := range []string{"consumer_byte_rate", "heartbeat.interval.ms"} {
			r := fx.runLine("alter --user alice --client-id orders -y --delete producer_byte_rate --delete " + other)
			assert.Equal(t, exitFailed, r.code)
			assert.Contains(t, r.out, "so deleting it changes nothing")
			assert.NotRegexp(t, other+" ", fx.mustRunLine("describe --user alice --client-id orders"), "the rest may be a rollback")
		}
	})
}

func TestARepeatedBrokerSideDeleteSucceedsWithANote(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for entity, key := range map[string]string{
			"--user alice": "producer_byte_rate", "--topic orders": "max.message.bytes", "--broker 0": "message.max.bytes",
			"--group g": "consumer.session.timeout.ms", "--client-metrics m": "interval.ms",
		} {
			fx.mustRunLine("alter -y " + entity + " --force group-type --set " + key + "=50000")
			remove := "alter -y " + entity + " --delete " + key
			assert.Regexp(t, "\nCompleted.*\nTo revert", fx.mustRunLine(remove))
			assert.Regexp(t, "\n"+key+".*changes nothing.\nBrokers apply.*\n$", fx.mustRunLine(remove))
			assert.Regexp(t, "changes nothing.\nCompleted.*\n$", fx.mustRunLine(remove+" --alter"))
			assert.Regexp(t, `"text": ".*changes nothing`, fx.mustRunLine(remove+" -o json"))
		}
	})
}

func TestAQuotaIsDeletedEvenIfQuotasCannotBeRead(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter -y --user alice --set producer_byte_rate=1000")
		fx.kfake.ControlKey(kmsg.DescribeClientQuotas.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			return &kmsg.DescribeClientQuotasResponse{Version: r.GetVersion(), ErrorCode: kerr.UnknownServerError.Code}, nil, true
		})
		r := fx.runLine("alter -y --user alice --delete producer_byte_rate")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "could not check")
		assert.NotContains(t, fx.mustRunLine("describe --user alice"), "producer_byte_rate")
	})
}

func TestUnknownKeyStopsADeleteForAGroupOrSubscription(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, args := range []string{"--group g --delete consumer.session.timeout.mss", "--client-metrics m --delete interval.mss"} {
			r := fx.runLine("alter -y " + args)
			assert.Equal(t, exitFailed, r.code, args)
			assert.Contains(t, r.err, "--force unknown-key", args)
		}
		intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response { // as Kafka 3.7 does
			return &kmsg.DescribeConfigsResponse{Version: req.Version, Resources: []kmsg.DescribeConfigsResponseResource{{
				ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "m",
				Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "metrics", Value: new("*"), Source: kmsg.ConfigSourceClientMetricsConfig}},
			}}}
		})
		fx.mustRunLine("alter -y --client-metrics m --delete interval.ms")
	})
}

func TestGroupTypeStopsAConfigForAnotherTypeOfGroup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for group, opts := range map[string][]kgo.Opt{"old": nil, "new": {kgo.ServerSideBalancer()}} {
			cl, err := kgo.NewClient(append(append(opts, fx.clientOpts...), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"))...)
			require.NoError(t, err)
			defer cl.Close()
			ctx, cancel := context.WithTimeout(fx.Context(), 10*time.Second)
			cl.PollFetches(ctx)
			cancel()
		}
		const session = " --set consumer.session.timeout.ms=50000"
		for args, want := range map[string]string{
			"new" + session:                                 "^$",
			"old" + session:                                 "Blocked.*old is a classic group.*override session.timeout.ms with",
			"old" + session + " --dry-run":                  "Blocked.*old is a classic group",
			"old" + session + " --force group-type":         "^$",
			"typo" + session:                                "has no effect yet: group typo does not exist",
			"old --set consumer.heartbeat.interval.ms=6000": "Blocked.*override heartbeat.interval.ms with",
			"new --set share.auto.offset.reset=earliest":    "Blocked.*only to share groups. Add --force group-type",
			"old --delete consumer.session.timeout.ms":      "^$",
		} {
			r := fx.runLine("alter -y --group " + args)
			assert.Equal(t, strings.HasPrefix(want, "Blocked"), r.code == exitFailed, r.err)
			if r.code == exitFailed {
				assert.Regexp(t, want, r.out, args)
			} else {
				assert.Regexp(t, want, r.err, args)
			}
		}
		assert.NotContains(t, fx.mustRunLine("describe --entity-type groups"), "heartbeat")
		answerGroupDescribe(fx, kmsg.ConsumerGroupDescribe, kerr.GroupAuthorizationFailed.Code)
		r := fx.runLine("alter -y --group new" + session)
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "could not check")
	})
}

const (
	eligibleLeaders = "eligible.leader.replicas.version"
	lowerMinInSync  = " --set min.insync.replicas=1"
	lowerOrders     = "alter -y --topic orders" + lowerMinInSync
)

// leaderState makes the brokers of a fixture report a finalized feature, and partitions without a leader.
type leaderState struct {
	*fixture

	mu       sync.Mutex
	edit     func(*kmsg.MetadataResponse) // changes each response that lists a topic
	requests []kmsg.Key
	changes  int // of min.insync.replicas, without dry runs
}

func withFeature(fx *fixture, feature string, level int16) *leaderState {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(fx.Context(), cl)
	require.NoError(fx, err)
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(fx.Context(), cl)
	require.NoError(fx, err)

	l := &leaderState{fixture: fx}
	fx.kfake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fx.kfake.KeepControl()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.requests = append(l.requests, kmsg.Key(r.Key()))
		switch req := r.(type) {
		case *kmsg.ApiVersionsRequest:
			resp := *versions
			resp.Version, resp.FinalizedFeaturesEpoch = req.Version, 1
			resp.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: feature, MinVersionLevel: level, MaxVersionLevel: level}}
			return &resp, nil, true
		case *kmsg.MetadataRequest:
			assert.False(fx, req.AllowAutoTopicCreation)
			resp := requestedMetadata(*metadata, req)
			if l.edit != nil && len(resp.Topics) > 0 {
				l.edit(resp)
				return resp, nil, true
			}
		case *kmsg.IncrementalAlterConfigsRequest:
			for _, config := range req.Resources[0].Configs {
				if config.Name == "min.insync.replicas" && !req.ValidateOnly {
					l.changes++
				}
			}
		}
		return nil, nil, false
	})
	return l
}

// requestedMetadata returns a copy of all that has only the requested topics.
func requestedMetadata(all kmsg.MetadataResponse, req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	all.Version = req.Version
	all.Topics = slices.DeleteFunc(slices.Clone(all.Topics), func(t kmsg.MetadataResponseTopic) bool {
		return req.Topics != nil && !slices.ContainsFunc(req.Topics, func(r kmsg.MetadataRequestTopic) bool {
			return r.TopicID == t.TopicID || r.Topic != nil && *r.Topic == *t.Topic
		})
	})
	return &all
}

func (l *leaderState) editMetadata(edit func(*kmsg.MetadataResponse)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.edit = edit
}

// takeOffline leaves the last partition of these topics without a leader, and gives all other partitions their leader.
func (l *leaderState) takeOffline(topics ...string) {
	l.editMetadata(func(resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; slices.Contains(topics, *t.Topic) {
				t.Partitions = slices.Clone(t.Partitions)
				p := &t.Partitions[len(t.Partitions)-1]
				p.Leader, p.ISR, p.ErrorCode = -1, nil, kerr.LeaderNotAvailable.Code
			}
		}
	})
}

func topicError(err *kerr.Error) func(*kmsg.MetadataResponse) {
	return func(resp *kmsg.MetadataResponse) { resp.Topics[0].ErrorCode, resp.Topics[0].Partitions = err.Code, nil }
}

// listNoBrokers turns a response into the answer of a starting broker.
func listNoBrokers(resp *kmsg.MetadataResponse) {
	resp.Brokers = nil
	topicError(kerr.UnknownTopicOrPartition)(resp)
}

func askToRebootstrap(resp *kmsg.MetadataResponse) { resp.ErrorCode = kerr.RebootstrapRequired.Code }

// observedRun is the result of a command, its requests, and how often it has changed min.insync.replicas.
type observedRun struct {
	runResult
	requests []kmsg.Key
	changes  int
}

func (l *leaderState) observe(line string) observedRun {
	l.mu.Lock()
	l.requests, l.changes = nil, 0
	l.mu.Unlock()
	r := l.runLine(line)
	l.mu.Lock()
	defer l.mu.Unlock()
	return observedRun{r, l.requests, l.changes}
}

func (l *leaderState) assertChanges(line string) {
	l.Helper()
	r := l.observe(line)
	assert.Equal(l, exitOK, r.code, line)
	assert.Empty(l, r.err, line)
	assert.Equal(l, 1, r.changes, line)
}

func TestAlterRefusesMinInSyncReplicasUntilEveryPartitionHasALeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		for line, subject := range map[string]string{
			lowerOrders:                             "topic orders has",
			lowerOrders + " --force unknown-target": "topic orders has",
			"alter -y --topic orders --set cleanup.policy=delete --delete min.insync.replicas":     "topic orders has",
			"--alter --entity-type topics --entity-name orders --add-config min.insync.replicas=2": "topic orders has",
			"alter -y --broker-defaults" + lowerMinInSync:                                          "2 topics have",
		} {
			l.takeOffline("orders", "page-views")
			for _, flags := range []string{"", " --dry-run", " --output json"} {
				r := l.observe(line + flags)
				assert.Equal(fx, exitFailed, r.code, line+flags)
				assert.Regexp(fx, subject+" .*lose its records.*Bring the brokers back.*--force offline-partition only if", r.out+r.err)
				assert.Contains(fx, r.err, "nothing was changed")
				assert.NotContains(fx, r.requests, kmsg.IncrementalAlterConfigs)
			}
			l.assertChanges(line + " --force offline-partition")
			l.takeOffline()
			l.assertChanges(line)
		}

		l.takeOffline("page-views")
		l.assertChanges(lowerOrders)
		assert.Contains(fx, fx.runLine("alter --broker-defaults"+lowerMinInSync).out, "topic page-views has")
	})
}

// Lowering the key is the cure for such a partition.
func TestAlterChangesMinInSyncReplicasOfAPartitionThatOnlyLacksReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		l.editMetadata(func(resp *kmsg.MetadataResponse) {
			resp.Topics[0].Partitions = []kmsg.MetadataResponseTopicPartition{
				{Leader: 0, Replicas: []int32{0, 1, 2}, ISR: []int32{0}, OfflineReplicas: []int32{1, 2}},
			}
		})
		l.assertChanges(lowerOrders)
		l.assertChanges("alter -y --broker-defaults" + lowerMinInSync)
	})
}

func TestTheCheckForLeadersUsesTheAnswerAfterABrokerHasRecovered(t *testing.T) {
	for name, fault := range map[string]func(*kmsg.MetadataResponse){"starting": listNoBrokers, "rebootstrap": askToRebootstrap} {
		for _, line := range []string{lowerOrders, "alter -y --broker-defaults" + lowerMinInSync} {
			withCluster(t, func(fx *fixture) {
				l := withFeature(fx, eligibleLeaders, 1)
				recoverWith := func(offline ...string) {
					l.editMetadata(fault)
					time.AfterFunc(5*time.Second, func() { l.takeOffline(offline...) })
				}
				recoverWith("orders")
				r := l.observe(line)
				assert.Equal(fx, exitFailed, r.code, name)
				assert.Contains(fx, r.out, "topic orders has a partition without a leader", name)
				assert.Zero(fx, r.changes, name)

				recoverWith()
				r = l.observe(line)
				assert.Equal(fx, exitOK, r.code, "%s: %s", name, r.err)
				assert.Equal(fx, 1, r.changes, name)
			})
		}
	}
}

func TestAChangeOfMinInSyncReplicasSucceedsWhicheverRequestAStartingBrokerAnswers(t *testing.T) {
	const lowerReports = "alter -y --topic _kcfg_clients" + lowerMinInSync
	for _, line := range []string{"setup", lowerReports, lowerReports + " --dry-run", "alter -y --broker-defaults" + lowerMinInSync} {
		run := func(starting int32) (r observedRun, requests int32) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup")
				fx.mustRunLine("alter -y --topic _kcfg_clients --set min.insync.replicas=2")
				l := withFeature(fx, eligibleLeaders, 1)
				count := answerAsStarting(fx.kfake, starting, starting)
				r = l.observe(line)
				requests = count.Load()
			})
			return r, requests
		}
		want, requests := run(0)
		require.Greater(t, requests, int32(1))
		for n := range requests {
			got, _ := run(n + 1)
			assert.Equal(t, exitOK, got.code, "%s, request %d: %s", line, n+1, got.err)
			assert.Equal(t, want.out, got.out, "%s, request %d", line, n+1)
			assert.Equal(t, want.changes, got.changes, "%s, request %d", line, n+1)
		}
	}
}

func TestAlterChecksForLeadersOnlyWithEligibleLeaderReplicas(t *testing.T) {
	for feature, level := range map[string]int16{eligibleLeaders: 0, "transaction.version": 2} {
		withCluster(t, func(fx *fixture) {
			l := withFeature(fx, feature, level)
			l.takeOffline("orders")
			l.assertChanges(lowerOrders)
			l.assertChanges("alter -y --broker-defaults" + lowerMinInSync)
		})
	}
}

func TestAlterSendsNoCheckForLeadersUnlessTheGuardApplies(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		connecting := []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata}
		planning := []kmsg.Key{kmsg.DescribeConfigs}
		changing := []kmsg.Key{kmsg.Metadata, kmsg.IncrementalAlterConfigs, kmsg.DescribeConfigs} // the first checks the cluster ID
		assert.Equal(fx, slices.Concat(connecting, planning, connecting, changing), l.observe(lowerOrders).requests)
		const other = "alter -y --topic orders --set max.message.bytes=5"
		assert.Equal(fx, slices.Concat(connecting, planning, changing), l.observe(other).requests)
		assert.Equal(fx, slices.Concat(connecting, changing), l.observe(other+" --alter").requests)
		l.takeOffline("orders")
		l.assertChanges("alter -y --broker 0" + lowerMinInSync)
	})
}

func TestAlterPassesATopicThatIsUnknownButNotOneThatIsHidden(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		for _, unknown := range []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.InvalidTopicException} {
			l.editMetadata(topicError(unknown))
			l.assertChanges(lowerOrders)
		}
		l.editMetadata(topicError(kerr.TopicAuthorizationFailed))
		r := l.observe(lowerOrders)
		assert.Equal(fx, exitFailed, r.code)
		assert.Zero(fx, r.changes)
		assert.Regexp(fx, "could not check .* lack Describe", r.out)
		l.assertChanges(lowerOrders + " --force offline-partition")
	})
}

func TestAlterChangesNothingIfItCannotCheckForLeaders(t *testing.T) {
	for name, tt := range map[string]struct {
		edit    func(*kmsg.MetadataResponse)
		ignored kmsg.Key // the broker does not answer the check's request
		code    int
	}{
		"topic error":     {edit: topicError(kerr.UnknownServerError), code: exitFailed},
		"response error":  {edit: func(resp *kmsg.MetadataResponse) { resp.ErrorCode = kerr.UnknownServerError.Code }, code: exitFailed},
		"rebootstrap":     {edit: askToRebootstrap, code: exitTimedOut},
		"omitted topic":   {edit: func(resp *kmsg.MetadataResponse) { resp.Topics = nil }, code: exitFailed},
		"starting broker": {edit: listNoBrokers, code: exitTimedOut},
		"no versions":     {ignored: kmsg.ApiVersions, code: exitTimedOut},
		"no metadata":     {ignored: kmsg.Metadata, code: exitTimedOut},
	} {
		withCluster(t, func(fx *fixture) {
			l := withFeature(fx, eligibleLeaders, 1)
			l.editMetadata(tt.edit)
			if tt.edit == nil {
				seen := 0
				fx.kfake.ControlKey(tt.ignored.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
					fx.kfake.KeepControl()
					seen++
					return nil, nil, seen > 1 // the command connects with the first
				})
			}
			r := l.observe(lowerOrders + " --timeout 3s")
			assert.Equal(fx, tt.code, r.code, name)
			assert.Contains(fx, r.err, "nothing was changed: could not check", name)
			assert.NotContains(fx, r.err, "--force", name)
			assert.Zero(fx, r.changes, name)
		})
	}
}

func TestAlterDoesNotTakeAnApiVersionsErrorForAMissingFeature(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		seen := 0
		intercept(fx, kmsg.ApiVersions, func(req *kmsg.ApiVersionsRequest) kmsg.Response {
			if seen++; seen == 1 { // the command connects with the first
				return nil
			}
			return &kmsg.ApiVersionsResponse{Version: req.Version, ErrorCode: kerr.InvalidRequest.Code}
		})
		r := fx.runLine(lowerOrders)
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "nothing was changed: could not check")
	})
}

func TestTheCheckForLeadersDoesNotWaitForASilentBroker(t *testing.T) {
	for run := range 8 {
		withSilentCluster(t, run, leaderNode, func(c *silentCluster) {
			l := withFeature(c.fixture, eligibleLeaders, 1)
			for _, silence := range slices.Sorted(maps.Keys(silences)) {
				c.dialers.Store(c.addrs[otherNode], silences[silence])
				for _, flags := range []string{"", " --dry-run"} {
					start := time.Now()
					l.mustRunLine("alter -y --topic _kcfg_clients" + lowerMinInSync + flags)
					assert.Less(c, time.Since(start), 200*time.Millisecond, silence+flags)
				}
			}
		})
	}
}

type describedConfig = kmsg.DescribeConfigsResponseResourceConfig

func topicValue(key, value string) describedConfig {
	return describedConfig{Name: key, Value: &value, Source: kmsg.ConfigSourceDynamicTopicConfig}
}

func TestAlterWaitsUntilABrokerShowsTheChange(t *testing.T) {
	for _, change := range []string{"--set max.message.bytes=5", "--delete max.message.bytes"} {
		for lag, want := range map[time.Duration]int{20 * time.Second: exitOK, time.Hour: exitTimedOut} {
			withCluster(t, func(fx *fixture) {
				fx.showConfigs(lag, topicValue("max.message.bytes", "4"))
				start := time.Now()
				r := fx.runLine("alter -y --topic orders " + change)
				assert.Equal(fx, want, r.code, r.err)
				assert.GreaterOrEqual(fx, time.Since(start), 20*time.Second)
				if want != exitOK {
					assert.Contains(fx, r.err, "may be stored, but the brokers do not show it for max.message.bytes")
					assert.NotContains(fx, r.out, "Completed")
				}
			})
		}
	}
}

func TestAlterRecognizesAValueInTheBrokersSpelling(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.showConfigs(time.Hour, topicValue("retention.ms", "10"), topicValue("cleanup.policy", "compact,delete"), topicValue("compression.type", "none"))
		fx.mustRun("alter", "-y", "--topic", "orders", "--set", "retention.ms=010", "--set", "cleanup.policy=delete, compact", "--set", "compression.type=uncompressed")
	})
}

func TestAlterExitsWith4IfItCannotReadAChangeBack(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		intercept(fx, kmsg.AlterClientQuotas, func(req *kmsg.AlterClientQuotasRequest) kmsg.Response {
			return &kmsg.AlterClientQuotasResponse{Version: req.Version, Entries: make([]kmsg.AlterClientQuotasResponseEntry, 1)}
		})
		const quota = " --set producer_byte_rate=5"
		for _, line := range []string{"alter -y --topic orders --set max.message.bytes=5", "alter -y --user alice" + quota, alterHeartbeat + quota} {
			r := fx.runLine(line)
			assert.Equal(fx, exitTimedOut, r.code, line)
			assert.Contains(fx, r.err, "may be stored", line)
		}
	})
}

func TestAlterFailsForATopicConfigThatRedpandaIgnores(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.showConfigs(time.Hour, topicValue("retention.ms", "5"))
		r := fx.runLine("alter -y --topic orders --set retention.ms=5 --set min.insync.replicas=1")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "the change of min.insync.replicas has no effect")
	}, kfake.ClusterID("redpanda.1"))
}

func TestUnknownKeyStopsOnlyAKeyThatKafkaDoesNotList(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter --broker 0 --set plugin.limit=1 --dry-run") // kfake lists a selection of its keys
		fx.showConfigs(time.Hour, describedConfig{Name: "background.threads"}, describedConfig{Name: "plugin.size"})
		for change, want := range map[string]int{
			"--broker-defaults --set background.threads=5":               exitOK,
			"--broker 0 --set plugin.size=1":                             exitOK,
			"--broker 0 --set listener.name.tls.ssl.keystore.location=a": exitOK,
			"--broker 0 --set leader.replication.throttled.rate=1":       exitOK,
			"--broker-defaults --set plugin.limit=1 --force unknown-key": exitOK,
			"--broker-defaults --set backgrund.threads=5":                exitFailed,
			"--broker 0 --delete backgrund.threads":                      exitFailed,
			"--topic orders --delete retention.mss":                      exitFailed,
		} {
			r := fx.runLine("alter --dry-run " + change)
			assert.Equal(fx, want, r.code, "%s: %s", change, r.err)
			if want != exitOK {
				assert.Regexp(fx, "--force unknown-key: .* does not list the key", r.out)
				assert.NotContains(fx, r.out, "no effect")
			}
		}
	})
}

func TestBrokerConfigPlansRedactSensitiveValuesInEveryFormat(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, entity := range []string{"--broker 0", "--entity-type brokers --entity-default"} {
			assert.NotContains(t, fx.mustRun(splitArgs("alter "+entity+" --set plugin.license=made-up --dry-run")...), "made-up", "the broker does not list this key")
			for _, set := range []string{"listener.name.x.ssl.key.password=made-up", "compression.type=https://a:made-up@host"} {
				for _, how := range []string{"--dry-run", "--dry-run -o json", "-y", "-y -o yaml", "-y -o json"} {
					r := fx.runLine("alter " + entity + " --set message.max.bytes=123456 --set " + set + " " + how)
					assert.NotContains(t, r.out+r.err, "made-up", "%s %s %s", entity, set, how)
					assert.Contains(t, r.out, "[redacted]", r.err)
					assert.Contains(t, r.out, "123456")
				}
			}
		}
	})
}
