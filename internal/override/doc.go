// Package override applies overrides to a running kgo client. For most keys, it wraps the client's
// connections and replaces the configured value in each request that kgo writes:
//
//	acks                    Produce
//	fetch.max.wait.ms       Fetch
//	fetch.min.bytes         Fetch
//	session.timeout.ms      JoinGroup; on the RPC transport, [Overrides.SendUpdate] also sends its own
//
// The other keys edit no request:
//
//	heartbeat.interval.ms       [Overrides.AddHeartbeat] sends heartbeats between kgo's heartbeats
//	compression.type            [Overrides.WrapCompressor] switches the codec
//	fetch.max.bytes             kgo's UpdateFetchMaxBytes changes the limit
//	max.partition.fetch.bytes   kgo's UpdateFetchMaxBytes changes the limit
//
// An application can reuse one client's dialer for another client, so the dialer cannot know which client a
// connection belongs to. Connections from [WrapDialer] therefore pass all data through unchanged until
// [Overrides.Bind] attaches them to a client, in kgo's OnBrokerConnect hook. By then, kgo has sent only
// ApiVersions and SASL requests. Without overrides, a connection still notes the broker's versions, checks
// the size and layout of requests and tracks the client's group membership.
//
// kgo uses separate connections for Produce, for Fetch, and for JoinGroup and SyncGroup. join.go and noack.go
// rely on that, and package kgox verifies such assumptions. If a Write is nevertheless not exactly one
// request, the connection permanently stops parsing.
//
// While an override raises acks to all or changes the codec, a connection also decodes a copy of each Produce
// response. [Overrides.Outcome] names the errors that the override can cause.
//
// This package holds the connection and the editing of requests. Package group decides when a member rejoins and with
// which session timeout, and package produce interprets the Produce responses.
//
// Package dynconfig decides which values a client can use, and [Overrides.Set] receives only those values.
// A request that this package cannot parse is sent unchanged, and [Overrides.Effective] then returns
// [UnreadableReason]. A wrapped connection returns only the errors of the underlying connection.
package override
