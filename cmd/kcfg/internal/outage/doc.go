// Package outage tests what an override of acks does when real brokers fail. Each test starts its own Kafka
// cluster of three brokers and a separate controller, and kills some of the brokers.
package outage
