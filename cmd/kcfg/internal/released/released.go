// Package released tests compatibility with the released commit: the current code must read the files and
// records that the release wrote, and both versions' programs must work together. Tests in other packages use
// its helpers to check that the names which scripts and dashboards rely on still exist.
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

// CheckList checks that current contains every line of the calling package's testdata/released. To add new
// names to that file after a release, delete the file and run the test.
func CheckList(t *testing.T, current []string) {
	t.Helper()
	const file = "testdata/released"
	releasedList, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		slices.Sort(current)
		assert.NoError(t, os.WriteFile(file, []byte(strings.Join(slices.Compact(current), "\n")+"\n"), 0o644))
	}
	require.NoError(t, err)
	for line := range strings.Lines(string(releasedList)) {
		assert.True(t, slices.Contains(current, strings.TrimSpace(line)), "users of the release need this: %s", line)
	}
}

// JSONFields returns the path of every field that v can have in JSON. Each path starts with prefix.
func JSONFields(prefix string, v any) (all []string) {
	if m, ok := v.(map[string]any); ok {
		for name, value := range m {
			all = append(all, JSONFields(prefix+"."+name, value)...)
		}
		return all
	}
	return fieldPaths(prefix, reflect.TypeOf(v))
}

func fieldPaths(path string, t reflect.Type) (all []string) {
	if t == reflect.TypeFor[sensitive.Clean]() {
		t = reflect.TypeFor[sensitive.Entry]() // Clean is marshaled as an Entry
	}
	switch {
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
	case t.Kind() == reflect.Pointer:
		return fieldPaths(path, t.Elem())
	case t.Kind() == reflect.Slice:
		return fieldPaths(path+"[]", t.Elem())
	case t.Kind() == reflect.Map:
		return fieldPaths(path+"{}", t.Elem())
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			switch name, _, _ := strings.Cut(f.Tag.Get("json"), ","); {
			case name == "" && f.Anonymous:
				all = append(all, fieldPaths(path, f.Type)...)
			case name != "" && name != "-":
				all = append(all, fieldPaths(path+"."+name, f.Type)...)
			}
		}
		return all
	}
	return []string{path}
}
