// Package wire implements the three RPCs of KIP-649 and KIP-1324 as requests and responses that kgo can
// send. Kafka has not assigned their API keys yet; see [Protocol].
//
// As in kmsg, AppendTo returns nil for a message with a string that is too long to encode, and kgo then
// returns an error instead of sending the message. ReadFrom allocates memory only in proportion to the size
// of its input. If ReadFrom returns an error, the message may be partly filled.
//
// The types deliberately implement no kmsg interface other than Request and Response, because kgo would
// handle them differently. For a ThrottleResponse, kgo delays all requests to the broker until the throttle
// ends, and it sends a TimeoutRequest on a separate connection.
package wire
