// Package control implements the requests that kcfg sends to a cluster, over the topics or over the RPCs. It has
// three parts. The first two run in every application. The third runs only in programs that call package admin, such as
// the kcfg command.
//
// # Shared: connections and discovery
//
// These are the files whose names start with neither "sync" nor "operator". They also read and write single partitions,
// parse the overrides topic, track the brokers' [Clock] and classify errors.
//
// kcfg never sends these requests on the application's connections. A [Control] lasts as long as its client, and caches
// what it learns about the cluster. It creates a [Session] for each sync, which opens small kgo clients with the
// application's dialer, TLS and SASL settings. [Session.Discover] selects the topics if an operator has set them up,
// and otherwise the RPCs.
//
// Each new connection determines the user again. Discover queries the cluster again when the [Identity] has changed,
// once an hour, when the caller's [Lookup] asks for it, and when a leader may have moved.
//
// # In an application: the client's sync
//
// These are the files sync*.go. Package agent calls these methods of a Session in each sync:
//
//	Discover       selects the transport, usually from the cache
//	PollOverrides  reads the overrides for the client's user and client ID
//	SendReport     sends the client's report
//	CloseConns     closes the connections, usually one for the poll and one for the report
//
// A client that only reports calls ReadInterval instead of PollOverrides. TopicNames names the topics in a report of
// rejected batches, and FollowLeaders repeats a step after a leader has moved.
//
// PollOverrides and SendReport may run concurrently, and neither waits for the other. For one Control, only
// one call of each may run at a time. Outside a sync, a client can call [Session.SendClosedReport] or [Session.Deregister]
// when it closes, [Control.SendToCoordinator] to update its session timeout, and [Control.NewClient] to add heartbeats.
//
// No method of a Control or a Session changes an override, sets up a topic or reads another client's report.
//
// # Only for operators
//
// These are the files operator*.go. Package admin creates an [Operator] for each call or Follower. It is built on a
// Session, and adds these methods:
//
//	ReadReports, Follow            read the reports of all clients
//	ReadPast, ReadReportsSince     read older reports
//	ReadLog, CheckNotStale         read all overrides and their history
//	Alter, AlterOverRPC            change overrides
//	SetHeader, HasHeader, Restore  set up, suspend and restore the overrides topic
//
// After a failed read or change of overrides, an Operator discovers the cluster again. [OverridesLog], [ReceivedReport],
// [SupportedConfigs], [CheckRecord], [FilterReason], [Lacks], [Unsupported], [ReportRetention], [TopicsAtRisk],
// [ErrBusy] and [ErrNoTransactions] belong to this part too.
//
// # Format: the records of a client that closes
//
// This section and the next add to docs/topics.md, for those who write their own client or tool. When a client closes, it
// normally writes these records in one batch to its usual partition:
//
//  1. A copy of the closed report, with the shared key of [RunOf] as both its record key and its field "instance".
//  2. The closed report, under the client's instance ID.
//  3. A tombstone for the instance ID, with the cluster ID in the record header "cluster".
//
// There are three exceptions:
//
//   - The client omits the tombstone while one of its overrides has a running trial, even if the trial does not select this
//     client. Compaction then keeps the report that shows how the client ended.
//   - The client writes only the second record if the closed report has an override with a "problem", has the field
//     "withheld", or exceeds 32 KiB.
//   - The client writes only the tombstone if its process has closed too many clients in the last minute. The doc of
//     Client.Close in package client gives those limits.
//
// "closed":true must be the last field of the JSON, without white space, because readers recognize a closed report by its
// end. A client has stopped once it has written a tombstone or a closed report, even if another report follows.
//
// # Format: how far back to read the reports
//
// Measure a report's age at the start of your read, by the brokers' clock:
//
//   - If the report is not closed, the client is silent after two of its own intervals ("intervalMs"), and the report expires
//     after four. An expired report that is not closed means that the client was killed.
//   - A closed report without a "problem" expires after four of the cluster's intervals, or after 5 minutes if that is longer.
//     A closed report with a "problem" stays among the running clients for four of its own intervals.
//
// How far back you must read depends on what you look for:
//
//   - To find every running client, read the last four of the cluster's intervals. Read at least 5.5 minutes, because a client
//     that cannot read the cluster's interval reports every 5 minutes.
//   - To find stopped applications, read the last 8 days. Read every partition, because a later run may be in any of them.
//
// After the interval has changed, some clients still use the old interval. So read back four times the longer of the two
// intervals. Do that for one hour plus four old intervals after the timestamp of the new header record. After several
// changes, use the longest interval for which that time has not passed.
//
// The record header "replaces" lets a reader skip most older reports; see [pushconfig.Report]. Treat the records of both topics
// as untrusted, as this package does: it skips invalid records, and limits the memory that it uses for valid ones.
package control
