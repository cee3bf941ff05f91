package rules

import (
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

// assertRefused asserts that a file is refused with a line, with either kind of line break.
func assertRefused(t *testing.T, text string) {
	t.Helper()
	for _, lineBreak := range []string{"\n", "\r\n"} {
		_, err := Parse("f", strings.ReplaceAll(text, "\n", lineBreak))
		require.Error(t, err, "%q", text)
		assert.Regexp(t, `^f: line \d+: `, err.Error(), "%q", text)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestParseRefusesASecondDocument(t *testing.T) {
	for _, first := range []string{ownersYAML, indent(ownersYAML), ownersJSON, ownersFlow} {
		for _, empty := range emptyDocuments {
			for _, start := range []string{"", empty + "---\n"} {
				for _, marker := range []string{"---\n", "--- # a\n\n# b\n", "...\n", "...\n---\n", "...\n%YAML 1.1\n---\n", "\ufeff---\n"} {
					for _, second := range []string{rulesYAML, rulesJSON, "- hunter2\n", "rules: [hunter2\n"} {
						assertRefused(t, start+first+empty+marker+second)
					}
				}
			}
		}
	}
	for _, rest := range []string{"--- {rules: []}", "---\nhunter2", "---\n!!null hunter2"} {
		assertRefused(t, ownersYAML+rest)
	}
	_, err := Parse("f", ownersYAML+"---\n"+rulesYAML)
	assert.EqualError(t, err, "f: line 5: "+afterDocument)
}

func TestParseRefusesTextAfterTheDocument(t *testing.T) {
	for _, first := range []string{ownersJSON, ownersFlow, "# a\n" + ownersJSON, indent(ownersYAML)} {
		for _, rest := range []string{rulesYAML, rulesJSON, "\ufeff" + rulesYAML, "}\n", "\"hunter2", "@hunter2"} {
			assertRefused(t, first+rest)
			assertRefused(t, first+"\n# a\n"+rest)
		}
		_, err := Parse("f", first+rulesYAML)
		assert.ErrorContains(t, err, afterDocument)
	}
}

func TestParseSkipsEmptyDocuments(t *testing.T) {
	afterOnly := []string{"...\n...\n", "---\n\ufeff# a\n", "\ufeff---\n"}
	for _, before := range emptyDocuments {
		for _, after := range slices.Concat(afterOnly, emptyDocuments) {
			for _, document := range []string{rulesYAML, indent(rulesYAML), rulesJSON} {
				text := before + "---\n" + document + after
				s, err := Parse("f", text)
				require.NoError(t, err, "%q", text)
				assert.Equal(t, "hunter2", s.Rules[0].Name, "%q", text)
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
		"owners:\n  - name: x\n   clients: [a]\n\n": "f: line 4: did not find expected '-' indicator",
		"owners: []\nrule: []\n":                    "f:5:1: unknown rule: did you mean rules?",
		"a=b\n# c\nd=e\n":                           "f:4:1: expected a mapping with these fields: exceptions, owners, rules",
	} {
		_, err := Parse("f", "---\n# a\n---\n"+text)
		assert.ErrorContains(t, err, want)
	}
}

// Whatever precedes a rule on a line of its own, the file is refused or the rule is read.
func FuzzAnAppendedRuleIsNeverIgnored(f *testing.F) {
	for _, start := range append([]string{ownersYAML, ownersJSON, ownersFlow, indent(ownersYAML), ownersYAML + "---", ownersYAML + "..."}, emptyDocuments...) {
		f.Add(start)
	}
	f.Fuzz(func(t *testing.T, start string) {
		text := textfile.Decode([]byte(start))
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
