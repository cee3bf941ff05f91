// Package bench measures what the library costs, and has the long tests.
//
//	make bench    ratios to bare kgo in the same run, and what a client at rest needs
//	make soak     fleets of clients, and overrides under load and while brokers die
//
// The figures are in docs/performance.md. Each long test has a short form that always runs.
package bench
