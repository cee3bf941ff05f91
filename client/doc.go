// Package client reports the configuration of franz-go clients to their Kafka cluster, and lets
// operators override some settings while the clients run.
//
// To report only, add one hook:
//
//	cl, err := kgo.NewClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
//
// To accept overrides too, replace kgo.NewClient with [New]. It returns a [*Client], which embeds
// the *kgo.Client. If a framework creates the kgo client, use [NewPlugin].
//
// By default, operators can override acks, session.timeout.ms, heartbeat.interval.ms,
// fetch.min.bytes and fetch.max.wait.ms. Three more keys are opt-in through [AcceptOverrides]:
// compression.type, fetch.max.bytes and max.partition.fetch.bytes.
//
// # Promises
//
//  1. Without an override, a client behaves like plain kgo on the application's connections, with
//     three exceptions. A group member's first join waits up to 3s for the overrides, and kgo hooks
//     see a JoinGroup every 250ms during that wait. Close may take half a second to deregister the
//     client. With New or a Plugin, kgo hooks and OptValue see kcfg's wrappers around the client's
//     dialer, connections, retry timeout function and compressor.
//  2. An override changes only the setting that it names, and is never more dangerous than the same
//     value set in code. A value that kgo rejects is refused. On a healthy cluster, one change by an
//     operator causes at most one rebalance (a new group generation). After a fault, the members that
//     missed the change cause another, which all members that have polled by then share. A new user or
//     cluster with another session timeout counts as a change, and kcfg causes no other rebalances. On
//     the RPC transport, a change causes no rebalance unless a member's update of its session timeout
//     fails. These limits then apply if all members use the same kgo.MetadataMaxAge. A session
//     timeout that the coordinator rejects costs one extra JoinGroup request.
//  3. A client with an applied override behaves like a client created with that value, even during
//     failures, to within one configured heartbeat interval. kgo's own heartbeats are always sent.
//     If kcfg cannot guarantee this for a value, it refuses the value and gives the reason. The
//     manual describes one limit: a race in the extra heartbeats. A coordinator may keep a member's earlier
//     session timeout, before Kafka 3.5 or with the application's own balancer. The new timeout then stays
//     pending, or its reason says "unconfirmed", and kgo retries group requests for the shortest timeout
//     that the coordinator may be enforcing. The application's own kgo.RetryTimeout always takes
//     precedence.
//  4. kcfg rejects the options that kgo rejects, and leaves the client's TLS and SASL to kgo.
//  5. An override affects only the clients that it targets. Clients created from the same options
//     have separate reports and overrides. On the topics transport, a client whose user is unknown
//     receives no overrides.
//  6. Nothing is cached permanently. The user, cluster, permissions, topics and limits can change
//     and change back. Once the cause of a failure is removed, the client works again within one
//     interval: the interval that it last read, or 5 minutes. It waits longer only for throttling, for
//     a custom kgo.RetryBackoffFn, and for 75 to 90 minutes after UNSUPPORTED_VERSION or a rejected
//     PushConfig. A Reporter reads the interval hourly. A refused session timeout is retried after the
//     operator's next change or after an hour, with a join that would happen anyway.
//  7. Polling for overrides, applying them and reporting fail independently. A report waits at most
//     3s for the preceding poll.
//  8. A value that package sensitive withholds is withheld everywhere, including in the member ID.
//  9. [Status], [Hooks] and reports show the values that requests actually carry. A client that is
//     never used opens no connections.
//
// # How it works
//
// A client syncs after its first connection, and then once per interval. A sync uses separate
// connections with the client's dialer, TLS and SASL settings. In each sync, the client:
//
//   - reads its configuration from its kgo options
//   - selects a transport: the two topics that kcfg setup creates, or else the RPCs of KIP-649 and
//     KIP-1324
//   - polls for overrides
//   - decides which overrides it can use (see package dynconfig) and applies them
//   - reports its configuration and the state of each override
//
// If the cluster offers neither transport, the client logs one message and checks again after 30
// seconds and then every 5 minutes.
//
// Most overrides edit requests as they are written to the connection, so OptValue still returns the
// value configured in the application. The two opt-in fetch sizes use kgo's UpdateFetchMaxBytes
// instead, and compression.type uses a compressor. [Status] shows the state of each override and,
// if the override is not applied, the reason.
//
// # What leaves the process
//
// A report contains the client's configuration under Kafka's key names (see [pushconfig.Collect]),
// the keys added with [PushKeys] and [ExtraConfig], and the user, client ID, group, host and
// application name. [pushconfig.Report] lists every field, and [PushOnlyKeys] restricts the keys.
// Package sensitive withholds anything that looks like a secret. That filter cannot be disabled.
//
// Reports do not reflect the application's own calls to UpdateFetchMaxBytes.
//
// # Errors
//
// A failed sync never stops the kgo client. New and NewPlugin return an error for invalid options.
// Later errors appear in [Status], [Hooks] and the log.
//
// A panic on one of kcfg's goroutines does not end the application, even if it comes from the
// application's hooks, logger, dialer or SASL mechanism. kcfg logs the stack and sets Status.Err.
// Overrides stay applied, and trials still expire.
//
// The environment variable KCFG_DISABLED=true turns this package off, so that clients are plain kgo
// clients. It is read by New, NewPlugin and NewReporter.
//
// If the franz-go version fails kcfg's self-test, clients only report, and Status.Err says why.
//
// # For operators
//
// Package admin reads reports, changes overrides and sets up the topics.
package client
