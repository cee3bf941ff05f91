package cli

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	ownersSection = "owners:\n  - {name: billing, clients: [billing]}\n"
	rulesSection  = "rules:\n  - {name: hunter2, require: producer}\n"
)

func writeRulesFile(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "rules.yaml")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func TestEveryCommandRefusesARulesFileWithASecondDocument(t *testing.T) {
	file := writeRulesFile(t, "---\n"+ownersSection+"---\n"+rulesSection)
	overrides := writeRulesFile(t, "{version: 1, cluster: kfake, overrides: []}")
	arguments := map[string][]string{
		"alter":   {"--user", "orders", "--set", "acks=all"},
		"apply":   {overrides},
		"broker":  {"--port", "0", "--reject", "durable-writes"},
		"confirm": {"--user", "orders"},
		"restore": {overrides},
		"show":    {"orders"},
		"undo":    {"2"},
	}
	lines := [][]string{{"check", "testdata/producer.properties"}}
	for _, cmd := range new(app).rootCommand().Commands() {
		if cmd.Flags().Lookup("rules") != nil {
			lines = append(lines, append([]string{cmd.Name()}, arguments[cmd.Name()]...))
		}
	}
	require.Greater(t, len(lines), len(arguments))
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a command that accepts the file must not go on to connect or to serve
	for _, args := range lines {
		var out, err bytes.Buffer
		code := Run(ctx, &out, &err, append(args, "--rules", file))
		assert.Equal(t, exitUsage, code, args)
		assert.Contains(t, err.String(), "rules.yaml: line 5: the rest of the file would be ignored", args)
		assert.NotContains(t, err.String(), "hunter2", args)
		assert.Empty(t, out.String(), args)
	}
}

func TestRulesNamesTheUnreadLineInEveryEncoding(t *testing.T) {
	text := strings.ReplaceAll("\ufeff{\n  \"owners\": []\n}\n\n"+rulesSection, "\n", "\r\n")
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(text)))
	require.NoError(t, err)
	for _, content := range []string{text, string(wide)} {
		var out, stderr bytes.Buffer
		assert.Equal(t, exitUsage, Run(t.Context(), &out, &stderr, []string{"rules", "--rules", writeRulesFile(t, content)}))
		assert.Contains(t, stderr.String(), "rules.yaml: line 4: the rest of the file")
	}
}

func TestRulesPrintsTheDocumentAfterAnEmptyOne(t *testing.T) {
	const exceptions = "exceptions: [{rule: hunter2, clients: [a], reason: b, until: 2030-01-02}]\n"
	want := mustRun(t, "rules", "-o", "json", "--rules", writeRulesFile(t, rulesSection+exceptions))
	require.Contains(t, want, "hunter2")
	for _, empty := range []string{"---\n# generated\n", "null\n", "{}\n"} {
		file := writeRulesFile(t, empty+"---\n"+rulesSection+exceptions+"---\n")
		var out, err bytes.Buffer
		assert.Equal(t, exitOK, Run(t.Context(), &out, &err, []string{"rules", "-o", "json", "--rules", file}))
		assert.Equal(t, want, out.String())
		assert.Empty(t, err.String(), "the file is not empty")
	}
}
