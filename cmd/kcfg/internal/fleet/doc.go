// Package fleet computes what the clients of a cluster are doing, from their reports, the stored
// overrides, the consumer groups and the rules. It does no I/O and reads no clock. Commands, pages,
// the HTTP API and the metrics filter and print its results, so they give the same answers.
package fleet
