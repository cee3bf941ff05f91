package rules

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func builtInSet(t testing.TB) *Set {
	t.Helper()
	s, err := Parse("rules.yaml", BuiltIn())
	require.NoError(t, err)
	return s
}

func violations(s *Set, c *Client) []string {
	return s.Evaluate(c, time.Now()).values["violations"].([]string)
}

// violatingClients maps each built-in rule to a client that violates only that rule.
var violatingClients = map[string]struct {
	software   string
	properties string
}{
	"durable-writes":                  {"java", "acks=1"},
	"delivery-outlives-a-failover":    {"java", "delivery.timeout.ms=10000"},
	"retries-outlive-a-failover":      {"java", "retries=3"},
	"no-duplicates":                   {"java", "enable.idempotence=false"},
	"five-in-flight":                  {"java", "enable.idempotence=true max.in.flight.requests.per.connection=6"},
	"heartbeats-in-time":              {"java", "heartbeat.interval.ms=20000 session.timeout.ms=45000"},
	"patient-sessions":                {"java", "session.timeout.ms=10000"},
	"patient-requests":                {"java", "request.timeout.ms=1000"},
	"no-retry-storms":                 {"java", "retry.backoff.ms=1"},
	"clients-have-names":              {"java", "client.id=consumer-orders-1"},
	"kgo-without-known-faults":        {"kgo/v1.22.3", ""},
	"java-without-known-faults":       {"java/3.9.1", "acks=all"},
	"librdkafka-without-known-faults": {"librdkafka/2.5.0", ""},
	"compressed":                      {"java", "compression.type=none"},
	"batches":                         {"java", "linger.ms=0"},
	"no-skipped-records":              {"java", "group.id=orders auto.offset.reset=latest"},
}

func TestAFixEndsTheViolation(t *testing.T) {
	s := builtInSet(t)
	for _, r := range s.Rules {
		example := violatingClients[r.Name]
		properties := make(map[string]string)
		for p := range strings.FieldsSeq(example.properties) {
			key, value, _ := strings.Cut(p, "=")
			properties[key] = value
		}
		c := FromProperties(properties, example.software, 0)
		assert.Equal(t, []string{r.Name}, violations(s, c))
		assert.NotEmpty(t, NewFixer(c).Fix(&r), r.Name)
		assert.NotEmpty(t, r.Why, r.Name)
		assert.NotEmpty(t, r.Source, r.Name)
		for _, library := range []string{"java", "librdkafka"} {
			if key, value, ok := strings.Cut(r.Fix[library], "="); ok {
				properties[key] = value
				assert.Empty(t, violations(s, FromProperties(properties, library, 0)), "%s %s", r.Name, library)
			}
		}
	}
}

func TestOnlyJavaVersionsWithTheBugViolateTheRule(t *testing.T) {
	s := builtInSet(t)
	for version, affected := range map[string]bool{
		"2.7.2": false, "2.8.0": true, "3.9.1": true, "3.9.2": false, "4.0.0": true, "4.0.2": false, "4.1.1": true, "4.1.2": false, "4.2.0": false,
		"5.5.1-ccs": false, "6.1.9-ce": false, "6.2.0-ccs": true, "7.6.1-ccs": true, "7.9.2-ce": true, "8.2.0-ccs": false,
	} {
		got := violations(s, FromProperties(map[string]string{"acks": "all"}, "apache-kafka-java/"+version, 0))
		assert.Equal(t, affected, len(got) == 1, version)
	}
}

func BenchmarkEvaluate(b *testing.B) {
	s := builtInSet(b)
	var reports []*pushconfig.Report
	for _, kind := range []pushconfig.Kind{pushconfig.Producer, pushconfig.Consumer} {
		configs, _ := sensitive.Filter(pushconfig.Defaults(kind)...)
		reports = append(reports, &pushconfig.Report{ClientID: "orders", Kind: kind, Software: "kgo/v1.22.4", Configs: configs})
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		s.Evaluate(FromReport(reports[i%2], false), time.Time{})
	}
}

func TestOnlyAConsumerThatCanProduceViolatesDurableWrites(t *testing.T) {
	s := builtInSet(t)
	for software, want := range map[string]bool{"kgo/v1.22.4": true, "orders/1.0": true, "java": false, "librdkafka": false} {
		c := FromProperties(map[string]string{"acks": "1"}, software, pushconfig.Consumer)
		assert.Equal(t, want, slices.Contains(violations(s, c), "durable-writes"), software)
	}
}
