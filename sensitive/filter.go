package sensitive

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Held describes an entry that [Filter] withheld. It does not contain the value.
type Held struct {
	// Key is the whole key, also in JSON. It can contain a secret if the application split a line in the wrong place,
	// so log the result of String instead.
	Key    string `json:"key"`
	Type   Type   `json:"type"`
	Reason Reason `json:"reason"`
	Length int    `json:"length"` // the length of the value in bytes
}

// String returns a line such as:
//
//	db.password (STRING) is withheld: key contains a word that suggests a secret
//
// The key is cut at its first colon, equals sign or white space, because a secret may follow. "..." marks the cut.
func (h Held) String() string {
	return fmt.Sprintf("%s (%s) is withheld: %s", errtext.Key(h.Key, true), h.Type, h.Reason)
}

// LogValue returns String.
func (h Held) LogValue() slog.Value { return slog.StringValue(h.String()) }

// Filter splits entries into those that may be reported and those that are withheld, preserving
// their order. It applies [Check] and [CheckValue] to each entry, but uses [CheckName] for the
// values of client.id and group.instance.id, and [CheckIdentity] for other keys that hold a name,
// such as group.id. It also withholds a value that does not match its type.
func Filter(entries ...Entry) (clean []Clean, withheld []Held) {
	for _, e := range entries {
		if reason := checkEntry(e); reason != NotSensitive {
			withheld = append(withheld, Held{Key: e.Key, Type: e.Type, Reason: reason, Length: len(e.Value)})
			continue
		}
		clean = append(clean, newClean(e))
	}
	return clean, withheld
}

// CheckString returns the reason why [Filter] withholds an entry of type STRING, or NotSensitive. Use it to test
// the keys and values that an application passes to client.ExtraConfig with [String].
func CheckString(key, value string) Reason {
	return checkEntry(Entry{Key: key, Value: value, Type: String})
}

func checkEntry(e Entry) Reason {
	if r := Check(e.Key, e.Type); r != NotSensitive {
		return r
	}
	// Check allows max.tokens as a quantity, but only the value shows whether it is one.
	if (e.Type == String || e.Type == List) && e.Value != "" && listsSecrets(e.Key, e.Value) {
		return ReasonWord
	}
	kind := configValue
	switch {
	case e.Key == "client.id" || e.Key == "group.instance.id":
		kind = clientID
	case slices.Contains([]string{"group.id", "transactional.id", "application.id", "client.rack"}, e.Key):
		kind = identity
	case !isSimpleName(e.Value) && holdsName(e.Key): // on simple names, the kinds differ only for options, and holdsName is slow
		kind = kindByShape(e.Value)
	}
	if r := checkText(e.Value, kind); r != NotSensitive {
		return r
	}
	if !e.Type.matches(e.Value) {
		return ReasonMismatch
	}
	return NotSensitive
}
