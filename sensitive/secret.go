package sensitive

import (
	"crypto/subtle"
	"fmt"
	"io"
)

// Secret holds a string that must not be printed. Package fmt, loggers and encoders write [redacted] instead, or a memory
// address if they cannot call the Secret's methods. Compare secrets with Equal. The zero value holds the empty string.
// Decoders cannot fill a Secret, and some leave it empty without an error, so load a string and call [NewSecret].
type Secret struct {
	reveal func() string // a closure, because reflection could read the string from any other field type
}

// NewSecret returns a Secret that holds s.
func NewSecret(s string) Secret { return Secret{func() string { return s }} }

// Reveal returns the string.
func (s Secret) Reveal() string {
	if s.reveal == nil {
		return ""
	}
	return s.reveal()
}

// Equal reports whether two secrets hold the same string. Its running time depends only on their
// length.
func (s Secret) Equal(o Secret) bool {
	return subtle.ConstantTimeCompare([]byte(s.Reveal()), []byte(o.Reveal())) == 1
}

// String returns [redacted].
func (s Secret) String() string { return redacted }

// Format prints [redacted] for every verb.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, redacted) }

// MarshalText returns [redacted]. JSON, XML and slog use it.
func (s Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }
