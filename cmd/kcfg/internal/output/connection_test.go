package output

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var testConnection = Connection{"--bootstrap-server b:1", "--tls", "--topics-prefix a."}

func TestCompleteAddsTheFlagsToEachSuggestedCommand(t *testing.T) {
	// In each message, + stands for all flags, and ^ for those without the prefix.
	for _, message := range []string{
		`run "kcfg status --watch+" to wait, or "kcfg undo 2+".`,
		"to end it, run:\n  kcfg alter --user a --delete acks+\nor\n    kcfg suspend+",
		`run "kcfg undo 2 --topics-prefix other.^"`,
		"  kcfg undo 2 --topics-prefix=a.^",
		`  kcfg alter --user 'a --tls '\''b'+`,
		`"kcfg resume+" (see "kcfg show CLIENT-ID+")`,

		`run "kcfg alter --help" for usage, or "kcfg rules", or run kcfg undo 7`,
		"run \"kcfg status --tls\", or:\n  kcfg status --bootstrap-server staging:9092",
	} {
		given := strings.NewReplacer("+", "", "^", "").Replace(message)
		want := strings.NewReplacer("+", " --bootstrap-server b:1 --tls --topics-prefix a.", "^", " --bootstrap-server b:1 --tls").Replace(message)
		assert.Equal(t, want, testConnection.Complete(given))
		assert.Equal(t, want, testConnection.Complete(want), "a second time")
		assert.Equal(t, given, Connection(nil).Complete(given))
	}
}

const groupReason = `run "kcfg alter --group g --set consumer.session.timeout.ms=60000" with a value`

func TestATableCompletesOnlyTheTextOfKcfg(t *testing.T) {
	const text, flag = `run "kcfg status"`, "--tls-ca 100%d"
	var out strings.Builder
	require.NoError(t, Printer{Out: &out, Format: "table", Connection: Connection{flag}}.Print(nil, func(t *Table) {
		t.Line(text)
		t.Line("%s", Advice(text))
		t.Line("%v", errors.New(text))
		t.Command("kcfg status")

		t.Verbatim(text)
		t.Line("%s", text)
		t.Line("%s", Reason(text))
		t.Row(text)
		t.Row(Long(text))
		t.Row(Reason(text))

		t.Line("%s", Reason(groupReason))
		t.Row(Reason(groupReason))
	}))
	want := strings.Repeat(`run "kcfg status `+flag+"\"\n", 3) + "  kcfg status " + flag + "\n" + strings.Repeat(text+"\n", 6) +
		strings.Repeat(strings.Replace(groupReason, "60000", "60000 "+flag, 1)+"\n", 2)
	assert.Equal(t, want, out.String())
}

func FuzzQuoteHidesCommands(f *testing.F) {
	for _, text := range []string{`run "kcfg status"`, `a  "kcfg status`, "a\n  kcfg suspend", `("kcfg undo 7")`, "kcfg status", "kcfg status ", groupReason} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		message := "client " + Quote(text) + `; run "kcfg show`
		assert.Equal(t, message+` --tls"`, Connection{"--tls"}.Complete(message+`"`))
	})
}

func TestQuoteReasonLeavesOnlyTheCommandForAGroup(t *testing.T) {
	assert.Equal(t, groupReason, QuoteReason(groupReason))
	for _, reason := range []string{`run "kcfg suspend"`, groupReason + "\n  kcfg suspend"} {
		assert.Equal(t, strconv.Quote(reason), QuoteReason(reason))
	}
}

func TestMarkedQuotesOnlyTheValue(t *testing.T) {
	for value, want := range map[string]Word{"": `"" [x]`, "a": "a [x]", "-": `"-" [x]`, "a\tb": `"a\tb" [x]`, `"a"`: `"\"a\"" [x]`} {
		assert.Equal(t, want, Marked(value, "[x]"))
	}
}

func TestACommandInTheArgumentOfAnotherStaysText(t *testing.T) {
	const line = `  kcfg undo 7 --reason 'seen in "kcfg status"'`
	assert.Equal(t, "run:\n"+line+" --bootstrap-server b:1", Connection{"--bootstrap-server b:1"}.Complete("run:\n"+line))
}
