// Package kgox lists kcfg's assumptions about behavior that franz-go does not document. It also holds the code that
// relies on them, except where an assumption names another package.
//
// Applications choose their franz-go version, so [Check] verifies the assumptions at run time. If it
// returns an error, do not call [Inspect], [ReplaceHook] or [Field.Wrap]. [Dialer] sets up TLS itself, so it is
// safe to call even then.
//
// Each assumption below names the test that covers it, and the upstream API that franz-go would have to add
// to make the assumption unnecessary.
//
// # Assumptions that Check verifies
//
// NewClient calls OnNewClient hooks in order, before it starts anything, and a panic in a hook ends
// NewClient.
//   - Test: TestKgoHasStartedNothingWhenItCallsTheFirstHook
//   - Upstream API: OptValue for a list of options, without a client
//
// OptValue returns the slice of hooks that the client uses, and no other client shares it.
//   - Test: TestKgoLetsAHookReplaceTheHooksOfOneClient
//   - Upstream API: hooks that receive their client
//
// The private fields cfg.dialFn, cfg.retryTimeout and cfg.compressor belong to one client, and kgo calls
// the values that OnNewClient stores in them. With DialTLSConfig, dialFn returns a connection on which
// TLS is already set up.
//   - Test: TestKgoPassesTheSelfTest
//   - Upstream API: setters for the three values, callable from OnNewClient
//
// Without RetryTimeoutFn, OptValue returns kgo's default function, which can be recognized by its
// code. That function returns the session timeout for JoinGroup, SyncGroup and Heartbeat.
//   - Test: TestKgoPassesTheSelfTest
//   - Upstream API: Client.UpdateSessionTimeout
//
// OnBrokerConnect receives the dialer's connection before any request other than ApiVersions and SASL.
// Each Write is one whole request without header tags, and kgo reads only while a response is due.
// Produce, Fetch and JoinGroup use separate connections. Package override relies on all of this.
//   - Test: TestKgoWritesWholeRequestsOnSeparateConnectionsAfterOnBrokerConnect, TestKgoPassesTheSelfTest
//   - Upstream API: setters like UpdateFetchMaxBytes, or a hook that can edit a request
//
// With a canceled context, RequestCachedMetadata returns the known brokers and the cluster ID.
//   - Test: TestKgoReturnsCachedMetadataWithoutARequest
//   - Upstream API: Client.ClusterID, and the addresses of DiscoveredBrokers
//
// # Assumptions that only tests verify
//
// kgo encodes a request again for each retry, so package override can edit the buffer of Write in place. Otherwise,
// a retry can carry an override that has been removed since.
//   - Test: TestKgoEncodesARetryAgain
//   - Upstream API: a hook that can edit a request
//
// After UNKNOWN_MEMBER_ID or MEMBER_ID_REQUIRED, a member joins again immediately and reports no error.
// Otherwise, a join is delayed and the application may see that error.
//   - Test: TestKgoRejoinsImmediatelyAndSilentlyAfterAMemberIDError
//   - Upstream API: a callback before each join
//
// kgo allows RequestTimeoutOverhead for writing a JoinGroup, and calls OnBrokerWrite once Write has returned.
// Otherwise, a JoinGroup that waits for the first poll has another deadline, or waits for up to 20 seconds.
//   - Test: TestKgoGivesAJoinTheSameWriteDeadlineWithAndWithoutKcfg and
//     TestTheWaitForAHangingPollCountsFromTheFirstJoin, both in package client
//   - Upstream API: a callback before each join
//
// kgo cancels the Write of a Produce with a write deadline that has passed. Otherwise, the wait for the first poll
// outlasts the record's context.
//   - Test: TestKgoEndsTheFirstWaitWithTheRecordsContext in package client
//   - Upstream API: a callback with a context before each produce request
//
// A JoinGroup that ForceRebalance caused says so in its reason, and kgo discards a pending ForceRebalance
// when it repeats a join. Otherwise, hooks see one more JoinGroup, or a forced rejoin can cause a second
// rebalance.
//   - Test: TestKgoNamesForceRebalanceInOneJoin and
//     TestARebalanceFoundWhileKgoConnectsToJoinCausesNoSecondRebalance, both in package client
//   - Upstream API: a ForceRebalance that takes the generation to leave
//
// The Fetch that closes a fetch session does not use FetchMaxWait. Otherwise, kcfg applies fetch
// overrides to that request too.
//   - Test: TestKgoWritesWholeRequestsOnSeparateConnectionsAfterOnBrokerConnect
//   - Upstream API: Client.UpdateFetchMaxWait
//
// Besides Produce and SASL requests, a produce connection carries only the ApiVersions of
// EnsureProduceConnectionIsOpen. Otherwise, a client that allows acks=0 can lose its position in the responses.
//   - Test: TestKgoMethodsWorkAtAnyMoment in package differential
//   - Upstream API: Client.UpdateRequiredAcks
//
// A client without brokers sends each request to its next seed, Ping tries every seed and stores the brokers, and
// OnBrokerConnect has a nil connection only if the dial failed. Otherwise, a dead seed delays WaitForOverrides.
//   - Test: TestOneDeadSeedDelaysWaitForOverridesByTwoSecondsAtMost and
//     TestARefusedSeedDoesNotDelayWaitForOverrides, both in package client
//   - Upstream API: the addresses of SeedBrokers
//
// For requests that any broker can answer, kgo uses each discovered broker once and then the next seed, and a canceled
// request uses up a turn. Seeds have consecutive node IDs from [FirstSeed]. Otherwise, a silent broker can make an
// operator's change time out.
//   - Test: TestKgoAsksTheSelectedSeedNext
//   - Upstream API: an option that prefers a connected broker for such requests
//
// A group member survives context.DeadlineExceeded from its SASL mechanism or dialer. Otherwise, kcfg can stop a
// consumer when it gives up an attempt that both share; see [CancelAsTimeout].
//   - Test: TestKgoKeepsAMemberWhoseOwnAttemptTimesOut in package client
//   - Upstream API: a member that stops only when its own context is canceled
//
// After INVALID_FETCH_SESSION_EPOCH, kgo sends a full Fetch at once, and reports no error. Otherwise, the application
// sees that error once if its first poll was slow, or partitions keep the limit of one batch until they advance.
//   - Test: TestAllPartitionsGetTheirFullSizeAfterASlowFirstPoll in package client
//   - Upstream API: an UpdateFetchMaxBytes that resets the fetch sessions
//
// ProcessFetchPartition stops at a damaged batch, and returns an error and the offset up to which it has decoded. Otherwise, a
// reader skips a healthy batch too.
//   - Test: TestACorruptBatchIsCountedOnceAndHidesNoOtherRecord and TestABatchWithALoweredOffsetHidesNoOtherRecord, both in
//     package control
//   - Upstream API: an error that says where the batch is in the response
//
// kgo splits a seed as [SplitSeeds] does. Otherwise, a sync may not reach every seed.
//   - Test: TestASyncReachesTheOtherSeedsOfACommaSeparatedList in package client
//   - Upstream API: the addresses of SeedBrokers
//
// OptValues works after Close, and kgo's defaults can be recognized by their code or package. Otherwise,
// a report omits a key or does not mark its value as the default.
//   - Test: the tests of package pushconfig
//   - Upstream API: a way to ask whether an option was set
package kgox
