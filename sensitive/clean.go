package sensitive

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"unique"
)

// Clean is an entry that passed every rule of this package. Only [Filter] and UnmarshalJSON create
// one, and the zero value is an empty entry. Equal entries compare equal with == and share memory.
// Printing and logging omit the value, but the JSON encoding includes it.
type Clean struct {
	// text is the key followed by the value. It is a handle so that fmt prints only an address when it cannot
	// call Format, as for a Clean in an unexported field.
	text      unique.Handle[string]
	keyBytes  int32
	typ       Type
	isDefault bool
}

func newClean(e Entry) Clean {
	return Clean{unique.Make(e.Key + e.Value), int32(len(e.Key)), e.Type, e.IsDefault}
}

// Entry returns the entry.
func (c Clean) Entry() Entry {
	if c == (Clean{}) {
		return Entry{}
	}
	text := c.text.Value()
	return Entry{text[:c.keyBytes], text[c.keyBytes:], c.typ, c.isDefault}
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
	decoded, ok := parseUnescapedEntry(b)
	if !ok {
		var e Entry
		if json.Unmarshal(b, &e) != nil {
			return errors.New("kcfg: the JSON is not a valid configuration entry") // json's error could quote a value
		}
		decoded = newClean(e)
	}
	*c = Clean{}
	if checkEntry(decoded.Entry()) == NotSensitive {
		*c = decoded
	}
	return nil
}

// parseUnescapedEntry is a fast path that is several times faster than json.Unmarshal. It decodes only the
// exact output of MarshalJSON for an entry without spaces or escapes, and returns false for any other
// input. The result has not passed the filter yet.
func parseUnescapedEntry(b []byte) (unchecked Clean, ok bool) {
	b, hasKey := bytes.CutPrefix(b, []byte(`{"key":"`))
	key, b := cutUnescaped(b)
	b, hasValue := bytes.CutPrefix(b, []byte(`","value":"`))
	value, b := cutUnescaped(b)
	b, hasType := bytes.CutPrefix(b, []byte(`","type":`))
	if !hasKey || !hasValue || !hasType || len(b) == 0 || b[0] < '0' || b[0] > '9' {
		return Clean{}, false
	}
	isDefault := string(b[1:]) == `,"isDefault":true}`
	if !isDefault && string(b[1:]) != `,"isDefault":false}` {
		return Clean{}, false
	}
	text := append(append(make([]byte, 0, 128), key...), value...) // on the stack
	return Clean{unique.Make(string(text)), int32(len(key)), Type(b[0] - '0'), isDefault}, true
}

// cutUnescaped slices b before its first byte that is a quote, a backslash or not visible ASCII.
func cutUnescaped(b []byte) (text, rest []byte) {
	for i, c := range b {
		if isNotVisibleASCII(rune(c)) || c == '"' || c == '\\' {
			return b[:i], b[i:]
		}
	}
	return b, nil
}
