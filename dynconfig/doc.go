// Package dynconfig decides which overrides target a client and whether the client can use them
// (KIP-649). It performs no I/O.
//
// Applications need only the key names, such as [Acks] and [SessionTimeout], and the lists [Keys] and [AllKeys],
// to pass to client.AcceptOverrides or client.AlsoAcceptOverrides. The other names are for package client, which applies the
// decision, and for operators' tools, which use the same logic to preview a change.
//
// An [Override] sets one key for an [Entity], which is a user or one of a user's client IDs. It can
// hold a permanent value and a trial. [Decide] takes the overrides and a client's report, and
// selects the first value in [order of precedence] that the client can use. If the value with the
// highest precedence is refused, the state gives the reason.
//
// The overrides topic stores this package's types as JSON: see [EncodeKey] and [ParseRecord].
//
// [order of precedence]: https://github.com/kcfg-go/kcfg/blob/HEAD/docs/overrides.md#precedence
package dynconfig
