package panics

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Logger calls an application's loggers, which may panic. Either logger may be nil.
type Logger struct {
	Dedicated kgo.Logger // the logger in kcfg's options
	Client    kgo.Logger // the kgo client's logger, which is used if Dedicated is nil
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
