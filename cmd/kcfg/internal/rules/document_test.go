package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

const (
	ownersYAML = "owners:\n  - name: a\n    clients: [b]\n"
	ownersJSON = "{\n  \"owners\": [\n    {\"name\": \"a\", \"clients\": [\"b\"]}\n  ]\n}\n"
	ownersFlow = "{\n  owners: [\n    {name: a, clients: [b]}\n  ]\n}\n"
	rulesYAML  = "rules:\n  - name: hunter2\n    require: producer\n"
	rulesJSON  = "{\n  \"rules\": [{\"name\": \"hunter2\", \"require\": \"producer\"}]\n}\n"
)

// emptyDocuments can stand before or after any document that starts with "---".
var emptyDocuments = []string{
	"", "---\n", "---\n---\n", "--- # a\n# b\n\n", "---\n...\n", "---\nnull\n", "--- ~ # a\n", "---\n{}\n", "%YAML 1.1\n---\n...\n",
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n  ") + "\n"
}

// assertUnread asserts that a file is refused at the line on which rest begins, with either kind of line break.
func assertUnread(t *testing.T, read, rest, message string) {
	t.Helper()
	want := fmt.Sprintf("f:%d:1: %s", 1+strings.Count(read, "\n"), message)
	for _, lineBreak := range []string{"\n", "\r\n"} {
		text := strings.ReplaceAll(read+rest, "\n", lineBreak)
		_, err := Parse("f", text)
		assert.EqualError(t, err, want, "%q", text)
	}
}

func TestParseRefusesASecondDocument(t *testing.T) {
	for first, message := range map[string]string{ownersYAML: afterMarker, indent(ownersYAML): afterMarker, ownersJSON: afterBrace, ownersFlow: afterBrace} {
		for _, empty := range emptyDocuments {
			for _, start := range []string{"", empty + "---\n"} {
				for _, marker := range []string{"---\n", "--- # a\n\n# b\n", "...\n", "...\n---\n", "...\n%YAML 1.1\n---\n", "\ufeff---\n"} {
					for _, second := range []string{rulesYAML, rulesJSON, "- hunter2\n", "rules: [hunter2\n"} {
						assertUnread(t, start+first+empty+marker, second, message)
					}
				}
			}
		}
	}
	assertUnread(t, ownersYAML, "--- {rules: []}", afterMarker)
	assertUnread(t, ownersYAML+"---\n", "hunter2", afterMarker)
	assertUnread(t, ownersYAML+"---\n", "!!null hunter2", afterMarker)
	assertUnread(t, "---\n...\n", rulesYAML, afterMarker)
}

func TestParseRefusesTextAfterAnObject(t *testing.T) {
	escapes := strings.NewReplacer(`"a"`, `"\ud83d\ude80\/"`, "  ", "\t").Replace(ownersJSON)
	for _, first := range []string{ownersJSON, escapes, ownersFlow, "# a\n" + ownersJSON, "{\"owners\": []}\n", "{}\n"} {
		for _, rest := range []string{rulesYAML, rulesJSON, indent(rulesYAML), "\ufeff" + rulesYAML, "  - name: hunter2\n", "}\n"} {
			assertUnread(t, first, rest, afterBrace)
			assertUnread(t, first+"\n# a\n", rest, afterBrace)
		}
	}
	for _, rest := range []string{rulesYAML, rulesJSON, "\"hunter2", "@hunter2"} {
		assertUnread(t, ownersJSON, rest, afterBrace)
		assertUnread(t, strings.TrimSpace(ownersJSON), rest, afterBrace)
	}
}

func TestParseRefusesTextAfterAnIndentedDocument(t *testing.T) {
	assertUnread(t, indent(ownersYAML), rulesYAML, afterIndented)
	assertUnread(t, "--- !!map\n"+indent(ownersYAML), rulesYAML, afterIndented)
	assertUnread(t, "---\n---\n"+indent(indent(ownersYAML))+"\n# a\n", indent(rulesYAML), afterIndented)
}

func TestParseSkipsEmptyDocuments(t *testing.T) {
	afterOnly := []string{"...\n...\n", "...\n%YAML 1.1\n", "---\n\ufeff# a\n", "\ufeff---\n"}
	for _, before := range emptyDocuments {
		for _, after := range slices.Concat(afterOnly, emptyDocuments) {
			for _, document := range []string{rulesYAML, indent(rulesYAML), rulesJSON} {
				text := before + "---\n" + document + after
				s, err := Parse("f", text)
				require.NoError(t, err, "%q", text)
				assert.Len(t, s.Rules, 1, "%q", text)
				sections, err := Sections(text)
				require.NoError(t, err, "%q", text)
				assert.Equal(t, map[string]any{"rules": []any{map[string]any{"name": "hunter2", "require": "producer"}}}, sections, "%q", text)
			}
		}
	}
}

func TestAMarkerInAStringEndsNoDocument(t *testing.T) {
	s, err := Parse("f", rulesYAML+"    why: |\n      ---\n      ...\n"+ownersYAML)
	require.NoError(t, err)
	assert.Equal(t, "---\n...\n", s.Rules[0].Why)
	assert.Len(t, s.Owners, 1)
}

func TestAnErrorAfterAnEmptyDocumentNamesItsLine(t *testing.T) {
	for text, want := range map[string]string{
		"owners:\n  - name: x\n   clients: [a]\n\n": "f:6:1: did not find expected '-' indicator; check the indentation, quotes and brackets",
		"owners: []\nrule: []\n":                    "f:5:1: unknown rule: did you mean rules?",
		"a=b\n# c\nd=e\n":                           "f:4:1: expected a mapping with these fields: exceptions, owners, rules",
	} {
		_, err := Parse("f", "---\n# a\n---\n"+text)
		assert.EqualError(t, err, want)
	}
}

// Whatever precedes a rule on a line of its own, the file is refused or the rule is read.
func FuzzAnAppendedRuleIsNeverIgnored(f *testing.F) {
	for _, start := range append([]string{ownersYAML, ownersJSON, ownersFlow, indent(ownersYAML), ownersYAML + "---", ownersYAML + "..."}, emptyDocuments...) {
		f.Add(start)
	}
	f.Fuzz(func(t *testing.T, start string) {
		text, _ := textfile.Decode([]byte(start))
		text += "\n" + rulesYAML
		s, err := Parse("f", text)
		if err != nil {
			return
		}
		require.Equal(t, "hunter2", s.Rules[0].Name)
		if sections, err := Sections(text); err == nil {
			assert.Contains(t, sections, "rules")
		}
	})
}
