// Package e2e has the days of an operator as tests: the built command on a real Kafka of three
// brokers with SCRAM, ACLs, allow.everyone.if.no.acl.found and quotas for every user.
package e2e
