// Package differential tests the promises of package client against random situations.
//
// A seed makes a situation: a cluster, the options of three clients, and a list of steps.
// The situation runs five times in virtual time. Each run is compared with the first:
//
//	bare kgo
//	bare kgo again   a difference here is a fault of the test
//	Reporter         the operator sets overrides, and nothing may differ
//	New              the operator sets none, and nothing may differ
//	overridden       New with overrides: only their fields may differ
//
// Steps are a minute or more apart, so that timing does not decide their outcome. Fields of
// requests, joins, generations, assignments, lost partitions, records and errors must be
// equal. The numbers of other requests may differ by a factor.
//
// A seed also makes a scenario: a group in which one member, the subject, has overrides. The
// scenario runs with each fault: a rebalance, a lost coordinator, a throttle, a slow link or a
// denied write. It then runs again with bare kgo that has the applied values in its options.
// Callbacks, the number of owned partitions, records, produce results and errors must match, to
// within one configured heartbeat interval plus the 500ms that the other members take to notice.
// A healthy rebalance must match to within the overridden interval. Some seeds use TLS, and
// some create a second client with different settings from the subject's Opts.
//
// To cover a new key, add it to kgoOptions, scenarioValues, ownValues and overrideValues, and
// describe the values that a client must refuse in usable.
//
//	go test -tags synctests ./internal/differential                 a few fixed seeds
//	go test -tags synctests ./internal/differential -seeds.for=1m   and random ones
//	go test -tags synctests ./internal/differential -seed=7 -v      one seed, with its steps
//
// A seed fixes neither the order of goroutines nor jitter: add -count to repeat a rare failure.
package differential
