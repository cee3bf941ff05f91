package sensitive

import "strconv"

// Reason explains why an entry is withheld.
type Reason uint8

// These are the reasons. If several apply, the first is returned, and the key is checked before the
// value.
const (
	NotSensitive     Reason = iota // no rule applies
	ReasonPrefix                   // the key starts with sasl., security. or ssl., with any separator
	ReasonInfix                    // the key contains .sasl., .security. or .ssl., with any separators
	ReasonSuffix                   // the key ends in .class or .classes
	ReasonType                     // the type is PASSWORD, CLASS or not a Kafka type
	ReasonCustom                   // the type is Unknown
	ReasonCharacters               // the key is empty, or not printable ASCII without spaces
	ReasonTooLong                  // the key or the value has more than 32,767 bytes
	ReasonWord                     // the key contains a word that suggests a secret
	ReasonValue                    // the value, or a value inside the key, looks like a credential
	ReasonEncoding                 // the value is not valid UTF-8
	ReasonMismatch                 // the type is BOOLEAN or numeric, and the value is not
)

var reasonTexts = [...]string{
	NotSensitive:     "not sensitive",
	ReasonPrefix:     "key starts with sasl., security. or ssl.",
	ReasonInfix:      "key contains .sasl., .security. or .ssl.",
	ReasonSuffix:     "key ends in .class or .classes",
	ReasonType:       "values of this type are never sent",
	ReasonCustom:     "key is unknown to Kafka and has no type",
	ReasonCharacters: "key is not printable ASCII without spaces",
	ReasonTooLong:    "key or value is longer than 32767 bytes",
	ReasonWord:       "key contains a word that suggests a secret",
	ReasonValue:      "value looks like a credential",
	ReasonEncoding:   "value is not valid UTF-8",
	ReasonMismatch:   "value does not match its type (BOOLEAN if the type is unset)",
}

// String returns the reason in words, such as: key ends in .class or .classes.
func (r Reason) String() string {
	if int(r) < len(reasonTexts) {
		return reasonTexts[r]
	}
	return "reason " + strconv.Itoa(int(r))
}

// MarshalText returns String.
func (r Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }
