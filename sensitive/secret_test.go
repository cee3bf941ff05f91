package sensitive_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/sensitive"
)

const secretValue = "hunter2-correct-horse"

// requireNoSecret fails the test if text contains secretValue as a string, in hex or as a list of bytes.
func requireNoSecret(t *testing.T, text, what string) {
	t.Helper()
	for _, shown := range []string{"hunter2", "horse", hex.EncodeToString([]byte(secretValue)), fmt.Sprintf("% x", secretValue), strings.Trim(fmt.Sprint([]byte(secretValue)), "[]")} {
		require.NotContains(t, strings.ToLower(text), shown, what)
	}
}

// printed returns the output of fmt for v with every formatting verb.
func printed(v any) string {
	var b strings.Builder
	for verb := 'A'; verb <= 'z'; verb++ {
		for _, flags := range []string{"%", "%+", "%#", "% ", "%030.3"} {
			fmt.Fprintf(&b, flags+string(verb), v)
		}
	}
	return b.String()
}

func logged(v any) string {
	var b bytes.Buffer
	for _, h := range []slog.Handler{slog.NewTextHandler(&b, nil), slog.NewJSONHandler(&b, nil)} {
		slog.New(h).With("a", v).Info("m", "v", v, slog.Group("g", "v", v))
	}
	return b.String()
}

// unexportedFields stores a value in unexported fields, whose methods fmt cannot call.
type unexportedFields[T any] struct {
	value   T
	pointer *T
	slice   []T
	boxed   any
}

type exportedFields[T any] struct {
	Value   T
	Pointer *T
	Map     map[string]T
}

func containers[T any](v T) []any {
	c := unexportedFields[T]{v, &v, []T{v}, v}
	return []any{v, &v, []T{v}, c, &c, exportedFields[T]{v, &v, map[string]T{"k": v}}, []any{v, c}}
}

func TestNothingPrintsASecret(t *testing.T) {
	s := sensitive.NewSecret(secretValue)
	for _, v := range containers(s) {
		requireNoSecret(t, printed(v)+logged(v), fmt.Sprintf("%T", v))
		text, err := json.Marshal(v)
		require.NoError(t, err)
		requireNoSecret(t, string(text), "json")
		var f failureRecorder
		assert.Equal(&f, "something else", v)
		require.NotEmpty(t, f.text)
		requireNoSecret(t, f.text, "testify, which prints by reflection")
	}
	text, err := xml.Marshal(exportedFields[sensitive.Secret]{Value: s}.Value)
	require.NoError(t, err)
	require.Equal(t, "<Secret>[redacted]</Secret>", string(text))
	require.Equal(t, "[redacted] [redacted] [redacted]", fmt.Sprintf("%v %#v ", s, &s)+s.String())
}

// failureRecorder is an assert.TestingT that records failure messages.
type failureRecorder struct{ text string }

func (f *failureRecorder) Errorf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

func TestNothingPrintsTheValueOfAnEntry(t *testing.T) {
	e := sensitive.Entry{Key: "client.id", Value: secretValue, Type: sensitive.String, IsDefault: true}
	clean, _ := sensitive.Filter(e)
	for _, v := range containers(clean[0]) {
		requireNoSecret(t, printed(v), fmt.Sprintf("%T", v))
	}
	for _, format := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
		requireNoSecret(t, fmt.Sprintf(format+format+format, e, &e, []sensitive.Entry{e}), format)
	}
	requireNoSecret(t, logged(e)+logged(&e)+logged(clean[0])+logged(sensitive.Held{Key: "x"}), "slog")
	const want = "client.id=[redacted] (STRING, default true)"
	require.Equal(t, want+want, fmt.Sprintf("%d%#v", e, clean[0]))
	require.Equal(t, want, clean[0].String())
}

func TestASecretIsComparedByItsString(t *testing.T) {
	s := sensitive.NewSecret(secretValue)
	require.Equal(t, secretValue, s.Reveal())
	require.Empty(t, sensitive.Secret{}.Reveal())
	require.True(t, s.Equal(sensitive.NewSecret(strings.Clone(secretValue))))
	require.False(t, s.Equal(sensitive.NewSecret(secretValue+"x")))
	require.False(t, s.Equal(sensitive.Secret{}))
	require.True(t, sensitive.NewSecret("").Equal(sensitive.Secret{}))
}
