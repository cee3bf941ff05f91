package rules

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestARuleIsUndecidedOnlyIfItAppliesAndCouldBeDecided(t *testing.T) {
	for _, tt := range []struct{ rule, properties, want string }{
		{`severity: error, require: linger.ms < 100`, "acks=all", "[linger.ms]"},
		{`severity: error, require: linger.ms < 100`, "linger.ms=5", ""},
		{`severity: warning, require: linger.ms < 100`, "acks=all", ""},
		{`severity: error, require: linger.ms < 100`, "group.id=a", ""},
		{`severity: error, require: linger.ms < 100 or acks == "all"`, "acks=all", ""},
		{`severity: error, when: group.id == "a", require: linger.ms < 100`, "acks=all", ""},
		{`severity: error, require: int(client.id) > 1`, "client.id=many", "[]"},
		{`severity: error, require: session.timeout.ms > 1`, "group.id=a", "[session.timeout.ms]"},
		{`severity: error, require: session.timeout.ms > 1`, "group.id=a group.protocol=consumer", ""},
		{`severity: error, require: session.timeout.ms > 1`, "fetch.min.bytes=1", ""},
	} {
		s, err := Parse("f", "rules: [{name: own, "+tt.rule+"}]")
		require.NoError(t, err)
		for _, c := range fileAndReport("java", tt.properties) {
			got := ""
			for _, u := range s.Evaluate(c, time.Time{}).Undecided() {
				if u.Rule.Name == "own" {
					got = fmt.Sprint(u.Missing)
				}
			}
			assert.Equal(t, tt.want, got, "%s: %s", tt.rule, tt.properties)
		}
	}
}

func TestARuleIsUndecidedIfAReportMayHideWhatItsWhenNeeds(t *testing.T) {
	const violated, satisfied = "retries > 5", "retries < 5"
	producer := pushconfig.Report{Kind: pushconfig.Producer, ClientID: "orders"}
	listed := pushconfig.Report{Kind: pushconfig.Producer, ClientID: "orders", Partial: true}
	consumer := pushconfig.Report{Kind: pushconfig.Consumer, ClientID: "orders", Partial: true}
	nameless := pushconfig.Report{Kind: pushconfig.Consumer, Withheld: pushconfig.Withheld{User: "x", Host: "x", ClientID: "x", Group: "x"}}
	for _, tt := range []struct {
		report              pushconfig.Report
		when, require, want string
	}{
		{listed, `linger.ms > 0`, violated, "[linger.ms]"},
		{listed, `linger.ms > 0`, satisfied, ""},
		{listed, `linger.ms > 0`, `batch.size > 0`, "[batch.size linger.ms]"},
		{listed, `linger.ms > 0`, `fetch.min.bytes > 0`, ""},
		{listed, `not (linger.ms > 0 or consumer)`, violated, "[linger.ms]"},
		{listed, `linger.ms > 0 and not inGroup`, violated, "[linger.ms]"},
		{listed, `told(transactional.id)`, violated, "[transactional.id]"},
		{listed, `config("tier") == "gold"`, violated, `[config("tier")]`},
		{listed, `linger.ms > 0 and client.id == "billing"`, violated, ""},
		{listed, `linger.ms > 0 and fetch.min.bytes > 0`, violated, ""},
		{listed, `linger.ms > 0 or fetch.min.bytes > 0`, violated, "[linger.ms]"},
		{producer, `linger.ms > 0`, violated, ""},
		{consumer, `fetch.min.bytes > 0`, violated, "[fetch.min.bytes]"},
		{consumer, `inGroup or group.id == "a" or session.timeout.ms > 0`, violated, ""},
		{nameless, `user == "a" or host == "a" or client.id == "a" or group.id == "a"`, violated, "[client.id group.id host user]"},
		{nameless, `user == "a"`, satisfied, ""},
	} {
		s, err := Parse("f", fmt.Sprintf("rules: [{name: own, severity: error, when: '%s', require: '%s'}]", tt.when, tt.require))
		require.NoError(t, err)
		tt.report.Configs, _ = sensitive.Filter(sensitive.Entry{Key: "retries", Value: "3", Type: sensitive.Int})
		got := ""
		for _, u := range s.Evaluate(FromReport(&tt.report, false), time.Time{}).Undecided() {
			if u.Rule.Name == "own" {
				got = fmt.Sprint(u.Missing)
			}
		}
		assert.Equal(t, tt.want, got, "%s: %s", tt.when, tt.require)
	}
}

func TestAConsumersAllowListNeedsNoKeyForTheBuiltInRules(t *testing.T) {
	r := &pushconfig.Report{Kind: pushconfig.Consumer, Software: "kgo/v1.22.4", Group: "billing", Partial: true}
	assert.Empty(t, builtInSet(t).Evaluate(FromReport(r, false), time.Time{}).Undecided())
}

func TestAReportWithoutAGroupViolatesNoRuleAboutSessions(t *testing.T) {
	s := builtInSet(t)
	const timeouts = "session.timeout.ms=10000 heartbeat.interval.ms=5000 "
	assert.Empty(t, violations(s, fileAndReport("java", timeouts+"group.id=")[1]))
	assert.Len(t, violations(s, fileAndReport("java", timeouts+"group.id=a")[1]), 2)
}
