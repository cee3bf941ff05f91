// Package released has the tests of what the released commit stored, and of its programs beside
// today's. Other tests list with it what scripts and dashboards use.
package released

import (
	"encoding"
	"errors"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/sensitive"
)

// CheckList checks that all lines of testdata/released are still there. To add the new ones after a
// release, remove the file and run the test.
func CheckList(t *testing.T, now []string) {
	t.Helper()
	const file = "testdata/released"
	held, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		slices.Sort(now)
		assert.NoError(t, os.WriteFile(file, []byte(strings.Join(slices.Compact(now), "\n")+"\n"), 0o644))
	}
	require.NoError(t, err)
	for line := range strings.Lines(string(held)) {
		assert.True(t, slices.Contains(now, strings.TrimSpace(line)), "users of the release need this: %s", line)
	}
}

// JSONFields returns the paths of all members that a value can have as JSON, behind a prefix.
func JSONFields(prefix string, v any) (all []string) {
	if m, ok := v.(map[string]any); ok {
		for name, value := range m {
			all = append(all, JSONFields(prefix+"."+name, value)...)
		}
		return all
	}
	return members(prefix, reflect.TypeOf(v))
}

func members(path string, t reflect.Type) (all []string) {
	if t == reflect.TypeFor[sensitive.Clean]() {
		t = reflect.TypeFor[sensitive.Entry]() // as which it is written
	}
	switch {
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
	case t.Kind() == reflect.Pointer:
		return members(path, t.Elem())
	case t.Kind() == reflect.Slice:
		return members(path+"[]", t.Elem())
	case t.Kind() == reflect.Map:
		return members(path+"{}", t.Elem())
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			switch name, _, _ := strings.Cut(f.Tag.Get("json"), ","); {
			case name == "" && f.Anonymous:
				all = append(all, members(path, f.Type)...)
			case name != "" && name != "-":
				all = append(all, members(path+"."+name, f.Type)...)
			}
		}
		return all
	}
	return []string{path}
}
