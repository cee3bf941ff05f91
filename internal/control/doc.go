// Package control implements the requests that kcfg sends to a cluster, over the topics or over the RPCs.
// Clients use it to poll for overrides and send reports. Package admin uses it to read reports and to read
// and write overrides.
//
// It never uses the application's connections. A [Control] creates a [Session] for each sync or admin call.
// The Session opens small kgo clients with the application's dialer, TLS and SASL settings. A sync calls
// these methods:
//
//	Discover       selects the topics if an operator has set them up, otherwise the RPCs
//	PollOverrides  reads the overrides for the client's user and client ID
//	SendReport     sends the client's report
//	CloseConns     closes the connections
//
// PollOverrides and SendReport may run concurrently, and neither waits for the other. For one Control, only
// one call of each may run at a time. topics.go and rpc.go implement them for the two transports. The Control
// caches what it learns about the cluster between Sessions, so a sync needs only one connection to report and
// one to poll.
//
// The cache is kept up to date. Each new connection determines the user again. Discover queries the cluster
// again when the [Identity] has changed, once an hour, when the caller's [Lookup] asks for it, and when a
// leader may have moved (leaders.go). Repeated calls of ReadReports also check for added partitions.
package control
