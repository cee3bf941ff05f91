// Package identifier checks names against the length limits of KIP-1233.
package identifier

import (
	"unicode/utf16"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// These are the values of client.IdentifierType that this package needs. Only those that other packages use
// are exported.
const (
	ClientID       = "client id"
	ConfigResource = "config resource"
	ACLPrincipal   = "ACL principal"

	member         = "member"
	offsetMetadata = "offset metadata"
)

// Check returns a *cfgerrors.IdentifierTooLargeError if value is too long for an identifier of type t.
func Check(t, value string) error {
	length := len(value)
	limit := 249
	switch t {
	case member:
		limit = 36
	case offsetMetadata:
		limit = 4096
	}
	// Except for offset metadata, the limits count UTF-16 code units. A string never has more code units
	// than bytes, so only a value that exceeds the limit in bytes needs to be converted.
	if length > limit && t != offsetMetadata {
		length = len(utf16.Encode([]rune(value)))
	}
	if length <= limit {
		return nil
	}
	return &cfgerrors.IdentifierTooLargeError{Type: t, Length: length, Limit: limit}
}
