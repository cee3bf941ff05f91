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
package control
