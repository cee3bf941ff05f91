package stored

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/sensitive"
)

// noteFields records in isSet whether each stored field below v has a value. If a pointer or list is empty, it
// visits a zero element, so that it sees every field of the types.
func noteFields(isSet map[string]bool, v reflect.Value) {
	if clean, ok := reflect.TypeAssert[sensitive.Clean](v); ok {
		v = reflect.ValueOf(clean.Entry()) // what it is stored as
	}
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && field.Tag.Get("json") != "-" {
				name := v.Type().String() + "." + field.Name
				isSet[name] = isSet[name] || !value.IsZero()
				noteFields(isSet, value)
			}
		}
	case reflect.Pointer:
		if v.IsNil() {
			v = reflect.New(v.Type().Elem())
		}
		noteFields(isSet, v.Elem())
	case reflect.Slice, reflect.Map:
		noteFields(isSet, reflect.Zero(v.Type().Elem()))
		for _, element := range v.Seq2() {
			noteFields(isSet, element)
		}
	}
}

func TestEveryStoredFieldHasASample(t *testing.T) {
	check := func(patterns []string, open func(name string) []any) {
		isSet := make(map[string]bool)
		for _, name := range find(t, patterns) {
			for _, value := range open(name) {
				noteFields(isSet, reflect.ValueOf(value))
			}
		}
		assert.NotEmpty(t, isSet, patterns)
		for field, ok := range isSet {
			assert.True(t, ok, "no sample in %v has %s; add a sample", patterns, field)
		}
	}
	check(reportSamples, func(name string) []any { return []any{readReports(t, name)} })
	check(overrideSamples, func(name string) []any {
		headers, overrides := readOverrides(t, name)
		return []any{headers, overrides}
	})
	check(overridesFileSamples, func(name string) []any { return []any{readOverridesFile(t, name)} })
	check(snapshotSamples, func(name string) []any { return []any{readSnapshot(t, name)} })
	check(rulesSamples, func(name string) []any { return []any{readRules(t, name)} })
}
