// Package fakebroker is the reference broker for KIP-1324 (config push) and KIP-649 (dynamic client
// configurations). Tests, examples and "kcfg broker" use it. It also implements the parts of KIP-133 (ACLs,
// the alter policy, and refusing duplicate or read-only configurations) and of KIP-1233 (identifier limits)
// that kfake lacks.
//
// The broker is a kfake cluster whose connections are intercepted, because kfake cannot serve API keys that
// kmsg does not know. Each connection handles the kcfg RPCs (PushConfig, DescribeClientConfigs and
// AlterClientConfigs) itself, passes other requests on to kfake, and adds the kcfg API keys to ApiVersions
// responses. As in Kafka, the broker handles one request per connection at a time.
//
// With DynamicConfigs, a JoinGroup without protocols changes a stable member's session timeout, and the group
// does not rebalance.
//
// To run the broker in a testing/synctest bubble, pass it the Listen method of a memnet.Network.
//
// A refused request gets a response with an error code. The error message may name configuration keys, but
// never a value. A request that no broker could respond to, such as one with an unknown API key or one sent
// before authentication, closes the connection.
//
// The broker can send a throttle time, but does not enforce it. It keeps all kcfg requests in memory until
// the cluster is closed.
package fakebroker
