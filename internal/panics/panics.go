// Package panics converts panics to errors, so that a goroutine started by kcfg cannot crash the
// application.
package panics

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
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
