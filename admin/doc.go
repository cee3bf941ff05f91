// Package admin is the operator's API of kcfg, as kadm is for kgo. Applications that only report
// and accept overrides need package client instead.
//
// Create a [Client] from any kgo client with [New]. Then:
//
//   - [Client.Setup] creates the two topics, and [Client.GrantACLs] grants access to them.
//   - [Client.Reports] lists the clients and their configs. [Client.Follow] reads incrementally.
//   - [Client.AlterOverrides] sets and removes overrides and starts trials.
//   - [Client.History], [Client.Undo], [Client.Confirm] and [Client.Suspend] manage changes.
//   - [Client.DescribeConfigs] and [Client.AlterConfigs] implement KIP-133.
//
// # Types to know
//
// A [ClientReport] is what one client says about itself, and [Overrides] is what operators have
// stored. An [Alteration] changes the overrides of one user or client ID, and a [Change] says who
// makes it and why. To see a change before it is written, preview an [Edit] on a [Snapshot].
//
// The configs that brokers keep have their own types: a [Resource] names a topic, broker or group,
// and a [ConfigAlteration] changes it.
//
// # Partial failures
//
// A method that takes several resources or alterations returns one result for each, in the given
// order, and each result has its own Err. Unlike in kadm, the method's error joins those errors, so
// a nil error means that everything succeeded. If it is not nil, the results say which parts did.
//
// A method that reads reports can return some clients together with an error, so do not take a
// client that is missing then for stopped. A change that times out may be stored.
//
// The guards of the kcfg command do not apply here. Use [CheckAlterations] for your own rules.
package admin
