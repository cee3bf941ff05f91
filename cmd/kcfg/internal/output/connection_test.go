package output

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var testConnection = Connection{"--bootstrap-server b:1", "--tls", "--topics-prefix a."}

func TestCompleteAddsTheFlagsToEachSuggestedCommand(t *testing.T) {
	// In each message, + stands for all flags, and ^ for those without the prefix. Only the result has ~, a double quote.
	for _, message := range []string{
		`run "kcfg status --watch+" to wait, or "kcfg undo 2+".`,
		"to end it, run:\n  kcfg alter --user a --delete acks+\nor\n    kcfg suspend+",
		`run "kcfg undo 2 --topics-prefix other.^"`,
		"  kcfg undo 2 --topics-prefix=a.^",
		`run "kcfg alter --user 'a" --tls '\''b'+" now`,
		`  kcfg alter --user '"kcfg status" (a'+`,
		`(a reason) and then "kcfg resume+" (later)`,
		`run ~kcfg restore FILE+~ to recover, or run ~kcfg setup+~, or check ~kcfg history+~`,
		`Run ~kcfg setup --topics-prefix b.^~ first`,

		`run "kcfg alter --help" for usage, or "kcfg rules", or see kcfg acls --help`,
		`made by alice (run kcfg undo, or "kcfg suspend" (all) if it fails).`,
		`kcfg cannot check the kcfg topics with kcfg applying it`,
	} {
		given := strings.NewReplacer("+", "", "^", "", "~", "").Replace(message)
		want := strings.NewReplacer("+", " --bootstrap-server b:1 --tls --topics-prefix a.", "^", " --bootstrap-server b:1 --tls", "~", `"`).Replace(message)
		assert.Equal(t, want, testConnection.Complete(given))
		assert.Equal(t, want, testConnection.Complete(want), "a second time")
		assert.Equal(t, given, Connection(nil).Complete(given))
	}
}

func TestATableCompletesAdviceButNotData(t *testing.T) {
	const text = `run "kcfg status"`
	var out strings.Builder
	require.NoError(t, Printer{Out: &out, Format: "table", Connection: Connection{"--tls"}}.Print(nil, func(t *Table) {
		t.Line("%s", text)
		t.Row(Advice(text))
		t.Command("kcfg status")
		t.Verbatim(text)
		t.Row(text)
		t.Row(Long(text))
	}))
	assert.Equal(t, strings.Repeat(`run "kcfg status --tls"`+"\n", 2)+"  kcfg status --tls\n"+strings.Repeat(text+"\n", 3), out.String())
}

func TestMarkedQuotesOnlyTheValue(t *testing.T) {
	for value, want := range map[string]Word{"": `"" [x]`, "a": "a [x]", "-": `"-" [x]`, "a\tb": `"a\tb" [x]`, `"a"`: `"\"a\"" [x]`} {
		assert.Equal(t, want, Marked(value, "[x]"))
	}
}
