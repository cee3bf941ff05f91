package textfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The expected values are what java.util.Properties returns.
func TestPropertiesAreReadAsJavaReadsThem(t *testing.T) {
	for text, want := range map[string]map[string]string{
		"":                          {},
		"# a\n! b\n\n \t\n":         {},
		"b=1\na : 2\nc 3\nd":        {"b": "1", "a": "2", "c": "3", "d": ""},
		"a=K\xf6ln":                 {"a": "K\u00f6ln"},
		"\xff\xfea\x00=\x001\x00":   {"a": "1"},
		"a=1\na=2":                  {"a": "2"},
		"a=b=c:d ":                  {"a": "b=c:d"},
		"a=1 \\\n  =2":              {"a": "1 =2"},
		"a=1 \\\r\n  =2\r\nb=3\r\n": {"a": "1 =2", "b": "3"},
		"a=1\rb=2":                  {"a": "1", "b": "2"},
		"a=\\u00e9\\t\\\\":          {"a": "\u00e9\t\\"},
		"a=x\\\\\nb=\\\\t":          {"a": "x\\", "b": "\\t"},
		"a\\=b=\u6f22":              {"a=b": "\u6f22"},
		"a=${b}\nb=${a}":            {"a": "${b}", "b": "${a}"},
		"# ends here \\\na=1":       {"a": "1"},
		"a\\\n  b\\\n =\\\n\t1":     {"ab": "1"},
		"a=1\\\n#2\\\n\nb=3\\":      {"a": "1#2", "b": "3"},
		"a=\\ud83d\\uDE00 \\q\\ ":   {"a": "\U0001f600 q"},
		"\ufeffa=\ufeff":            {"a": "\ufeff"},
	} {
		got, err := writeAndRead(t, text)
		require.NoError(t, err, "%q", text)
		assert.Equal(t, want, got, "%q", text)
	}
}

func TestErrorsDoNotQuoteTheFile(t *testing.T) {
	for text, want := range map[string]string{"# a\nb=\\\n1\na=hunter2\\u12": "line 4", strings.Repeat("hunter2", MaxFileSize): "larger"} {
		_, err := writeAndRead(t, text)
		require.ErrorContains(t, err, want)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func writeAndRead(t *testing.T, text string) (map[string]string, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return ReadProperties(path)
}
