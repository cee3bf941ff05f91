package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// currentValue is the part of a planned change that says how to revert the change.
type currentValue struct {
	Now       string // empty if nothing is set
	Inherited bool
}

// awaitCurrentValue repeats a dry run until it shows want, because brokers learn of a change a moment later.
func (s *scenario) awaitCurrentValue(entity, key string, want currentValue) {
	s.Helper()
	s.await(fmt.Sprintf("%s of %s is %+v", key, entity, want), func() bool {
		var plan struct{ Changes []currentValue }
		out, err := s.command(kafkatest.Admin, "alter "+entity+" --delete "+key+" --dry-run --output json").Output()
		return err == nil && json.Unmarshal(out, &plan) == nil && len(plan.Changes) == 1 && plan.Changes[0] == want
	})
}

func TestADryRunTellsInheritedValuesFromOwnValues(t *testing.T) {
	const topicKey, brokerKey = "file.delete.delay.ms", "log.segment.delete.delay.ms" // the same setting
	s := newScenario(t)
	require.NoError(t, kafka.AwaitTopic(t.Context(), s.name))
	topic := "--topic " + s.name
	s.awaitCurrentValue(topic, topicKey, currentValue{"60000", true})
	s.awaitCurrentValue("--broker 1", brokerKey, currentValue{"60000", true})
	s.awaitCurrentValue("--broker-defaults", brokerKey, currentValue{"60000", true})

	s.mustRun(kafkatest.Admin, "alter -y --broker-defaults --set "+brokerKey+"=61000")
	s.awaitCurrentValue("--broker-defaults", brokerKey, currentValue{"61000", false})
	for entity, key := range map[string]string{topic: topicKey, "--broker 1": brokerKey} {
		s.awaitCurrentValue(entity, key, currentValue{"61000", true})
		s.mustRun(kafkatest.Admin, "alter -y "+entity+" --set "+key+"=61000")
		s.awaitCurrentValue(entity, key, currentValue{"61000", false})
		s.mustRun(kafkatest.Admin, "alter -y "+entity+" --delete "+key)
		s.awaitCurrentValue(entity, key, currentValue{"61000", true})
	}
	s.mustRun(kafkatest.Admin, "alter -y --broker-defaults --delete "+brokerKey)
	s.awaitCurrentValue(topic, topicKey, currentValue{"60000", true})
	assert.Contains(t, s.mustRun(kafkatest.Admin, "alter --broker 1 --set "+brokerKey+"=62000 --dry-run"), "use --delete "+brokerKey+".")

	if kafka.Version() < "4" {
		return // Kafka 3 has no group configs, and does not list the defaults of a subscription
	}
	for _, tt := range []struct{ entity, key, value string }{
		{"--group " + s.name, "consumer.session.timeout.ms", "45000"},
		{"--client-metrics " + s.name, "interval.ms", "300000"},
	} {
		s.awaitCurrentValue(tt.entity, tt.key, currentValue{tt.value, true})
		s.mustRun(kafkatest.Admin, "alter -y "+tt.entity+" --set "+tt.key+"="+tt.value)
		s.awaitCurrentValue(tt.entity, tt.key, currentValue{tt.value, false})
		s.mustRun(kafkatest.Admin, "alter -y "+tt.entity+" --delete "+tt.key)
	}
}

// The broker's retention is in hours, which a topic's synonyms omit.
func TestADeleteShowsWhatATopicInheritsAndIsGuarded(t *testing.T) {
	s := newScenario(t)
	require.NoError(t, kafka.AwaitTopic(t.Context(), s.name))
	alter := "alter -y --topic " + s.name
	s.mustRun(kafkatest.Admin, alter+" --set retention.ms=-1")
	s.await("the guard blocks the delete", func() bool {
		out, code := s.run(kafkatest.Admin, alter+" --delete retention.ms --dry-run")
		return code == 2 && strings.Contains(out, "604800000 (1w) [inherited]") && strings.Contains(out, "deletes-records: retention.ms")
	})
}

// Brokers respell values, withhold some, and list a key without a type only while it is set.
func TestChangesOfConfigsAreReadBack(t *testing.T) {
	s := newScenario(t)
	require.NoError(t, kafka.AwaitTopic(t.Context(), s.name))
	changes := map[string][]string{
		"--topic " + s.name + " --force deletes-records": {
			"min.cleanable.dirty.ratio=.50", "retention.ms=+09223372036854775807", "preallocate=TRUE", "cleanup.policy=delete,compact",
			"compression.type=uncompressed", "leader.replication.throttled.replicas=",
		},
		"--broker-defaults --force unknown-key": {"log.cleaner.min.cleanable.ratio=4e-1", "plugin.limit=1"},
		"--broker 01 --force unknown-key":       {"log.cleaner.backoff.ms=015000", "leader.replication.throttled.rate=1000000000", "plugin.size=1"},
		"--broker 1":                            {"listener.name.sasl_plaintext.max.connections=10000", "follower.replication.throttled.rate=1000000000"},
		"--broker-logger 1":                     {"kafka.server.KafkaApis=WARN"},
		"--user carol --client-defaults":        {"producer_byte_rate=1e6", "request_percentage=12.50"},
		"--ip 192.0.2.1":                        {"connection_creation_rate=100"},
	}
	if kafka.Version() >= "4" {
		changes["--group "+s.name] = []string{"consumer.session.timeout.ms=050000"}
		changes["--client-metrics "+s.name] = []string{"interval.ms=060000", "metrics=a.,b.", "match=client_id=none"}
	}
	for entity, settings := range changes {
		var keys []string
		for _, setting := range settings {
			key, _, _ := strings.Cut(setting, "=")
			keys = append(keys, key)
		}
		for _, change := range []string{" --set " + strings.Join(settings, " --set "), " --delete " + strings.Join(keys, " --delete ")} {
			s.mustRun(kafkatest.Admin, "alter -y "+entity+change)
			s.mustRun(kafkatest.Admin, "alter -y "+entity+change) // a repeated job
		}
		if strings.HasPrefix(entity, "--group") || strings.HasPrefix(entity, "--client-metrics") {
			out, _ := s.run(kafkatest.Admin, "alter "+entity+" --delete "+keys[0]+"s")
			assert.Contains(t, out, "--force unknown-key")
		}
	}
	// The guard asks the first broker of its list, which can lag. A key that is set needs no --force, so a typo is easy to remove.
	s.mustRun(kafkatest.Admin, "alter -y --broker-defaults --set plugin.rate=1 --force unknown-key")
	s.await("the key is deleted", func() bool {
		_, code := s.run(kafkatest.Admin, "alter -y --broker-defaults --delete plugin.rate")
		return code == 0
	})
	for _, change := range []string{"--broker-defaults --set retention.ms=1", "--broker 1 --set log.retention.mss=1", "--topic " + s.name + " --delete retention.mss"} {
		out, code := s.run(kafkatest.Admin, "alter "+change)
		assert.Equal(t, 2, code)
		assert.Contains(t, out, "--force unknown-key")
	}
}
