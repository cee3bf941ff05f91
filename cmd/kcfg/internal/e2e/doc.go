// Package e2e contains end-to-end tests of an operator's workflows. They run the built kcfg command against a
// real three-broker Kafka cluster with SCRAM, ACLs, allow.everyone.if.no.acl.found and default quotas for all
// users. Tests that need another version or other settings start their own broker.
package e2e
