package output

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

func TestAmbiguousNamesAreQuoted(t *testing.T) {
	for name, want := range map[string]string{
		"alice": "alice", "CN=orders,O=example": "CN=orders,O=example", "a b": "a b", `a\b`: `a\b`, "zo\u00eb": "zo\u00eb",
		"a  b": `"a  b"`, " a": `" a"`, "": `""`, "-": `"-"`, "<default>": `"<default>"`, `"hi"`: `"\"hi\""`,
		"a\x1b[31mb": `"a\x1b[31mb"`, "a\u202eb": `"a\u202eb"`, "a\nb": `"a\nb"`, "a\xffb": `"a\xffb"`, "a\u009bb": `"a\u009bb"`,
	} {
		assert.Equal(t, want, Quote(name), "%q", name)
	}
}

func printed(t require.TestingT, format string, v any, table func(*Table)) string {
	var b bytes.Buffer
	require.NoError(t, Printer{Out: &b, Format: format}.Print(v, table))
	return b.String()
}

func TestTablesAlignTruncateAndEscape(t *testing.T) {
	got := printed(t, "table", nil, func(t *Table) {
		t.Header("NAME", "N", "WHY")
		t.Row(strings.Repeat("\u00eb", 33), 1, "a\x1b[2J")
		t.Row(new(""), Word(Default), Long(""))
		t.Row((*string)(nil), "", Long(strings.Repeat("x", 100)))
		t.Line("%s: done", "a\nb\x07")
	})
	name := strings.Repeat("\u00eb", 32) + "..."
	assert.Equal(t, []string{
		"NAME                                 N          WHY",
		name + `  1          "a\x1b[2J"`,
		`""                                   <default>  -`,
		"-                                    -          " + strings.Repeat("x", 100),
		`a\nb\a: done`,
		"",
	}, strings.Split(got, "\n"))
}

func TestDocumentsKeepTheOrderOfFields(t *testing.T) {
	d := struct {
		B string   `json:"b"`
		A *string  `json:"a"`
		N int      `json:"n"`
		L []string `json:"l"`
	}{B: "<no>", N: 3, L: []string{"12:30"}}
	assert.Equal(t, `{
  "b": "<no>",
  "a": null,
  "n": 3,
  "l": [
    "12:30"
  ]
}
`, printed(t, "json", d, nil))
	assert.Equal(t, "b: \"<no>\"\na: null\nn: 3\nl:\n  - \"12:30\"\n", printed(t, "yaml", d, nil))
}

func FuzzEveryStringMakesTheRoundTripAndNoneReachesATerminal(f *testing.F) {
	for _, s := range []string{"", "yes", "~", "1e3", "a: b", "#a", "%2F", "'", `"`, `\`, "\u2028", "\ufeff", "\u0085", "\u007f", "\x1b[2J", "\U000e0041", "\U0001f600", " a ", "a\nb", "\t", "<<", "&a"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		s = strings.ToValidUTF8(s, "?")
		for format, decode := range map[string]func([]byte, any) error{"json": json.Unmarshal, "yaml": yaml.Unmarshal} {
			out := printed(t, format, []string{s}, nil)
			var got []string
			require.NoError(t, decode([]byte(out), &got), out)
			require.Equal(t, []string{s}, got, out)
			require.False(t, strings.ContainsFunc(strings.ReplaceAll(out, "\n", ""), isUnprintable), out)
		}
	})
}

func TestTruncateKeepsCharactersWholeAndAcceptsInvalidText(t *testing.T) {
	assert.Equal(t, "abc", Truncate("abc", 3))
	assert.Equal(t, "ab...", Truncate("ab\u00ebcd", 3))
	assert.Equal(t, "...", Truncate("\x80\x80\x80\x80", 3))
}

func TestPrintListPrintsTheSameTextAsPrint(t *testing.T) {
	items := []any{map[string]any{"a": []any{1, map[string]any{}}, "b": "x\n\n"}, strings.Repeat("<\u202e> ", 50), []int{}, nil}
	for _, format := range []string{"json", "yaml"} {
		for n := range len(items) + 1 {
			var b bytes.Buffer
			require.NoError(t, Printer{Out: &b, Format: format}.PrintList("list", n, func(i int) any { return items[i] }))
			assert.Equal(t, printed(t, format, map[string]any{"list": items[:n]}, nil), b.String())

			b.Reset()
			rest := List{"rest", len(items) - n, func(i int) any { return items[n+i] }}
			require.NoError(t, Printer{Out: &b, Format: format}.PrintLists(List{"list", n, func(i int) any { return items[i] }}, rest))
			assert.Equal(t, printed(t, format, map[string]any{"list": items[:n], "rest": items[n:]}, nil), b.String())
		}
	}
}
