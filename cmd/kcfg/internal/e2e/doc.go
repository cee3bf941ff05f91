// Package e2e contains end-to-end tests of an operator's workflows. They run the built kcfg command against a
// real three-broker Kafka cluster with SCRAM, ACLs, allow.everyone.if.no.acl.found and default quotas for all
// users.
package e2e
