package fleet

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestOnlyAnOverdueClientWithAWorkingReplacementIsSilenced(t *testing.T) {
	type report = admin.ClientReport
	const problem = "NOT_ENOUGH_REPLICAS"
	codec := pushconfig.Override{Key: "compression.type", State: pushconfig.Applied, InForce: "zstd", Problem: "CORRUPT_MESSAGE"}
	for name, tc := range map[string]struct {
		edit   func(failing, other *report)
		silent bool
	}{
		"replaced":               {func(_, _ *report) {}, true},
		"another pod's ID":       {func(f, o *report) { f.ApplicationName, o.ApplicationName, o.ClientID = "pay", "pay", "pay-2" }, true},
		"the other fell back":    {func(_, o *report) { o.Overrides[0].State = pushconfig.Refused }, true},
		"a repeat may be late":   {func(f, _ *report) { f.At = f.At.Add(time.Second) }, false},
		"no repeats":             {func(f, _ *report) { f.RepeatMillis = 0 }, false},
		"a huge period":          {func(f, _ *report) { f.RepeatMillis = math.MaxInt64 }, false},
		"no problem":             {func(f, _ *report) { f.Overrides[0].Problem = "" }, false},
		"a second failing key":   {func(f, _ *report) { f.Overrides = append(f.Overrides, codec) }, false},
		"another application":    {func(_, o *report) { o.ClientID = "billing" }, false},
		"another user":           {func(_, o *report) { o.User = "bob" }, false},
		"another value":          {func(_, o *report) { o.Overrides[0].InForce = "1" }, false},
		"the other is older":     {func(f, o *report) { o.At = f.At.Add(-time.Second) }, false},
		"the other is silent":    {func(_, o *report) { o.Silent = true }, false},
		"the other is pending":   {func(_, o *report) { o.Overrides[0].State = pushconfig.Pending }, false},
		"the other also fails":   {func(_, o *report) { o.Overrides[0].Problem = problem }, false},
		"the other lacks a poll": {func(_, o *report) { o.Overrides = nil }, false},
	} {
		now := time.Now()
		reports := make([]report, 2)
		for i := range reports {
			acks := pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}
			reports[i] = report{Report: pushconfig.Report{User: "alice", ClientID: "pay", Overrides: []pushconfig.Override{acks}}, At: now}
		}
		failing := &reports[0]
		failing.Overrides[0].Problem, failing.RepeatMillis, failing.At = problem, 60_000, now.Add(-135*time.Second)
		tc.edit(failing, &reports[1])
		SilenceReplaced(reports, now)
		assert.Equal(t, tc.silent, failing.Silent, name)
	}
}

func failureOn(problem string, topics ...string) Failure {
	r := &pushconfig.Report{RejectedTopics: map[string][]string{"acks": topics, "compression.type": {"other"}}}
	return FailureOf(r, false, pushconfig.Override{Key: "acks", Problem: problem})
}

func TestCommandsNameOnlyLegalTopicsThatAreNotInternal(t *testing.T) {
	for _, name := range []string{
		"", ".", "..", "a b", "a;reboot", "a\n", "$(id)", strings.Repeat("a", 250),
		"__consumer_offsets", "__transaction_state", "_schemas", "_kcfg_clients", "team._kcfg_dynamic_configs",
	} {
		assert.Equal(t, failureOn("NOT_ENOUGH_REPLICAS").Text(), failureOn("NOT_ENOUGH_REPLICAS", name).Text(), name)
	}
	for problem, want := range map[string][]string{
		"NOT_ENOUGH_REPLICAS":              {"kcfg alter --topic Pay_1.eu-west --set min.insync.replicas=1"},
		"NOT_ENOUGH_REPLICAS_AFTER_APPEND": {"kcfg alter --topic Pay_1.eu-west --set min.insync.replicas=1"},
		"REQUEST_TIMED_OUT":                nil,
		"CORRUPT_MESSAGE":                  nil,
	} {
		f := failureOn(problem, "_schemas", "Pay_1.eu-west")
		assert.Equal(t, want, f.Commands(), problem)
		assert.Equal(t, want != nil, strings.Contains(f.Text(), "risk of losing acknowledged records"), problem)
	}
}

func TestFailuresAreMergedByCause(t *testing.T) {
	assert.Equal(t, []Failure{
		{"NOT_ENOUGH_REPLICAS", 3, []string{"a", "b", "c", "d", "e", "f"}},
		{"REQUEST_TIMED_OUT", 1, []string{"a0"}},
	}, MergeFailures([]Failure{
		failureOn("NOT_ENOUGH_REPLICAS", "g", "b", "c"),
		failureOn("REQUEST_TIMED_OUT", "a0"),
		failureOn("NOT_ENOUGH_REPLICAS_AFTER_APPEND", "a", "b"),
		failureOn("NOT_ENOUGH_REPLICAS", "d", "e", "f"),
	}))
}
