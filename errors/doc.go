// Package errors defines kcfg's errors. Applications need only [NotSetUpError], [AuthorizationError], [ErrNoUser],
// [ErrClosed] and [Retriable], to tell why a client cannot sync. Most other errors come from package admin, and the other
// functions are for kcfg itself.
//
// A cause normally has the same error in a client's Status, from Refresh and WaitForOverrides, and in its Failed hook. If only
// the overrides topic is missing, just Status.PollErr and WaitForOverrides say so, because a reports-only cluster looks the same.
// Test for the causes in this order:
//
//   - The user lacks an ACL. The error is an [*AuthorizationError] that names the ACL, and matches
//     kerr.TopicAuthorizationFailed. It can also be a NotSetUpError, because brokers deny a missing topic too.
//   - Brokers refuse the credentials, such as a wrong password or an expired certificate. The error is an
//     AuthorizationError with an empty Operation.
//   - A topic is missing or damaged. The error is a [*NotSetUpError].
//   - kcfg cannot detect the client's user. The error is [ErrNoUser].
//   - Kafka is down, or a broker does not answer. [Retriable] is true, unless the error includes the end of the caller's
//     context. The error for a broker that does not answer also matches context.DeadlineExceeded. A forgotten SASL option,
//     or TLS on a plain port, looks the same, so check those settings if the client has never connected.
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
