// Package client reports the configuration of franz-go clients to their Kafka cluster, and lets
// operators override some settings while the clients run.
//
// To report only, add one hook:
//
//	cl, err := kgo.NewClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
//
// To accept overrides too, replace kgo.NewClient with [New]. If a framework creates the kgo client,
// use [NewPlugin]. All three functions read the environment variable KCFG_DISABLED, which turns this
// package off if it is true. Operators use package [admin] instead.
//
// # How it works
//
// A client syncs after its first connection, and then once per interval. A sync uses separate
// connections with the client's dialer, TLS and SASL settings. In each sync, the client:
//
//   - reads its configuration from its kgo options (see [pushconfig.Collect])
//   - selects a transport: the two topics that kcfg setup creates, or else the RPCs of KIP-649 and
//     KIP-1324
//   - polls for overrides
//   - decides which overrides it can use (see [AcceptOverrides]) and applies them
//   - sends a [pushconfig.Report] of its configuration and the state of each override, without
//     anything that package [sensitive] withholds as a possible secret
//
// Most overrides edit requests as they are written to the connection, so OptValue still returns the
// value configured in the application. The two opt-in fetch sizes use kgo's UpdateFetchMaxBytes
// instead, and compression.type uses a compressor.
//
// A failed sync never stops the kgo client. The error appears in [Status], [Hooks] and the log.
//
// # Promises
//
//  1. Without an override, a client behaves like plain kgo on the application's connections. The
//     [Go client guide] lists the exceptions.
//  2. An override changes only the setting that it names, and is never more dangerous than the same
//     value set in code. On a healthy cluster, one change by an operator causes at most one rebalance;
//     after a fault, the members that missed the change cause another, which all members that have
//     polled by then share. See [Overrides in the manual] for the exceptions.
//  3. A client with an applied override behaves like a client created with that value, even during
//     failures, to within one configured heartbeat interval. If kcfg cannot guarantee this for a value,
//     it refuses the value and gives the reason. See [Overrides in the manual] for the exceptions.
//  4. kcfg rejects the options that kgo rejects, and leaves the client's TLS and SASL to kgo.
//  5. An override affects only the clients that it targets. Clients created from the same options
//     have separate reports and overrides.
//  6. Nothing is cached permanently: the user, cluster, permissions, topics and limits can change
//     and change back. Once the cause of a failure is removed, the client works again within one
//     interval. The [Go client guide] lists the exceptions.
//  7. Polling for overrides, applying them and reporting fail independently. A report waits at most
//     3s for the preceding poll.
//  8. A value that package sensitive withholds is withheld everywhere, including in the member ID.
//  9. [Status], [Hooks] and reports show the values that requests actually carry. A client that is
//     never used opens no connections.
//
// # Field names and the manual's terms
//
//   - InForce in [pushconfig.Override] is the effective value.
//   - Own in [pushconfig.Override] is the configured value.
//   - Standing in [dynconfig.Setting] is the permanent value.
//   - HeldBack in [Status] lists the withheld entries.
//
// [Go client guide]: https://github.com/kcfg-go/kcfg/blob/HEAD/docs/go-client.md
// [Overrides in the manual]: https://github.com/kcfg-go/kcfg/blob/HEAD/docs/overrides.md
package client
