package errors

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

var (
	// ErrUnsupported is returned if the cluster offers no way to report configurations
	// or to override them. It is also an errors.ErrUnsupported.
	ErrUnsupported error = &matchError{
		"kcfg: the cluster does not support this operation; run kcfg setup to create the topics",
		[]error{errors.ErrUnsupported},
	}

	// ErrClosed is returned by calls on a closed client, and by those that Close ended.
	ErrClosed = errors.New("kcfg: the client is closed")

	// ErrDuplicateResource is returned for a resource that occurs more than once in a
	// call. It is also a kerr.InvalidRequest, which a broker would answer.
	ErrDuplicateResource error = &matchError{
		"kcfg: the resource occurs more than once in the call; combine its changes",
		[]error{kerr.InvalidRequest},
	}
)

// matchError also matches other errors.
type matchError struct {
	text   string
	others []error
}

func (e *matchError) Error() string   { return e.text }
func (e *matchError) Unwrap() []error { return e.others }

// baseError is an error with a code of Kafka. FromCode and Refused make it.
type baseError struct {
	text string
	code error // the *kerr.Error of the code, nil if kerr does not know it
}

func (e *baseError) Error() string { return "kcfg: " + e.text }

// Unwrap returns the *kerr.Error of the code, nil if kerr does not know it.
func (e *baseError) Unwrap() error { return e.code }

// ConfigTooLargeError is CONFIG_TOO_LARGE (KIP-1324): the report exceeds the broker's
// client.configs.max.bytes.
type ConfigTooLargeError struct{ baseError }

// InvalidConfigError is INVALID_CONFIG: a key or a value is invalid, or a policy of the
// broker refused it.
type InvalidConfigError struct{ baseError }

// PolicyViolationError is POLICY_VIOLATION (KIP-133): a policy of the cluster, or the
// AlterPolicy of the application, refused the change.
type PolicyViolationError struct{ baseError }

// CodeError is any other error code.
type CodeError struct {
	baseError
	Code int16
}

// AuthorizationError is any of Kafka's authorization and authentication codes.
type AuthorizationError struct {
	baseError

	// Operation is the missing ACL operation, such as AlterConfigs, and Resource what it
	// is missing on, such as: topic "orders". Both are empty if they are not known.
	Operation, Resource string
}

func (e *AuthorizationError) Error() string {
	if e.Operation == "" {
		return e.baseError.Error()
	}
	return fmt.Sprintf("%s; the user needs %s on %s", e.baseError.Error(), e.Operation, e.Resource)
}

// WithOperation adds the missing operation to the *AuthorizationError in err, unless it
// has one or the user could not authenticate. It returns err. Call it before err is
// wrapped.
func WithOperation(err error, operation, resource string) error {
	e, ok := errors.AsType[*AuthorizationError](err)
	if !ok || e.Operation != "" {
		return err
	}
	if code, ok := errors.AsType[*kerr.Error](e.code); ok && strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED") {
		e.Operation, e.Resource = operation, resource
	}
	return err
}

// IdentifierTooLargeError is returned for a name that is longer than KIP-1233 or the wire
// format allows. It does not hold the name.
type IdentifierTooLargeError struct {
	baseError

	Type string // such as group, empty if only the broker knows
	// Length and Limit are in UTF-16 code units for the limits of KIP-1233, and in bytes
	// for offset metadata and the wire format. They are 0 if they are not known.
	Length, Limit int
}

func (e *IdentifierTooLargeError) Error() string {
	switch {
	case e.Type == "":
		return e.baseError.Error()
	case e.Length == 0:
		return fmt.Sprintf("kcfg: the %s identifier is too large", e.Type)
	}
	return fmt.Sprintf("kcfg: the %s identifier is too large: length %d, limit %d; use a shorter one", e.Type, e.Length, e.Limit)
}

// ReadOnlyConfigError is returned for keys that cannot be altered while the broker runs.
// None of the alteration was applied. Kafka has no error code for it.
type ReadOnlyConfigError struct {
	Resource string // such as: broker 1
	Keys     []string
	Err      error // what the broker answered
}

func (e *ReadOnlyConfigError) Error() string {
	text := fmt.Sprintf("kcfg: %s of %s cannot be altered while the broker runs; edit the properties file and restart the broker",
		strings.Join(e.Keys, ", "), e.Resource)
	if e.Err != nil {
		text += " (" + errtext.Message(e.Err) + ")"
	}
	return text
}

func (e *ReadOnlyConfigError) Unwrap() error { return e.Err }

// NotSetUpError is returned for a topic of kcfg that is missing, damaged or of another
// cluster. The overrides in force stay.
type NotSetUpError struct {
	Topic   string
	Reason  string // what is wrong and what to do
	Missing bool   // there is no topic of this name
}

func (e *NotSetUpError) Error() string {
	return fmt.Sprintf("kcfg: topic %q is not set up: %s", e.Topic, e.Reason)
}

// ConflictError is returned for a change of an override that has a newer one. Nothing was
// written.
type ConflictError struct {
	Entity, Key string // such as: user "alice", and acks
	Change      int64  // the id of the newer change
	By          string // who made it
}

func (e *ConflictError) Error() string {
	return fmt.Sprintf("kcfg: %s of %s has a newer change, %d by %s; review it with kcfg history first", e.Key, e.Entity, e.Change, strconv.QuoteToASCII(e.By))
}
