// Package override changes the configuration of a live kgo client on its connections:
// a request leaves with the override in the place where kgo wrote the client's own
// value.
//
//	acks                    Produce
//	fetch.max.wait.ms       Fetch
//	fetch.min.bytes         Fetch
//	session.timeout.ms      JoinGroup
//	heartbeat.interval.ms   heartbeats are added to those of kgo
//
// Three keys edit no request: compression.type ([Overrides.WrapCompressor]), and
// fetch.max.bytes and max.partition.fetch.bytes (UpdateFetchMaxBytes).
//
// Another client can borrow a client's dialer. So [WrapDialer] creates connections that pass
// everything on, and [Overrides.Bind] gives each to its client once kgo has called
// OnBrokerConnect. Only ApiVersions and SASL have passed by then. Without overrides a
// connection looks at the key of a request, and reads a JoinGroup.
//
// kgo has connections of their own for Produce, for Fetch, and for JoinGroup with
// SyncGroup; join.go and noack.go rely on it. Package kgox verifies such assumptions. If a Write
// is nevertheless not exactly one request, the connection stops parsing for good.
//
// Package dynconfig decides which values a client can use, and [Overrides.Set] gets only
// those. A request that this package cannot read leaves as kgo wrote it, and
// [Overrides.InForce] says so. Errors are those of the connection below.
package override
