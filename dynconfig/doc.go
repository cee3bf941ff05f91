// Package dynconfig decides which overrides target a client and whether the client can use them
// (KIP-649). It performs no I/O. Package client applies the decision, and operator tools use the
// same logic to preview a change.
//
// An [Override] sets one key for an [Entity], which is a user or one of a user's client IDs. It can
// hold a permanent value and a trial. [Decide] takes the overrides and a client's report, and
// selects the first value in [order of precedence] that the client can use. If the value with the
// highest precedence is refused, the state gives the reason.
//
// Applications need only the key names, such as [SessionTimeout], and the lists [Keys] and [AllKeys].
// The rest is for package client and for operators' tools. The overrides topic stores this package's
// types as JSON: see [EncodeKey] and [ParseRecord].
//
// [order of precedence]: https://github.com/kcfg-go/kcfg/blob/HEAD/docs/overrides.md#precedence
package dynconfig
