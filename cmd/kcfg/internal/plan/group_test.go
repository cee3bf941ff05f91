package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
)

func TestAPlanNotesThatAnEagerGroupCanSkipRecords(t *testing.T) {
	member := func(balancer, reset string) func(*admin.ClientReport) {
		return configured("session.timeout.ms=45000 partition.assignment.strategy=" + balancer + " auto.offset.reset=" + reset)
	}
	atRisk := member("range", "latest")
	longer := overrides(alice, "session.timeout.ms=60000")
	assertNames := func(p Plan, names string) {
		t.Helper()
		require.Len(t, risksOf(&p), 1)
		assert.Contains(t, notesOf(p), risksOf(&p)[0])
		assert.Contains(t, risksOf(&p)[0], names+". See")
		assert.Empty(t, p.Findings.Blocking(nil))
	}

	assert.Empty(t, notesOf(New(clusterWith(2, member("range", "earliest")), longer)))
	assert.Empty(t, notesOf(New(clusterWith(2, member("cooperative-sticky", "latest")), longer)))
	cluster := clusterWith(2, atRisk)
	assert.Empty(t, notesOf(New(cluster, overrides(alice, "session.timeout.ms=45000"))), "no rebalance")
	assertNames(New(cluster, longer), "to group billing")
	assertNames(New(cluster, overrides(alice, "session.timeout.ms=/60000")), "to group billing")
	cluster.All = longer
	assertNames(NewRestore(cluster), "to group billing")

	cluster = clusterWith(2, member("range", "earliest"))
	untargeted := &cluster.Clients[1]
	untargeted.User = "bob"
	atRisk(untargeted)
	assertNames(New(cluster, longer), "to group billing")
	untargeted.Group = "other"
	assert.Empty(t, notesOf(New(cluster, longer)))

	assertNames(New(clusterWith(1, func(c *admin.ClientReport) { atRisk(c); withholdGroup(c) }), longer), "a withheld name")
	assertNames(New(clusterWith(12, func(c *admin.ClientReport) { atRisk(c); c.Group += c.Instance }), longer), "and 2 more")
}
