package textfile

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
		"# K\xf6ln\na=K\u00f6ln":    {"a": "K\u00f6ln"},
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
	all, err := ReadProperties(path)
	values := make(map[string]string)
	for key, p := range all {
		values[key] = p.Value
	}
	return values, err
}

func TestASettingInAnotherEncodingIsAnError(t *testing.T) {
	for text, want := range map[string]string{
		"# a\nb=K\xf6ln":                        "line 2: the text is not valid UTF-8",
		"a=1\nb\x00=\x002\x00\r\x00\n\x00":      "line 2: the text is UTF-16",
		"a=1\n\xfe\xff\x00b\x00=\x002\x00\n":    "line 2: the text is UTF-16",
		"\xff\xfea\x00=\x00\x00\xd81\x00\n\x00": "line 1: the text is not valid", // half a surrogate pair
	} {
		_, err := writeAndRead(t, text)
		assert.ErrorContains(t, err, want, "%q", text)
	}
}

func TestTheAdvisedCommandConvertsLatin1(t *testing.T) {
	const latin1 = "a=K\xf6ln \xa3"
	_, err := writeAndRead(t, latin1)
	require.Error(t, err)
	args := strings.Fields(regexp.MustCompile(`iconv [^"]+`).FindString(err.Error()))
	if _, err := exec.LookPath(args[0]); err != nil {
		t.Skip("needs iconv")
	}
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(latin1)
	converted, err := cmd.Output()
	require.NoError(t, err)
	got, err := writeAndRead(t, string(converted))
	require.NoError(t, err)
	assert.Equal(t, "K\u00f6ln \u00a3", got["a"])
}
