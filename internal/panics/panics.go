// Package panics converts panics to errors, so that a goroutine started by kcfg cannot crash the
// application.
package panics

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Error describes a recovered panic. It omits the panic's value, which may contain a secret,
// unless the Go runtime created that value.
type Error struct {
	// Stack is the stack trace of the panic, without function arguments.
	Stack   string
	message string
}

// Error returns what panicked, and the type of the value or the runtime's message.
func (e *Error) Error() string { return e.message }

// Handler receives recovered panics. It must not panic itself.
type Handler func(*Error)

// Recover must be deferred directly. It stops a panic, stores it in *err unless err is nil, and calls the
// handler. source names the code that panicked in the error's message, such as "the logger".
func (h Handler) Recover(source string, err *error) { //nolint:gocritic // err points to a result of the caller
	value := recover() //nolint:revive // callers defer Recover
	if value == nil {
		return
	}
	argumentLists := regexp.MustCompile(`(?m)\([^()\n]+\)$`)
	recovered := &Error{
		Stack:   argumentLists.ReplaceAllString(string(debug.Stack()), "(...)"),
		message: "panic in " + source + ": " + describeValue(value),
	}
	if err != nil {
		*err = recovered
	}
	h(recovered)
}

// Run calls f and recovers a panic in it.
func (h Handler) Run(source string, f func()) {
	defer h.Recover(source, nil)
	f()
}

// Call returns the error of f, or an *Error if f panics.
func (h Handler) Call(source string, f func() error) (err error) {
	defer h.Recover(source, &err)
	return f()
}

func describeValue(value any) string {
	typeName := fmt.Sprintf("%T", value)
	fromRuntime := strings.HasPrefix(strings.TrimPrefix(typeName, "*"), "runtime.")
	if err, ok := value.(runtime.Error); ok && fromRuntime {
		return fmt.Sprint(err)
	}
	return "value of type " + typeName + " withheld"
}

// Logger calls an application's loggers, which may panic. Either logger may be nil.
type Logger struct {
	Dedicated kgo.Logger // the logger in kcfg's options
	Client    kgo.Logger // the kgo client's logger, which is used if Dedicated is nil
}

// IsSet reports whether the application has a logger.
func (l Logger) IsSet() bool { return l.Dedicated != nil || l.Client != nil }

// OrSlog returns l, or a Logger that passes warnings and errors to slog.Default if l has no logger, as is kgo's default.
func (l Logger) OrSlog() Logger {
	if !l.IsSet() {
		l.Client = defaultSlog{}
	}
	return l
}

type defaultSlog struct{}

// Level implements kgo.Logger.
func (defaultSlog) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger.
func (defaultSlog) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	slogLevel := slog.LevelWarn
	if level == kgo.LogLevelError {
		slogLevel = slog.LevelError
	}
	slog.Default().Log(context.Background(), slogLevel, msg, keyvals...)
}

// Log logs a line. If the logger panics, Log tries to log that panic.
func (l Logger) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	l.LogOr(l.Panic, level, msg, keyvals...)
}

// LogOr logs a line, and calls onPanic if the logger panics.
func (l Logger) LogOr(onPanic Handler, level kgo.LogLevel, msg string, keyvals ...any) {
	defer onPanic.Recover("the logger", nil)
	if logger := cmp.Or(l.Dedicated, l.Client); logger != nil && logger.Level() >= level {
		logger.Log(level, msg, keyvals...)
	}
}

// Panic is a Handler that logs the panic as an error.
func (l Logger) Panic(err *Error) { l.PanicAt(kgo.LogLevelError, err) }

// PanicAt logs a panic with its stack. If Dedicated panics too, it falls back to the client's logger.
func (l Logger) PanicAt(level kgo.LogLevel, err *Error) {
	fallBack := func(*Error) {
		if l.Dedicated != nil {
			Logger{Client: l.Client}.PanicAt(level, err)
		}
	}
	l.LogOr(fallBack, level, "kcfg: recovered from a panic", "err", err, "stack", err.Stack)
}
