// Package bench measures the library's overhead and contains the soak tests.
//
//	make bench    ratios to bare kgo in the same run, and an idle client's resource usage
//	make soak     fleets of clients, and overrides under load and while brokers die
//
// The results are in this directory's README.md and in docs/compatibility.md. Each soak test has a short
// version that always runs.
package bench
