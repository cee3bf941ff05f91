// Package client makes Kafka clients visible to those who operate the cluster, and lets
// them change a few settings of running clients.
//
// One more option for kgo is enough to be seen:
//
//	cl, err := kgo.NewClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
//
// [New] takes the options of kgo.NewClient and makes a client that also takes overrides of
// acks, session.timeout.ms, heartbeat.interval.ms, fetch.min.bytes and fetch.max.wait.ms
// while it runs. [NewPlugin] does the same for code that must call kgo itself.
//
// # Promises
//
//  1. Without an override a client behaves as bare kgo on its own connections. There are
//     three exceptions: the first join of a member waits until the overrides are known, 3s at
//     most, and hooks see a JoinGroup every 250ms meanwhile; Close may take half a second for
//     a goodbye; and with New or a Plugin, hooks and OptValue see our retry timeout function,
//     our dialer and its connections (see [Plugin.Opts]).
//  2. An override changes only its field, and is never more dangerous than the same value in
//     the code. What kgo refuses is refused. One change by an operator makes at most one new
//     generation of a group, and nothing else makes one. Over the RPCs that needs members
//     with the same kgo.MetadataMaxAge. A session timeout that the coordinator refuses costs
//     one more JoinGroup.
//  3. A client with an applied override behaves like a client built with that value, also under
//     faults, to within one of its configured heartbeat intervals. kgo's own heartbeats are
//     always sent. A value for which this cannot hold is refused with the reason. The Go client
//     guide describes two limits: a race in added heartbeats, and clients that share an option list.
//  4. Options that kgo refuses are refused. A client whose connections would not have the
//     TLS that the application asked for sends nothing but the handshakes that come before
//     any credential.
//  5. An override reaches only its own client. Clients that are made of the same options
//     have reports and overrides of their own, or the log says why not. A client whose user is
//     not known gets no override over the topics.
//  6. Nothing is known for ever: user, cluster, rights, topics and limits may change and change
//     back. What was refused is tried again after the operator's next change, or after about an
//     hour; a session timeout then waits for a join that happens anyway.
//  7. Looking for overrides, applying them and reporting fail alone. A report waits 3s at most
//     for the look before it.
//  8. What package sensitive holds back is held back everywhere, also in the member id.
//  9. [Status], [Hooks] and reports say what requests carry. A client that was never used
//     connects nowhere.
//
// # How it works
//
// After the client's first connection, and then once an interval, it visits its cluster on
// connections of its own, made in the way of the client:
//
//	describe  the client, from its options
//	find      two topics if an operator ran kcfg setup, else the RPCs of KIP-649 and
//	          KIP-1324, else nothing: that is one log line and a visit once an hour
//	look      for overrides
//	decide    which of them the client can use (package dynconfig)
//	apply     them to its requests
//	report    what is so
//
// An override changes requests on the client's connections. The *kgo.Client does not
// change, and OptValue returns its own values. [Status] has the state of each override,
// with the reason where it is not applied.
//
// # What leaves the process
//
// The configurations under Kafka's names (see pushconfig.Collect), those of PushKeys and
// ExtraConfig, and the names of user, client id, group, host and application. Package
// sensitive holds back what it takes for a secret. There is no way around it.
//
// # Errors
//
// The client never fails because of this package. New and NewPlugin return mistakes in
// options. Everything else is in Status, in Hooks and in the log.
//
// A panic on one of kcfg's goroutines does not end the application, even if it comes from the
// application's hooks, logger, dialer or SASL mechanism. kcfg logs the stack and sets Status.Err.
// Overrides stay applied, and trials still expire.
//
// If the franz-go version fails kcfg's self-test, clients only report, and Status.Err says why.
//
// # For operators
//
// Package admin reads reports, changes overrides and sets up the topics.
package client
