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

func TestRuleEvaluatorAgreesWithTheWholeSet(t *testing.T) {
	set, err := Parse("", `
rules:
  - {name: durable-writes, require: 'acks == "all"', why: Policy.}
  - {name: retries, require: 'retries >= 10', why: Policy.}
  - {name: custom, when: 'config("tier") == "gold" and owner == "payments"', require: 'acks == "all"', why: Policy.}
  - {name: states, require: 'not ("refused" in overrides)', why: Policy.}
  - {name: grouped, when: inGroup, require: told(linger.ms), why: Policy.}
  - {name: sessions, require: 'session.timeout.ms >= 30000', why: Policy.}
owners: [{name: payments, clients: [billing]}]
exceptions: [{rule: durable-writes, clients: [metrics], reason: cheap, until: 2031-01-01}]
`)
	require.NoError(t, err)
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	var reports []pushconfig.Report
	for _, list := range []string{
		"acks=all tier=gold group.id=billing session.timeout.ms=10000",
		"acks=1 client.id=metrics group.id=other linger.ms=0",
		"acks=all client.id=connect-statuses enable.idempotence=false max.in.flight.requests.per.connection=1 retries=0",
	} {
		var entries []sensitive.Entry
		for pair := range strings.FieldsSeq(list) {
			key, value, _ := strings.Cut(pair, "=")
			entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: sensitive.String})
		}
		configs, _ := sensitive.Filter(entries...)
		for _, software := range []string{"kgo/v1.22.4", "apache-kafka-java/4.1.0"} {
			for _, overrides := range [][]pushconfig.Override{nil, {{Key: "acks", InForce: "0"}}, {{Key: "fetch.min.bytes", State: pushconfig.Refused}}} {
				reports = append(reports, pushconfig.Report{Kind: pushconfig.Producer, Software: software, Configs: configs, Overrides: overrides})
			}
		}
	}
	for _, r := range slices.Clone(reports) {
		for _, names := range [][3]string{{"metrics", "", ""}, {"", "metrics", ""}, {"", "", "metrics"}, {"billing", "orders", "orders"}} {
			r.User, r.ClientID, r.Group = names[0], names[1], names[2]
			reports = append(reports, r)
		}
	}
	var violated []string
	for i := range set.Rules {
		e := set.RuleEvaluator(&set.Rules[i], now)
		for j := range reports {
			r := &reports[j]
			want := set.Evaluate(FromReport(r, false), now).Verdicts[i] == Violated
			assert.Equal(t, want, e.Violates(r, r.Overrides, false), "%s, report %d", set.Rules[i].Name, j)
			if want {
				violated = append(violated, set.Rules[i].Name)
			}
		}
	}
	assert.Subset(t, violated, []string{"custom", "states", "grouped", "sessions", "durable-writes", "retries"})
}
