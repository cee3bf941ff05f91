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
// The guards of the kcfg command do not apply here. Use [CheckAlterations] for your own rules.
package admin
