//go:build synctests

package cli

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

func TestSetupCreatesTopicsAndCorrectsTheirConfigs(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.runGolden("setup", "setup", "--name", "production")
		fx.mustRun("alter", "-y", "--topic", "_kcfg_clients", "set", "retention.ms=604800000")
		fx.runGolden("setup-again", "setup", "--interval", "1m")
		fx.runGolden("setup.yaml", "setup", "-o", "yaml")
	})
}

func TestSetupRejectsAnIntervalThatWouldOverloadBrokers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1s")
		for i := range 60 {
			fx.produceReports(newReport(strconv.Itoa(i), nil))
		}
		r := fx.run("setup", "--interval", "5s")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "60 clients would open 24 connections per second; use at least 7s")
		assert.Contains(t, fx.mustRun("setup"), "every 1s", "nothing was changed")
		r = fx.run("setup", "--interval", "7s")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.err, "the regular syncs of 60 clients will open up to 17 connections per second")
		assert.Contains(t, r.err, "docs/compatibility.md#load-on-the-cluster")
		r = fx.run("setup", "--interval", "5s", "--force", "connection-rate")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.err, "Bypassed the guard connection-rate")
	})
}

func TestSetupWarnsAboutTheLoadOnTheLeaderOfTheOverridesTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for id := range int32(2) {
			_, _, err := fx.kfake.AddNode(id+1, int(id)+1)
			require.NoError(t, err)
		}
		fx.mustRun("setup")
		for i := range 60 {
			fx.produceReports(newReport(strconv.Itoa(i), nil))
		}
		r := fx.run("setup", "--interval", "2s")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.err, "up to 60 connections per second, 40 of them to the broker that leads")
		assert.Contains(t, r.err, "use an --interval of at least 4s")
		assert.NotContains(t, fx.run("setup", "--interval", "4s").err, "at least")
	})
}

func TestReportsOnlySetupAllowsNoOverrides(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		out := fx.mustRun("setup", "--reports-only", "--topics-prefix", "team.")
		assert.Contains(t, out, "team._kcfg_clients")
		assert.NotContains(t, out, "dynamic")
		assert.Equal(t, exitFailed, fx.run("clients").code, "the topics have a prefix")
		fx.mustRun("clients", "--topics-prefix", "team.")
		r := fx.run("alter", "--topics-prefix", "team.", "--user", "alice", "set", "acks=1")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "team._kcfg_dynamic_configs")
	})
}

func TestACLsAreListedAndCreated(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		plan := []string{"acls", "--operator", "User:it's $5", "--topic", "a b", "--group", "g", "--brokers", "--if-no-acl", "deny"}
		fx.runGolden("acls", plan...)
		fx.runGolden("acls-applied", append(plan, "--apply")...)
		fx.runGolden("acls.json", "acls", "--if-no-acl", "deny", "--application", "orders", "-o", "json")
		assert.NotContains(t, fx.mustRun("acls", "--if-no-acl", "deny", "--operator", "User:a\x1b[31m\u202eb"), "\x1b")
	})
}

func TestACLCommandsAreQuotedForTheShell(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh to interpret the quoting")
	}
	out := mustRun(t, "acls", "--if-no-acl", "deny", "--operator", `User:it's "$HOME" \ *`)
	line, _, _ := strings.Cut(out, "\n")
	got, err := exec.CommandContext(t.Context(), "sh", "-c", strings.Replace(line, "kafka-acls.sh", `printf '%s\n'`, 1)).Output()
	require.NoError(t, err)
	assert.Contains(t, string(got), "\nUser:it's \"$HOME\" \\ *\n")
}

// disableTopicConfig makes the broker reject a topic config, or silently ignore it if refuse is false.
func (fx *fixture) disableTopicConfig(key string, refuse bool) {
	intercept(fx, kmsg.CreateTopics, func(r *kmsg.CreateTopicsRequest) kmsg.Response {
		t := &r.Topics[0]
		requestedConfigs := len(t.Configs)
		t.Configs = slices.DeleteFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == key })
		if !refuse || len(t.Configs) == requestedConfigs {
			return nil
		}
		return &kmsg.CreateTopicsResponse{Version: r.Version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: t.Topic, ErrorCode: kerr.PolicyViolation.Code}}}
	})
	intercept(fx, kmsg.IncrementalAlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
		if r.Resources[0].Configs[0].Name != key {
			return nil
		}
		result := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.Resources[0].ResourceType, ResourceName: r.Resources[0].ResourceName}
		if refuse {
			result.ErrorCode = kerr.InvalidConfig.Code
		}
		return &kmsg.IncrementalAlterConfigsResponse{Version: r.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{result}}
	})
}

