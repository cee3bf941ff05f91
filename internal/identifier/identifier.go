// Package identifier checks names against the length limits of KIP-1233.
package identifier

import (
	"unicode/utf16"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// These are the values of client.IdentifierType that other packages use.
const (
	ClientID       = "client id"
	ConfigResource = "config resource"
	ACLPrincipal   = "ACL principal"

	member         = "member"
	offsetMetadata = "offset metadata"
)

// Check returns a *cfgerrors.IdentifierTooLargeError if value is too long for an identifier of type t.
func Check(t, value string) error {
	length, limit := len(value), 249
	switch t {
	case member:
		limit = 36
	case offsetMetadata:
		limit = 4096
	}
	if length > limit && t != offsetMetadata { // a character has at least one byte
		length = len(utf16.Encode([]rune(value)))
	}
	if length <= limit {
		return nil
	}
	return &cfgerrors.IdentifierTooLargeError{Type: t, Length: length, Limit: limit}
}
