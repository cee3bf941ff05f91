// Package errors defines kcfg's errors. Import it as cfgerrors to avoid a clash with the standard
// library:
//
//	import cfgerrors "github.com/kcfg-go/kcfg/errors"
//
// Match errors with errors.Is and errors.AsType, because messages can change. Use [Retriable] to
// detect transient errors. An error with a Kafka error code unwraps to the corresponding
// *kerr.Error.
//
// Messages start with a single "kcfg: " prefix. They quote at most 256 bytes of a broker's message,
// with the request's configuration values redacted.
package errors
