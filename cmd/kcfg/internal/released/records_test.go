package released

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// read returns the keys and values of the records in a file of testdata. The released commit wrote
// them to the topic.
func read(t *testing.T, file string) (all [][2]string) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + file)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
		all = append(all, [2]string{key, value})
	}
	return all
}

// holds reports whether a value of JSON has all that another has.
func holds(now, before any) bool {
	switch before := before.(type) {
	case map[string]any:
		now, _ := now.(map[string]any)
		for name := range before {
			if value, ok := now[name]; !ok || !holds(value, before[name]) {
				return false
			}
		}
		return true
	case []any:
		now, _ := now.([]any)
		for i := range before {
			if i >= len(now) || !holds(now[i], before[i]) {
				return false
			}
		}
		return true
	}
	return now == before
}

// TestReleasedRecordsAreReadWhole writes again what it read: a member that is not known is missing.
func TestReleasedRecordsAreReadWhole(t *testing.T) {
	whole := func(before string, again []byte) {
		var was, now any
		require.NoError(t, json.Unmarshal([]byte(before), &was))
		require.NoError(t, json.Unmarshal(again, &now))
		assert.True(t, holds(now, was), "%s\nbecame\n%s", before, again)
	}
	for _, r := range read(t, "reports") {
		report, err := pushconfig.ParseReport([]byte(r[1]))
		require.NoError(t, err, r)
		again, err := json.Marshal(report)
		require.NoError(t, err)
		whole(r[1], again)
	}
	for _, r := range read(t, "overrides") {
		header, override, err := dynconfig.ParseRecord("kfake", []byte(r[0]), []byte(r[1]), nil)
		require.NoError(t, err, r)
		var key, again []byte
		if header != nil {
			key, again = header.Encode()
		} else {
			key, again = override.Encode("kfake")
		}
		assert.Equal(t, r[0], string(key))
		whole(r[1], again)
	}
}

func TestReleasedRulesJudgeAsBefore(t *testing.T) {
	text, err := os.ReadFile("testdata/rules.yaml")
	require.NoError(t, err)
	set, err := rules.Parse("rules.yaml", string(text))
	require.NoError(t, err)
	want := map[string][]rules.Verdict{
		"orders-api": {rules.Violated, rules.NoVerdict, rules.Satisfied}, "receipts": {rules.NoVerdict, rules.NoVerdict, rules.Satisfied},
		"billing": {rules.NoVerdict, rules.Excused, rules.Satisfied}, "audit": {rules.NoVerdict, rules.NoVerdict, rules.Satisfied},
	}
	for _, r := range read(t, "reports") {
		report, err := pushconfig.ParseReport([]byte(r[1]))
		require.NoError(t, err)
		assert.Equal(t, want[report.ClientID], set.Evaluate(rules.FromReport(report, false), time.Now()).Verdicts, report.ClientID)
	}
}