func TestSetupSkipsUnsupportedTopicConfigsUnlessRequired(t *testing.T) {
	for key, needed := range map[string]bool{
		"cleanup.policy": true, "message.timestamp.type": true, "compression.type": false, "max.message.bytes": false, "retention.ms": false,
		"min.compaction.lag.ms": false, "min.insync.replicas": false, "segment.ms": false, "unclean.leader.election.enable": false,
	} {
		for _, how := range []string{"refuses", "ignores"} {
			for _, topicExists := range []bool{false, true} {
				withCluster(t, func(fx *fixture) {
					for id := range int32(2) { // with three brokers, setup also sets min.insync.replicas
						_, _, err := fx.kfake.AddNode(id+1, int(id)+1)
						require.NoError(t, err)
					}
					if topicExists {
						require.NoError(t, fx.kfake.CreateTopic("_kcfg_clients", 3, nil))
					}
					fx.disableTopicConfig(key, how == "refuses")
					r := fx.run("setup")
					if needed {
						assert.Equal(t, exitFailed, r.code)
						assert.Regexp(t, key+".*"+how+".*--reports-only", r.err)
						assert.Nil(t, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
						assert.Equal(t, exitOK, fx.run("setup", "--reports-only").code)
						return
					}
					assert.Equal(t, exitOK, r.code, r.err)
					assert.Regexp(t, "skipped "+key+"=.*"+how+` it\. As a result, \w`, r.out)
					fx.produceReports(newReport("one", nil))
					assert.Equal(t, exitOK, fx.runLine(alterHeartbeat).code)
				})
			}
		}
	}
}

func TestReportsOnlySetupFailsIfTheOverridesTopicExists(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.assertExit("setup --reports-only", exitFailed, "clients can still be changed")
	})
}

// rejectTopic makes the broker answer with err for a topic. Unlike Kafka, kfake accepts any name.
func (fx *fixture) rejectTopic(name string, err *kerr.Error) {
	fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata, kmsg.CreateTopics}, Topic: name, Err: err, Count: -1})
}

func (fx *fixture) emptyBackupFor(prefix string) (path string) {
	return fx.writeTempFile(fmt.Sprintf("%stopicsPrefix: %q\n", emptyBackup, prefix))
}

func TestCommandsWorkWithAnIllegalPrefixThatTheBrokerAccepts(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		run := func(line string) {
			r := fx.runLine(line + " --topics-prefix team/a.")
			require.Equal(fx, exitOK, r.code, "%s: %s", line, r.err)
			assert.Contains(fx, r.err, `warning: Apache Kafka would reject topic "team/a._kcfg_dynamic_configs"`, line)
		}
		backup := fx.emptyBackupFor("team/a.")
		run("restore --dry-run " + backup)
		assert.Nil(fx, fx.kfake.TopicInfo("team/a._kcfg_dynamic_configs"))
		run("restore -y " + backup)
		run("setup")

		// Once the topics exist, setup needs no permission to create them.
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		run("setup")
		run("history")
	})
}

func TestSetupNamesAnIllegalPrefixRatherThanAMissingPermission(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.rejectTopic("team/a._kcfg_clients", kerr.TopicAuthorizationFailed)
		r := fx.runLine("setup --topics-prefix team/a.")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "the topics prefix makes its name illegal")
	})
}

func TestCommandsNameAPrefixThatMakesAnIllegalTopicName(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, prefix := range []string{"team/a.", "shop.\n", strings.Repeat("x", 229)} {
			fx.rejectTopic(prefix+"_kcfg_dynamic_configs", kerr.InvalidTopicException)
			backup := fx.emptyBackupFor(prefix)
			for line, want := range map[string]int{
				"setup": exitFailed, "clients": exitFailed, "status": exitFailed, "history": exitFailed, "suspend -y": exitFailed,
				alterHeartbeat: exitFailed, "restore -y " + backup: exitFailed, "restore --dry-run " + backup: exitFailed,
				"describe --entity-type users": exitOK, "describe --entity-type users -o json": exitOK, "acls --if-no-acl deny --application User:alice": exitOK,
			} {
				r := fx.run(append(strings.Fields(line), "--topics-prefix", prefix)...)
				assert.Equal(fx, want, r.code, line)
				assert.Contains(fx, r.out+r.err, "the topics prefix makes its name illegal", line)
				assert.NotContains(fx, r.out+r.err, "kcfg setup", line)
			}
			assert.Nil(fx, fx.kfake.TopicInfo(prefix+"_kcfg_clients"))
		}
		fx.mustRun("setup", "--topics-prefix", strings.Repeat("aZ9._-", 38))
	})
}

func TestCommandsNameAnIllegalPrefixEvenIfTheyFallBackToTheRPCs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		b, err := fakebroker.New(fakebroker.Listen(network.Listen), fakebroker.DynamicConfigs())
		require.NoError(t, err)
		defer b.Close()
		fx := &fixture{T: t, clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		for line, want := range map[string]int{"clients": exitFailed, "status": exitFailed, "history": exitFailed, alterHeartbeat: exitOK} {
			r := fx.runLine(line + " --topics-prefix team/a.")
			assert.Equal(t, want, r.code, line)
			assert.Contains(t, r.err, "the topics prefix makes its name illegal", line)
			assert.NotContains(t, r.err, "kcfg setup", line)
		}
	})
}

func TestRestoreNeedsNoForceOnABrokerWithRPCsAndNoTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		b, err := fakebroker.New(fakebroker.Listen(network.Listen), fakebroker.DynamicConfigs())
		require.NoError(t, err)
		defer b.Close()
		fx := &fixture{T: t, clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		r := fx.run("restore", "--yes", "--interval", "5m", fx.writeTempFile(emptyBackup))
		assert.Equal(t, exitOK, r.code, r.err)
	})
}
