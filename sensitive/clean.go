package sensitive

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"unique"
)

// Clean is an entry that passed every rule of this package. Only [Filter] and UnmarshalJSON create
// one, and the zero value is an empty entry. Equal entries compare equal with == and share memory.
// Printing and logging omit the value, but the JSON encoding includes it.
type Clean struct {
	// The key and value are handles so that fmt prints only addresses when it cannot call Format, as for a
	// Clean in an unexported field.
	key, value unique.Handle[string]
	typ        Type
	isDefault  bool
}

func newClean(e Entry) Clean {
	return Clean{unique.Make(e.Key), unique.Make(e.Value), e.Type, e.IsDefault}
}

// Entry returns the entry.
func (c Clean) Entry() Entry {
	if c == (Clean{}) {
		return Entry{}
	}
	return Entry{c.key.Value(), c.value.Value(), c.typ, c.isDefault}
}

// String returns the entry without its value.
func (c Clean) String() string { return c.Entry().String() }

// Format prints String for every verb.
func (c Clean) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, c.String()) }

// LogValue returns String.
func (c Clean) LogValue() slog.Value { return slog.StringValue(c.String()) }

// MarshalJSON returns the JSON of the entry.
func (c Clean) MarshalJSON() ([]byte, error) { return json.Marshal(c.Entry()) }

// UnmarshalJSON decodes an entry. If Filter would withhold the entry, the result is the zero Clean
// and no error.
func (c *Clean) UnmarshalJSON(b []byte) error {
	e, ok := parseUnescapedEntry(string(b))
	if !ok && json.Unmarshal(b, &e) != nil {
		return errors.New("kcfg: the JSON is not a valid configuration entry") // json's error could quote a value
	}
	*c = Clean{}
	if checkEntry(e) == NotSensitive {
		*c = newClean(e)
	}
	return nil
}

// parseUnescapedEntry is a fast path that is several times faster than json.Unmarshal. It decodes only the
// exact output of MarshalJSON for an entry without spaces or escapes, and returns false for any other
// input.
func parseUnescapedEntry(text string) (e Entry, ok bool) {
	text, ok = strings.CutPrefix(text, `{"key":"`)
	key, text, _ := strings.Cut(text, `","value":"`)
	value, text, _ := strings.Cut(text, `","type":`)
	typ, isDefault, _ := strings.Cut(text, `,"isDefault":`)
	if !ok || !isVisibleASCII(key) || value != "" && !isVisibleASCII(value) || strings.ContainsAny(key, `"\`) || strings.ContainsAny(value, `"\`) ||
		len(typ) != 1 || typ[0] < '0' || typ[0] > '9' || isDefault != "true}" && isDefault != "false}" {
		return Entry{}, false
	}
	return Entry{key, value, Type(typ[0] - '0'), isDefault == "true}"}, true
}
