// Package pushconfig translates the configuration of a [kgo.Client] to Kafka's key names and value
// formats (KIP-1324). It also defines the [Report] that a client sends to its cluster.
//
// Package client reports automatically. Applications need only what its status and hooks return: [Override] with
// its [State], and [Report]. The other names are for package client and for operators' tools.
//
// To test what a client reports, use package kcfgtest. [Collect] does not show that: it lacks the entries of
// client.ExtraConfig and client.PushKeys, and ignores the sensitive filter and the allow-list.
//
// # Values
//
// Values describe the client's actual behavior. For example, an idempotent producer reports five
// in-flight requests although the kgo option is 1, and a transactional client reports that it does
// not commit automatically. An unlimited setting is reported as the maximum of its type, never as
// 0.
//
// A key is omitted if kgo has no equivalent, or if Kafka cannot express the value, such as an exact
// start offset. Do not assume that an omitted key has its default value.
//
// Defaults are kgo's, and may differ from the Java client's. They come from a client with the same
// group protocol and no other options. A value that the application explicitly sets to the default
// therefore counts as a default.
//
// # Errors
//
// Reading a client never fails or panics. A key that cannot be read is omitted, and
// [Source.Skipped] gives the reason. Errors and reasons never contain configuration values. The
// package does not open connections, leave goroutines running or log.
package pushconfig
