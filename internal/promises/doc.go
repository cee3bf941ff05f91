// Package promises holds the promises of package client against random situations. It has only
// tests.
//
// A seed makes a situation: brokers, options of kgo, and events. It runs in virtual time with bare
// kgo, with a Reporter, with client.New, and with client.New and an operator. After each event the
// test notes what brokers and application have seen, and compares it with bare kgo.
//
//	go test -tags synctests ./internal/promises -for 10m   # more seeds
//	go test -tags synctests ./internal/promises -seed 42   # one again
package promises
