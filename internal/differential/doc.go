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
//	go test -tags synctests ./internal/differential                 a few fixed seeds
//	go test -tags synctests ./internal/differential -seeds.for=1m   and random ones
//	go test -tags synctests ./internal/differential -seed=7 -v      one seed, with its steps
//
// A seed fixes neither the order of goroutines nor jitter: add -count to repeat a rare failure.
package differential
