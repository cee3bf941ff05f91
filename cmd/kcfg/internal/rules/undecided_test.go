package rules

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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

func TestAReportWithoutAGroupViolatesNoRuleAboutSessions(t *testing.T) {
	s := builtInSet(t)
	const timeouts = "session.timeout.ms=10000 heartbeat.interval.ms=5000 "
	assert.Empty(t, violations(s, fileAndReport("java", timeouts+"group.id=")[1]))
	assert.Len(t, violations(s, fileAndReport("java", timeouts+"group.id=a")[1]), 2)
}
