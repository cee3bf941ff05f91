package stored

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

// The stored built-in rules are a user's copy. Today's built-in rules may differ from them.
func TestStoredRulesKeepEveryField(t *testing.T) {
	for _, name := range find(t, rulesSamples) {
		var written struct {
			Rules      []rules.Rule
			Owners     []rules.Owner
			Exceptions []rules.Exception
		}
		require.NoError(t, yaml.Unmarshal(read(t, name), &written))
		set := readRules(t, name)
		assert.Equal(t, written.Owners, set.Owners, name)
		for i := range set.Exceptions {
			set.Exceptions[i].Until = set.Exceptions[i].Until.UTC()
		}
		assert.Equal(t, written.Exceptions, set.Exceptions, name)
		require.Len(t, set.Rules, len(written.Rules), name)
		for i, want := range written.Rules {
			want.Severity = cmp.Or(want.Severity, "warning")
			want.Keys = set.Rules[i].Keys // not stored
			assert.EqualExportedValues(t, want, set.Rules[i], name)
		}
	}
}

func TestStoredRulesGiveTheSameVerdicts(t *testing.T) {
	set := readRules(t, "rules.yaml")
	want := map[string][]rules.Verdict{
		"orders-api": {rules.Violated, rules.NoVerdict, rules.Satisfied}, "receipts": {rules.NoVerdict, rules.NoVerdict, rules.Satisfied},
		"billing": {rules.NoVerdict, rules.Excused, rules.Satisfied}, "audit": {rules.NoVerdict, rules.NoVerdict, rules.Satisfied},
	}
	for _, report := range readReports(t, "reports") {
		assert.Equal(t, want[report.ClientID], set.Evaluate(rules.FromReport(&report, false), time.Now()).Verdicts, report.ClientID)
	}
}

func TestStoredRulesFindTheSameViolations(t *testing.T) {
	for name, want := range map[string][]string{
		"rules-40868f9.json":         {"orders-api violates every-attribute", "audit is excused from excused"},
		"builtin-rules-40868f9.yaml": {"orders-api violates delivery-outlives-a-failover", "orders-api violates no-duplicates"},
	} {
		set := readRules(t, name)
		var found []string
		for _, report := range readReports(t, "reports-40868f9") {
			for i, verdict := range set.Evaluate(rules.FromReport(&report, false), minute(0)).Verdicts {
				switch verdict {
				case rules.Violated:
					found = append(found, report.ClientID+" violates "+set.Rules[i].Name)
				case rules.Excused:
					found = append(found, report.ClientID+" is excused from "+set.Rules[i].Name)
				}
			}
		}
		assert.Equal(t, want, found, name)
	}
}
