package textfile

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/joined"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// ContentHint describes a value for which IsContent is true.
const ContentHint = "looks like a file's content or a secret"

// IsContent reports whether a file's name may instead be a file's content, such as a private key from a CI variable.
// No error may show such a name. It is no reason to refuse the name, because real paths can match too.
func IsContent(path string) bool {
	path = strings.TrimRight(path, "\r\n") // as from a script with Windows line endings
	return strings.ContainsAny(path, "\r\n") || sensitive.CheckIdentity(path) != sensitive.NotSensitive
}

// Name returns as much of a path as a message may show.
func Name(path string) string {
	if !IsContent(path) {
		return path
	}
	if own := pathBeforeSetting(path); own != "" {
		return own + "..."
	}
	return "[redacted]"
}

// contentError is the error for a path that could not be used, and that IsContent.
type contentError struct {
	source string // the flag, argument or key; empty if the caller's prefix names it
	path   string
	cause  error
}

func (e *contentError) Error() string {
	expected := "expected a file's name"
	if e.source != "" {
		expected += " for " + e.source
	}
	if own := pathBeforeSetting(e.path); own != "" {
		return fmt.Sprintf("unable to read %q...: %v; %s", own, e.cause, expected)
	}
	return fmt.Sprintf("%s, but the value %s: %v", expected, ContentHint, e.cause)
}

func (e *contentError) Unwrap() error { return e.cause }

// pathBeforeSetting returns the text before the first setting that a path has taken in. It returns "" if there is no
// such setting, or if that text IsContent too.
func pathBeforeSetting(path string) string {
	own, rest := joined.Cut(path)
	if rest == "" {
		return ""
	}
	firstLine, more, _ := strings.Cut(own, "\n")
	if key, _, _ := strings.Cut(more, "="); pushconfig.TypeOf(key) != sensitive.Unknown { // Cut passes a key without a dot, such as acks
		own = firstLine
	}
	if IsContent(own) {
		return ""
	}
	return own
}

// readError adds the path to err, without repeating the path of a PathError. It returns nil for nil.
func readError(path string, err error) error {
	if err == nil {
		return nil
	}
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		err = p.Err
	}
	if IsContent(path) {
		return &contentError{path: path, cause: err}
	}
	return fmt.Errorf("unable to read %s: %w", strconv.Quote(path), err)
}

// WithSource makes an error name the flag, argument or key that gave path, if it cannot show path itself. That applies to
// the errors of this package and of package os. It returns any other error unchanged, including nil.
func WithSource(err error, source, path string) error {
	if e, ok := errors.AsType[*contentError](err); ok && e.path == path {
		return &contentError{source, path, e.cause}
	}
	if p, ok := errors.AsType[*fs.PathError](err); ok && IsContent(path) {
		return &contentError{source, path, p.Err}
	}
	return err
}
