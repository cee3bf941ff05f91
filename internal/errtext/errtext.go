// Package errtext gives the errors of the public packages exactly one "kcfg: " prefix, and formats configuration keys
// for errors and logs.
package errtext

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// Prefix starts the message of every error that a public function returns.
const Prefix = "kcfg: "

// Public returns err with Prefix at the start of its message, and without the prefixes of the errors
// that it wraps. It returns err itself if err is nil or its message is already correct. It also
// returns context.Canceled and context.DeadlineExceeded unchanged, because programs compare them with ==.
func Public(err error) error {
	if err == nil || err == context.Canceled || err == context.DeadlineExceeded { //nolint:errorlint // only the bare values
		return err
	}
	text := Prefix + Message(err)
	if text == err.Error() {
		return err
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return &joinedError{text, joined.Unwrap()}
	}
	return &wrappedError{text, err}
}

// Errorf is fmt.Errorf followed by Public.
func Errorf(format string, args ...any) error { return Public(fmt.Errorf(format, args...)) }

// Join is errors.Join followed by Public, for errors that are not nil. Public alone would copy the whole text for each
// cause, which takes too long for thousands of them.
func Join(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	lines := make([]string, len(errs))
	for i, err := range errs {
		lines[i] = Message(err)
	}
	return &joinedError{Prefix + strings.Join(lines, "\n"), errs}
}

// Matching returns an error with the given message that errors.Is also matches with each of others.
func Matching(text string, others ...error) error { return &joinedError{text, others} }

// ContextError returns an error that matches both the error and the cause of a context that has ended.
func ContextError(ctx context.Context) error {
	if cause := context.Cause(ctx); !errors.Is(cause, ctx.Err()) {
		return fmt.Errorf("%w (%w)", ctx.Err(), cause)
	}
	return context.Cause(ctx)
}

// Message returns the message of err without any prefix. It follows the wrapped errors instead of
// searching for Prefix, which can also be part of a name or a broker's message.
func Message(err error) string {
	var causes []error
	switch e := err.(type) { //nolint:errorlint // this function walks the tree itself
	case interface{ Unwrap() error }:
		causes = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	}
	text := err.Error()
	for _, cause := range causes {
		if cause != nil {
			text = strings.Replace(text, cause.Error(), Message(cause), 1)
		}
	}
	return strings.TrimPrefix(text, Prefix)
}

type wrappedError struct {
	text  string
	cause error
}

func (e *wrappedError) Error() string { return e.text }
func (e *wrappedError) Unwrap() error { return e.cause }

// joinedError lets callers list the errors of an errors.Join.
type joinedError struct {
	text   string
	causes []error
}

func (e *joinedError) Error() string   { return e.text }
func (e *joinedError) Unwrap() []error { return e.causes }

// Key formats a configuration key for a message. It is like QuoteKey, but adds quotes only to a key that is long or
// could forge a log line.
func Key(key string, withheld bool) string {
	isInvisible := func(r rune) bool { return r <= ' ' || r > '~' }
	if key == "" || len(key) > maxKeyBytes || strings.ContainsFunc(key, isInvisible) {
		return QuoteKey(key, withheld)
	}
	start, ellipsis := cutKey(key, withheld)
	return start + ellipsis
}

// QuoteKey quotes a configuration key, and truncates a long one. A key that the sensitive filter withholds may be a whole
// line such as "sasl.password: x", so it is cut at its first colon, equals sign or white space. "..." marks a cut.
func QuoteKey(key string, withheld bool) string {
	start, ellipsis := cutKey(key, withheld)
	return strconv.QuoteToASCII(start) + ellipsis
}

const maxKeyBytes = 256

func cutKey(key string, withheld bool) (start, ellipsis string) {
	start = key[:min(len(key), maxKeyBytes)]
	if withheld {
		start = KeyStart(start)
	}
	if len(start) < len(key) {
		ellipsis = "..."
	}
	return start, ellipsis
}

// KeyStart returns a key up to its first colon, equals sign or white space.
func KeyStart(key string) string {
	if i := strings.IndexFunc(key, isSeparator); i >= 0 {
		return key[:i]
	}
	return key
}

func isSeparator(r rune) bool { return r == ':' || r == '=' || unicode.IsSpace(r) }
