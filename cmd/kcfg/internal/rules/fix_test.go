package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// fileAndReport returns the same client as read from a file and from a live report.
func fileAndReport(software, text string) []*Client {
	properties := make(map[string]string)
	for p := range strings.FieldsSeq(text) {
		if key, value, ok := strings.Cut(p, "="); ok {
			properties[key] = value
		}
	}
	report := &pushconfig.Report{Software: software, Kind: KindOf(properties), ClientID: properties["client.id"]}
	for key, value := range properties {
		configs, _ := sensitive.Filter(sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)})
		report.Configs = append(report.Configs, configs...)
	}
	return []*Client{FromProperties(properties, software, 0), FromReport(report, false)}
}

func TestFixesAreAdaptedToTheClient(t *testing.T) {
	s := builtInSet(t)
	unprefixed := strings.NewReplacer("producer.override.", "", "consumer.override.", "", "admin.override.", "")
	for _, tt := range []struct{ software, properties, rule, want string }{
		{"librdkafka", "transactional.id=a delivery.timeout.ms=5000", "delivery-outlives-a-failover", "delivery.timeout.ms=60000"},
		{"librdkafka", "transactional.id=a delivery.timeout.ms=5000 transaction.timeout.ms=5000", "delivery-outlives-a-failover", "delivery.timeout.ms=120000 and transaction.timeout.ms=120000"},
		{"java", "transactional.id=a delivery.timeout.ms=40000", "delivery-outlives-a-failover", "delivery.timeout.ms=120000"},
		{"java", "request.timeout.ms=1000 delivery.timeout.ms=2000", "patient-requests", "request.timeout.ms=30000 and delivery.timeout.ms=30005"},
		{"java", "linger.ms=0 request.timeout.ms=60000 delivery.timeout.ms=60000", "batches", "linger.ms=5 and delivery.timeout.ms=60005"},
		{"java", "linger.ms=0 request.timeout.ms=2147483647 delivery.timeout.ms=2147483647", "batches", "linger.ms=5"},
		{"java", "linger.ms=2147483647 request.timeout.ms=1000 delivery.timeout.ms=2147483647", "patient-requests", "request.timeout.ms=30000"},
		{"java", "linger.ms=3000000000 delivery.timeout.ms=1000", "delivery-outlives-a-failover", "delivery.timeout.ms=2147483647"},
		{"java", "client.id=connector-producer-a-0 enable.idempotence=false retries=0", "no-duplicates", "producer.override.enable.idempotence=true and producer.override.retries=2147483647"},
		{"java", "client.id=connector-dlq-producer-a-0 acks=1", "durable-writes", "producer.override.acks=all"},
		{"java", "client.id=connector-consumer-a-0 group.id=a session.timeout.ms=10000", "patient-sessions", "consumer.override.session.timeout.ms=45000"},
		{"java", "client.id=connector-adminclient-a-0 retry.backoff.ms=1", "no-retry-storms", "admin.override.retry.backoff.ms=100"},
	} {
		rule := &s.Rules[slices.IndexFunc(s.Rules, func(r Rule) bool { return r.Name == tt.rule })]
		for i, c := range fileAndReport(tt.software, tt.properties) {
			assert.Contains(t, violations(s, fileAndReport(tt.software, tt.properties)[i]), tt.rule)
			assert.Equal(t, tt.want, NewFixer(c).Fix(rule))
			fixed := fileAndReport(tt.software, tt.properties+" "+unprefixed.Replace(NewFixer(c).Fix(rule)))[i]
			assert.NotContains(t, violations(s, fixed), tt.rule)
		}
	}
}

func TestAClientWithItsOwnSoftwareNameGetsTheKgoFix(t *testing.T) {
	s := builtInSet(t)
	rule := &s.Rules[slices.IndexFunc(s.Rules, func(r Rule) bool { return r.Name == "durable-writes" })]
	for software, library := range map[string]string{"depot/3.1.0": "kgo", "kgo/v1.22.4": "kgo", "apache-kafka-java/4.1.2": "java", "librdkafka/2.6.0": "librdkafka"} {
		assert.Equal(t, rule.Fix[library], NewFixer(fileAndReport(software, "acks=1")[1]).Fix(rule), software)
	}
	assert.Equal(t, "depot", fileAndReport("depot/3.1.0", "acks=1")[1].stringValue("software"))
}

