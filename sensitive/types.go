package sensitive

import (
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Type is Kafka's ConfigDef.Type, the data type of a key. Its numbers are those of KIP-1324, which
// differ from the numbers that DescribeConfigs uses (kmsg.ConfigType).
type Type int8

// These are the types. Entries of type Class or Password are always withheld.
//
// String does not mark a secret. It is an ordinary string, which is sent unless [Filter] recognizes a secret. Use Password
// for a secret. Other entries and names that contain a Password of at least 6 bytes are withheld too.
const (
	Boolean Type = iota
	String
	Int
	Short
	Long
	Double
	List
	Class
	Password

	// Unknown is the type of a key that Kafka does not define. Entries of this type are always
	// withheld.
	Unknown Type = -1
)

var typeNames = [...]string{"BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}

// String returns the name of the type in Kafka, such as BOOLEAN.
func (t Type) String() string {
	if t >= 0 && int(t) < len(typeNames) {
		return typeNames[t]
	}
	return "UNKNOWN"
}

// matches reports whether a value has the syntax of the type. An empty value means that the key
// is unset, and matches every type.
func (t Type) matches(value string) bool {
	value = strings.TrimSpace(value)
	if value == "" {
		return true
	}
	switch t {
	case Boolean:
		return isOneOf(value, "true", "false")
	case Int, Short, Long:
		_, err := strconv.ParseInt(value, 10, 64)
		return err == nil
	case Double:
		_, err := strconv.ParseFloat(value, 64)
		return err == nil
	default:
		return true
	}
}

// Entry is one configuration key and value of a client. Printing and logging omit the value, but
// the JSON encoding includes it.
//
// Package fmt does not call methods on unexported fields. A struct that stores an Entry in an
// unexported field needs its own Format method to hide the value.
type Entry struct {
	Key       string `json:"key"`
	Value     string `json:"value"` // in Kafka's string format
	Type      Type   `json:"type"`  // required: the zero value is Boolean
	IsDefault bool   `json:"isDefault"`
}

const redacted = "[redacted]"

// String returns the entry without its value. If [Filter] would withhold the entry, the key is cut as in [Held.String].
func (e Entry) String() string {
	hidesKey := !isSimpleName(e.Key) && checkEntry(e) != NotSensitive // a simple name has nothing to cut
	return fmt.Sprintf("%s=%s (%s, default %t)", errtext.Key(e.Key, hidesKey), redacted, e.Type, e.IsDefault)
}

// Format prints String for every verb.
func (e Entry) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, e.String()) }

// LogValue returns String.
func (e Entry) LogValue() slog.Value { return slog.StringValue(e.String()) }
