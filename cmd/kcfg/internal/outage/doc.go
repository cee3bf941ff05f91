// Package outage tests what an override of acks does when real brokers fail or throttle a client. Each test starts its
// own Kafka cluster. Most have three brokers and a separate controller, and kill some of the brokers.
package outage
