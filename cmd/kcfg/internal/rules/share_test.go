package rules

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestSharingValuesChangesNoAnswer(t *testing.T) {
	set := builtInSet(t)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	var searches []*Search
	for _, text := range []string{"id-1", `acks == "1"`, `acks == "0" and retries > 0`, `"durable-writes" in violations`, "linger.ms > retries"} {
		s, err := ParseSearch(text)
		require.NoError(t, err)
		searches = append(searches, s)
	}
	var previous *Client
	sharing := 0
	for range 500 {
		properties := map[string]string{
			"client.id": fmt.Sprint("id-", random.IntN(3)), "acks": pick("0", "1", "all"), "retries": pick("0", "7"),
			"enable.idempotence": pick("true", "false"), pick("linger.ms", "linger.ms", "batch.size"): pick("5", "90000"),
		}
		software := pick("java", "kgo")
		alone := set.Evaluate(FromProperties(properties, software, pushconfig.Producer), time.Time{})
		shared := set.Evaluate(FromProperties(properties, software, pushconfig.Producer), time.Time{})
		shared.ShareValues(previous)
		previous = shared
		sharing += min(1, len(shared.differences))

		require.Equal(t, alone.values, shared.cloneValues())
		for _, s := range searches {
			require.Equal(t, s.Selects(alone), s.Selects(shared))
		}
		fixer := NewFixer(shared) // passes its repair on from rule to rule
		for i := range set.Rules {
			require.Equal(t, NewFixer(alone).Fix(&set.Rules[i]), fixer.Fix(&set.Rules[i]))
		}
	}
	require.Greater(t, sharing, 100)
}

// The test changes each field of a report in turn, so that it also covers the fields that FromReport will read.
func TestEvaluatorAgreesWithEvaluateAfterAnyChange(t *testing.T) {
	withHost, err := Parse("", `rules: [{name: not-on-b, when: host == "b", require: "false"}]`)
	require.NoError(t, err)
	configs, _ := sensitive.Filter(sensitive.Entry{Key: "acks", Value: "1", Type: sensitive.String})
	base := pushconfig.Report{Host: "a"}
	changed := pushconfig.Report{
		Kind: pushconfig.Producer, Partial: true, Configs: configs, Withheld: pushconfig.Withheld{Host: "secret"},
		Overrides: []pushconfig.Override{{Key: "acks", InForce: "all", Own: "1"}},
	}
	for _, set := range []*Set{builtInSet(t), withHost} {
		e := set.Evaluator(time.Time{})
		var previous *Client
		evaluate := func(r pushconfig.Report, silent bool) {
			got, want := e.Evaluate(&r, silent), set.Evaluate(FromReport(&r, silent), time.Time{})
			got.ShareValues(previous)
			previous = got
			require.Equal(t, want.values, got.cloneValues(), r)
			require.Equal(t, want.Verdicts, got.Verdicts, r)
			require.Equal(t, want.partial, got.partial, r)
		}
		for i := range reflect.TypeFor[pushconfig.Report]().NumField() {
			r := base
			field := reflect.ValueOf(&r).Elem().Field(i)
			field.Set(reflect.ValueOf(changed).Field(i))
			if field.Kind() == reflect.String {
				field.SetString("b")
			}
			evaluate(base, false)
			evaluate(r, false)
			r.Host = "c"
			evaluate(r, false)
			evaluate(r, true)
		}
	}
}

func TestEvaluatorAgreesWithEvaluateForAnotherClientID(t *testing.T) {
	report := func(id string) *pushconfig.Report {
		configs, _ := sensitive.Filter(
			sensitive.Entry{Key: "acks", Value: "all", Type: sensitive.String},
			sensitive.Entry{Key: "client.id", Value: "configured-" + id, Type: sensitive.String},
			sensitive.Entry{Key: idempotence, Value: "false", Type: sensitive.Boolean},
			sensitive.Entry{Key: maxInFlight, Value: "1", Type: sensitive.Int},
		)
		return &pushconfig.Report{ClientID: id, Kind: pushconfig.Producer, Software: "apache-kafka-java/4.1.0", Configs: configs}
	}
	set, err := Parse("", `
rules:
  - {name: idempotent, require: enable.idempotence}
  - {name: named, when: client.id != "skipped", require: client.id != "bad"}
owners: [{name: billing, clients: [owned]}]
exceptions:
  - {rule: idempotent, clients: [excused], until: 2100-01-01, reason: one}
  - {rule: idempotent, clients: [excused-too], until: 2100-01-01, reason: another}`)
	require.NoError(t, err)
	ids := []string{"a", "b", "", "skipped", "bad", "owned", "excused", "excused-too", "connect-offsets"}
	for _, first := range ids {
		for _, second := range ids {
			e := set.Evaluator(time.Time{})
			for _, id := range []string{first, second, first} {
				got, want := e.Evaluate(report(id), false), set.Evaluate(FromReport(report(id), false), time.Time{})
				require.Equal(t, want.values, got.cloneValues(), "%s, %s", first, second)
				require.Equal(t, want.Verdicts, got.Verdicts, "%s, %s", first, second)
				require.Equal(t, want.Owner, got.Owner, "%s, %s", first, second)
				require.Equal(t, want.Excuses, got.Excuses, "%s, %s", first, second)
			}
		}
	}
}

func TestEvaluatorPassesVerdictsOnToAnotherInstance(t *testing.T) {
	e := builtInSet(t).Evaluator(time.Time{})
	first := e.Evaluate(&pushconfig.Report{Host: "a", ClientID: "orders-a"}, false)
	for _, id := range []string{"orders-a", "orders-b"} {
		next := e.Evaluate(&pushconfig.Report{Host: "b", ClientID: id}, false)
		require.Same(t, &first.Verdicts[0], &next.Verdicts[0], id)
	}
}
