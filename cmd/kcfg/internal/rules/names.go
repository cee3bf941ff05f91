package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// attributes are the names in conditions that are not keys, each with a value of its type.
var attributes = map[string]any{
	"producer": false, "consumer": false, "share": false, "admin": false, "silent": false, "inGroup": false,
	"software": "", "softwareVersion": "", "user": "", "host": "", "application": "",
	"owner": "", "severity": "", "violations": []string(nil), "overrides": []string(nil),
}

// nameOf returns the name of a key in Client.values. A key of the application has one that no
// attribute has.
func nameOf(key string) string {
	if pushconfig.TypeOf(key) == sensitive.Unknown {
		return `config("` + key + `")`
	}
	return key
}

// sample returns a value of the type that a name has in conditions, nil if it is unknown.
func sample(name string) any {
	if v, ok := attributes[name]; ok {
		return v
	}
	switch pushconfig.TypeOf(name) {
	case sensitive.Boolean:
		return false
	case sensitive.Int, sensitive.Short, sensitive.Long, sensitive.Double:
		return 0.0
	case sensitive.List:
		return []string(nil)
	case sensitive.Unknown:
		if !strings.HasPrefix(name, "config(") {
			return nil
		}
	}
	return ""
}

// form says in words what type a value has.
func form(value any) string {
	return map[string]string{
		"bool":               "true or false, without quotes",
		"float64":            "a number, without quotes",
		"string":             `a string, in quotes`,
		"[]string":           `a list, as in "x" in violations`,
		"*string":            "a string",
		"*time.Time":         "a date, such as 2027-01-31",
		"*map[string]string": "a mapping from library name to string",
		"*[]string":          "a list",
		"*[]yaml.Node":       "a list",
	}[fmt.Sprintf("%T", value)]
}

// knownNames returns the attributes and the keys of Kafka's clients.
func knownNames() []string { return append(slices.Sorted(maps.Keys(attributes)), pushconfig.Keys()...) }

// suggest returns a question for the name that is most like a wrong one, or the other text if
// none is.
func suggest(wrong string, names []string, other string) string {
	least := len(wrong)/3 + 1
	for _, name := range names {
		d := distance(wrong, name)
		if strings.HasPrefix(name, wrong+".") {
			d = 1
		}
		if d < least {
			least, other = d, "did you mean "+name+"?"
		}
	}
	return other
}

// Misspelled returns the key of Kafka that an unknown key almost is, "" for none.
func Misspelled(key string) (right string) {
	key = strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(key))
	least := 2 + min(1, len(key)/7)
	for _, name := range pushconfig.Keys() {
		stem, timed := strings.CutSuffix(name, ".ms")
		d := distance(key[:min(len(key), 100)], name)
		if timed && strings.HasPrefix(key+".", stem+".") || name == key+".type" || name == key+".per.connection" {
			d = min(d, 1)
		}
		if d < least {
			least, right = d, name
		}
	}
	return right
}

// distance returns how many letters to insert, remove or replace to make b of a.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		corner := row[0]
		row[0]++
		for j := range len(b) {
			d := corner
			if a[i] != b[j] {
				d = 1 + min(corner, row[j], row[j+1])
			}
			corner, row[j+1] = row[j+1], d
		}
	}
	return row[len(b)]
}
