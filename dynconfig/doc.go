// Package dynconfig decides which overrides target a client and whether the client can use them
// (KIP-649). It performs no I/O. Package client applies the decision, and operator tools use the
// same logic to preview a change.
//
// An [Override] sets one key for an [Entity], which is a user or one of a user's client IDs. It can
// hold a permanent value and a trial. [Decide] takes the overrides and a client's report, and
// applies these rules:
//
//  1. An override for the client ID takes precedence over an override for the user. Within an
//     override, a running trial that covers the client takes precedence over the permanent value.
//  2. The first value that the client can use becomes effective. If the value with the highest
//     precedence is refused, the state gives the reason. A refused permanent value falls back to
//     the previous permanent value.
//  3. heartbeat.interval.ms must stay below session.timeout.ms, whichever key is overridden.
//
// The overrides topic stores this package's types as JSON. See [EncodeKey] and [ParseRecord].
package dynconfig
