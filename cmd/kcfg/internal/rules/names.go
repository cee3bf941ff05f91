package rules

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/spelling"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// attributes lists the names in conditions that are not configuration keys, each with a value of its type.
var attributes = map[string]any{
	"producer": false, "consumer": false, "share": false, "admin": false, "silent": false, "inGroup": false,
	"software": "", "softwareVersion": "", "user": "", "host": "", "application": "",
	"owner": "", "severity": "", "violations": []string(nil), "overrides": []string(nil),
}

// overrideStates has the values that the attribute overrides can contain.
var overrideStates = []string{"applied", "failing", "idle", "pending", "refused", "not applicable"}

// keySamples has a value of the type that each of Kafka's keys has in conditions.
var keySamples = func() map[string]any {
	samples := make(map[string]any)
	for _, key := range pushconfig.Keys() {
		switch pushconfig.TypeOf(key) {
		case sensitive.Boolean:
			samples[key] = false
		case sensitive.Int, sensitive.Short, sensitive.Long, sensitive.Double:
			samples[key] = 0.0
		case sensitive.List:
			samples[key] = []string(nil)
		default:
			samples[key] = ""
		}
	}
	return samples
}()

// valueName returns the name under which Client.values stores a key. A custom key is stored as config("key"),
// so that it cannot collide with an attribute.
func valueName(key string) string {
	if keySamples[key] == nil {
		return `config("` + key + `")`
	}
	return key
}

// sampleValue returns a value of the type that a name has in conditions, or nil if the name is unknown.
func sampleValue(name string) any {
	if v, ok := keySamples[name]; ok {
		return v
	}
	if strings.HasPrefix(name, "config(") {
		return ""
	}
	return attributes[name]
}

// describeType describes the type of a value for an error message.
func describeType(value any) string {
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

// suggest returns "did you mean NAME?" for the name that is closest to a misspelled name. It returns fallback
// if no name is close.
func suggest(misspelled string, names []string, fallback string) string {
	found := spelling.Closest(misspelled, names, len(misspelled)/3)
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, misspelled+".") }); i >= 0 {
		found = names[i:] // a missing last part, such as ".ms"
	}
	if len(found) == 0 {
		return fallback
	}
	return "did you mean " + found[0] + "?"
}

// Misspelled returns the Kafka key that an unknown key is probably a misspelling of, or "" if no key is
// close.
func Misspelled(key string) string {
	key = strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(key))
	if IsRequiredAcks(key) {
		return "acks"
	}
	// Accept one edit, or two edits in a key of at least 7 characters, or two swapped letters.
	if found := spelling.Closest(key, pushconfig.Keys(), 1+min(1, len(key)/7)); len(found) > 0 {
		return found[0]
	}
	if found := spelling.Closest(key, pushconfig.Keys(), 2); len(found) > 0 && slices.Equal(sortedLetters(key), sortedLetters(found[0])) {
		return found[0]
	}
	// Also accept a missing or wrong last part, as in "linger" or "linger.sec".
	for _, name := range pushconfig.Keys() {
		stem, isDuration := strings.CutSuffix(name, ".ms")
		if isDuration && strings.HasPrefix(key+".", stem+".") || name == key+".type" || name == key+".per.connection" {
			return name
		}
	}
	return ""
}

// requiredAcks matches the names that other libraries and frameworks have for acks.
var requiredAcks = regexp.MustCompile(`(?i)^(request[._-]?)?required?[._-]?acks?$`)

// IsRequiredAcks reports whether a key is a spelling of "required acks".
func IsRequiredAcks(key string) bool { return requiredAcks.MatchString(key) }

func sortedLetters(s string) []byte { return slices.Sorted(slices.Values([]byte(s))) }