func TestRulesSkipWhatUsersCannotChange(t *testing.T) {
	const worker = "acks=-1 enable.idempotence=false max.in.flight.requests.per.connection=1 "
	const both = "retries-outlive-a-failover no-duplicates"
	s := builtInSet(t)
	for _, tt := range []struct{ properties, want string }{
		{worker + "client.id=pipes-statuses retries=0", ""},
		{worker + "client.id=pipes--offsets delivery.timeout.ms=2147483647", ""},
		{worker + "client.id=pipes-configs retries=0", "retries-outlive-a-failover"},
		{worker + "client.id=orders retries=0", both},
		{worker + "client.id=order-statuses retries=0 max.in.flight.requests.per.connection=5", both},
		{"auto.offset.reset=latest", ""},
		{"auto.offset.reset=latest group.id=", ""},
		{"auto.offset.reset=latest group.id=billing", "no-skipped-records"},
	} {
		for _, c := range fileAndReport("java", tt.properties) {
			assert.Equal(t, tt.want, strings.Join(violations(s, c), " "), tt.properties)
		}
	}
}

func TestOnlyInstancesWithTheSameSettingsNeedTheSameFixes(t *testing.T) {
	s := builtInSet(t)
	evaluate := func(change string) *Client {
		return s.Evaluate(fileAndReport("java", "client.id=orders-1 linger.ms=0 request.timeout.ms=30000 "+change)[1], time.Time{})
	}
	for change, want := range map[string]bool{
		"": true, "client.id=orders-2": true,
		"request.timeout.ms=60000": false, "delivery.timeout.ms=60000": false, "client.id=producer-1": false, "client.id=connector-producer-a-0": false,
	} {
		assert.Equal(t, want, NewFixer(evaluate("")).Fits(evaluate(change)), change)
		first, shared := evaluate(""), evaluate(change)
		shared.ShareValues(first)
		assert.Equal(t, want, NewFixer(first).Fits(shared), "%s, with shared values", change)
		assert.Equal(t, want, NewFixer(shared).Fits(first), "%s, with shared values", change)
	}
}

func TestInstancesShareFixesUnlessARuleOrExceptionTellsThemApart(t *testing.T) {
	const exception = "exceptions: [{rule: no-duplicates, reason: test, until: 2099-01-01, clients: [%s]}]"
	const rule = "rules: [{name: r, when: '%s', require: '%s'}]"
	for text, want := range map[string]bool{
		fmt.Sprintf(exception, "app-0"):   false,
		fmt.Sprintf(exception, "app-*"):   true,
		fmt.Sprintf(exception, "billing"): true,

		fmt.Sprintf(rule, `acks == "all" and client.id == "app-1"`, "retries > 0"):        false,
		fmt.Sprintf(rule, `acks == "all" and client.id startsWith "prod"`, "retries > 0"): true,
		fmt.Sprintf(rule, `client.id == "app-" + acks`, "retries > 0"):                    false,
		fmt.Sprintf(rule, `acks == "all"`, `client.id == "app-1"`):                        false,
		fmt.Sprintf(rule, `acks == "all"`, `client.id startsWith "app"`):                  true,
		fmt.Sprintf(rule, `producer and client.id startsWith "app"`, `acks == "all"`):     true,
	} {
		s, err := Parse("rules.yaml", text)
		require.NoError(t, err)
		evaluate := func(id string) *Client {
			return s.Evaluate(fileAndReport("java", "acks=1 enable.idempotence=false client.id="+id)[1], time.Time{})
		}
		first, second := evaluate("app-0"), evaluate("app-1")
		require.Equal(t, first.Verdicts, second.Verdicts, text)
		assert.Equal(t, want, NewFixer(first).Fits(second), text)
		assert.Equal(t, want, NewFixer(second).Fits(first), text)
	}
}
