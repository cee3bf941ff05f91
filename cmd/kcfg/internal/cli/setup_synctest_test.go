//go:build synctests

package cli

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSetupMakesTheTopicsAndMendsThem(t *testing.T) {
	inWorld(t, func(w *world) {
		w.golden("setup", "setup", "--name", "production", "--application", "User:orders", "--operator", "User:CN=ops,O=It's $5")
		w.ok("alter", "--topic", "_kcfg_clients", "set", "retention.ms=604800000")
		w.golden("setup-again", "setup", "--interval", "1m", "--apply-acls", "--application", "User:orders")
		w.golden("setup.yaml", "setup", "-o", "yaml")
	})
}

func TestAnIntervalThatWouldHurtTheBrokersIsRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup", "--interval", "1s")
		for i := range 60 {
			w.report(aReport(strconv.Itoa(i), nil))
		}
		r := w.run("setup", "--interval", "5s")
		assert.Equal(t, codeFailed, r.code)
		assert.Contains(t, r.err, "60 clients would open 24 connections per second; use at least 7s")
		assert.Contains(t, w.ok("setup"), "every 1s", "nothing was changed")
		r = w.run("setup", "--interval", "7s")
		assert.Equal(t, codeDone, r.code)
		assert.Contains(t, r.err, "up to 17 connections per second")
	})
}

func TestWithReportsOnlyNothingCanBeChanged(t *testing.T) {
	inWorld(t, func(w *world) {
		out := w.ok("setup", "--reports-only", "--topics-prefix", "team.")
		assert.Contains(t, out, "team._kcfg_clients")
		assert.NotContains(t, out, "dynamic")
		assert.Equal(t, codeFailed, w.run("clients").code, "the topics have a prefix")
		w.ok("clients", "--topics-prefix", "team.")
		r := w.run("alter", "--topics-prefix", "team.", "--user", "alice", "set", "acks=1")
		assert.Equal(t, codeFailed, r.code)
		assert.Contains(t, r.err, "team._kcfg_dynamic_configs")
	})
}

func TestRightsAreListedAndGiven(t *testing.T) {
	inWorld(t, func(w *world) {
		plan := []string{"acls", "--operator", "User:it's $5", "--topic", "a b", "--group", "g", "--brokers"}
		w.golden("acls", plan...)
		w.golden("acls-applied", append(plan, "--apply")...)
		w.golden("acls.json", "acls", "--application", "orders", "-o", "json")
		assert.NotContains(t, w.ok("acls", "--operator", "User:a\x1b[31m\u202eb"), "\x1b")
	})
}

func TestACommandIsTheSameToAShell(t *testing.T) {
	out := run(t, "acls", "--operator", `User:it's "$HOME" \ *`)
	line, _, _ := strings.Cut(out, "\n")
	got, err := exec.CommandContext(t.Context(), "sh", "-c", strings.Replace(line, "kafka-acls.sh", `printf '%s\n'`, 1)).Output()
	require.NoError(t, err)
	assert.Contains(t, string(got), "\nUser:it's \"$HOME\" \\ *\n")
}

// without has the broker refuse a setting of topics, or ignore it.
func (w *world) without(key string, refuse bool) {
	answer(w, kmsg.CreateTopics, func(r *kmsg.CreateTopicsRequest) kmsg.Response {
		t := &r.Topics[0]
		asked := len(t.Configs)
		if t.Configs = slices.DeleteFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == key }); !refuse || len(t.Configs) == asked {
			return nil
		}
		return &kmsg.CreateTopicsResponse{Version: r.Version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: t.Topic, ErrorCode: kerr.PolicyViolation.Code}}}
	})
	answer(w, kmsg.IncrementalAlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
		if r.Resources[0].Configs[0].Name != key {
			return nil
		}
		done := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.Resources[0].ResourceType, ResourceName: r.Resources[0].ResourceName}
		if refuse {
			done.ErrorCode = kerr.InvalidConfig.Code
		}
		return &kmsg.IncrementalAlterConfigsResponse{Version: r.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{done}}
	})
}

func TestSetupGoesWithoutEachSettingButTwo(t *testing.T) {
	for key, needed := range map[string]bool{
		"cleanup.policy": true, "message.timestamp.type": true, "compression.type": false, "max.message.bytes": false, "retention.ms": false,
		"min.compaction.lag.ms": false, "min.insync.replicas": false, "segment.ms": false, "unclean.leader.election.enable": false,
	} {
		for _, how := range []string{"refuses", "ignores"} {
			for _, byHand := range []bool{false, true} {
				inWorld(t, func(w *world) {
					for id := range int32(2) {
						_, _, err := w.kfake.AddNode(id+1, int(id)+1)
						require.NoError(t, err)
					}
					if byHand {
						require.NoError(t, w.kfake.CreateTopic("_kcfg_clients", 3, nil))
					}
					w.without(key, how == "refuses")
					r := w.run("setup")
					if needed {
						assert.Equal(t, codeFailed, r.code)
						assert.Regexp(t, key+".*"+how+".*--reports-only", r.err)
						assert.Nil(t, w.kfake.TopicInfo("_kcfg_dynamic_configs"))
						w.ok("setup", "--reports-only")
						return
					}
					assert.Equal(t, codeDone, r.code, r.err)
					assert.Regexp(t, "skipped "+key+"=.*"+how+` it\. As a result, \w`, r.out)
					w.report(aReport("one", nil))
					assert.Equal(t, codeDone, w.line(aChange).code)
				})
			}
		}
	}
}

func TestReportsOnlySaysThatOverridesAreThere(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		assert.Contains(t, w.run("setup", "--reports-only").err, "clients can still be changed")
	})
}
