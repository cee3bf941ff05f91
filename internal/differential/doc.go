// Package differential compares package client with bare kgo in random situations.
//
// A seed generates a situation: a cluster, the options of three clients, and a list of steps. The situation
// runs five times in virtual time. Each run is compared with the first:
//
//	bare kgo
//	bare kgo again   a difference here is a bug in the test
//	Reporter         the operator sets overrides, and nothing may differ
//	New              the operator sets none, and nothing may differ
//	overridden       New with overrides: only their fields may differ
//
// Steps are at least a minute apart, so that timing does not decide their outcome. Request fields, joins,
// generations, assignments, lost partitions, records and errors must be equal. The counts of other requests
// may differ by a constant factor.
//
// A seed also generates a scenario: a group in which one member, the subject, has overrides. The scenario
// runs with each fault: a rebalance, a lost coordinator, a throttle, a slow link, a denied write, missing
// replicas or a secret that rotates too early. It then runs again with bare kgo that has the applied values in
// its options. Callbacks, owned partitions, records, produce results and errors must match, to within one
// configured heartbeat interval plus the 500ms that the other members take to notice. A healthy rebalance must
// match to within the overridden interval. Some seeds use TLS, and some create a second client with different
// settings from the subject's Opts.
//
// Three more tests compare one client with bare kgo that has the overrides in its options:
//
//   - TestADamagedFrameHurtsNoMoreThanWithBareKgo cuts, stalls, splits or resizes a request or response at a seeded
//     byte. isKnownDelay lists the differences that remain.
//   - TestARestartOnASlowLinkBehavesLikeTheValueInCode restarts a group member, with a seeded round trip and dial time.
//   - TestKgoMethodsWorkAtAnyMoment calls the methods of kgo.Client in a seeded order, while records are in flight.
//
// To cover a new key, add it to kgoOptions, defaults, scenarioValues and overridableFields, and describe the values
// that a client must refuse in mustApply. A key that clients accept by default also needs configuredValues and
// overrideValues.
//
//	go test -tags synctests ./internal/differential                 a few fixed seeds
//	go test -tags synctests ./internal/differential -seeds.for=1m   and random ones, for a minute per test
//	go test -tags synctests ./internal/differential -seed=7 -v      one seed, with its steps
//
// A seed does not determine goroutine scheduling or jitter, so assert only what holds in every order. Add -count
// to reproduce a rare failure.
package differential
