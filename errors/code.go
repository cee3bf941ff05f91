package errors

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

// These are the error codes that the proposals add. If a cluster uses different numbers, map them
// to these before calling [FromCode].
const (
	CodeConfigTooLarge             int16 = 900 // KIP-1324
	CodeResourceIdentifierTooLarge int16 = 901 // KIP-1233

	CodeUnknown int16 = -1 // UNKNOWN_SERVER_ERROR
)

// FromCode converts a broker's error code and message to a typed error, or to nil for code 0. Pass
// the request's configuration values as values to redact them from the message.
func FromCode(code int16, message string, values ...string) error {
	if message != "" {
		message = ": the broker says " + strconv.QuoteToASCII(redact(message, values))
	}
	return newError(code, message, true)
}

// Refused is like [FromCode] for a request that kcfg refused to send.
func Refused(code int16, message string, values ...string) error {
	if message != "" {
		quoted := strconv.QuoteToASCII(redact(strings.TrimPrefix(message, errtext.Prefix), values))
		message = ": " + strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
	}
	return newError(code, ": not sent"+message, message == "")
}

// newError returns the typed error for a code. If withDescription is set, the message includes Kafka's
// general description of the code.
func newError(code int16, detail string, withDescription bool) error {
	if code == 0 {
		return nil
	}
	var base baseError
	switch known := kerr.TypedErrorForCode(code); {
	case known.Code == code && !withDescription:
		base = baseError{known.Message, known}
	case known.Code == code:
		base = baseError{strings.TrimSuffix(known.Error(), "."), known}
	case code == CodeConfigTooLarge:
		base.text = "CONFIG_TOO_LARGE: the report exceeds the broker's client.configs.max.bytes or the readers' limit; push fewer keys"
	case code == CodeResourceIdentifierTooLarge:
		base.text = "RESOURCE_IDENTIFIER_TOO_LARGE: a name is too long"
	default: // kerr would report an unknown code as UNKNOWN_SERVER_ERROR
		base.text = fmt.Sprintf("unknown error code %d", code)
	}
	base.text += detail
	switch code {
	case CodeConfigTooLarge:
		return &ConfigTooLargeError{base}
	case CodeResourceIdentifierTooLarge, kerr.OffsetMetadataTooLarge.Code:
		return &IdentifierTooLargeError{baseError: base}
	case kerr.InvalidConfig.Code:
		return &InvalidConfigError{base}
	case kerr.PolicyViolation.Code:
		return &PolicyViolationError{base}
	case kerr.ClusterAuthorizationFailed.Code,
		kerr.TopicAuthorizationFailed.Code,
		kerr.GroupAuthorizationFailed.Code,
		kerr.TransactionalIDAuthorizationFailed.Code,
		kerr.DelegationTokenAuthorizationFailed.Code,
		kerr.SecurityDisabled.Code,
		kerr.SaslAuthenticationFailed.Code,
		kerr.IllegalSaslState.Code,
		kerr.UnsupportedSaslMechanism.Code:
		return &AuthorizationError{baseError: base}
	case kerr.UnsupportedVersion.Code:
		return &matchError{base.Error(), []error{ErrUnsupported, base.code}}
	}
	return &CodeError{base, code}
}
