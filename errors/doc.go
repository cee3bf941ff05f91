// Package errors defines kcfg's errors. Applications need only [NotSetUpError], [AuthorizationError], [ErrNoUser],
// [ErrClosed] and [Retriable], to tell why a client cannot sync. Most other errors come from package admin, and the other
// functions are for kcfg itself.
//
// Import the package as cfgerrors to avoid a clash with the standard library:
//
//	import cfgerrors "github.com/kcfg-go/kcfg/errors"
//
// Match errors with errors.Is and errors.AsType, because messages can change. An error with a Kafka error code
// unwraps to the corresponding *kerr.Error.
//
// Messages start with a single "kcfg: " prefix. They quote at most 256 bytes of a broker's message,
// with the request's configuration values redacted if the message repeats them whole. The message of a [rejected push]
// can keep values that have passed the filter.
//
// [rejected push]: https://github.com/kcfg-go/kcfg/blob/HEAD/docs/proposals.md#what-a-rejected-push-logs
package errors
