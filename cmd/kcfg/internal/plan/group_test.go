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
		require.Len(t, p.RiskNotes, 1)
		assert.Contains(t, p.Notes, p.RiskNotes[0])
		assert.Contains(t, p.RiskNotes[0], names+". See")
		assert.False(t, p.WarnsOfHarm(), "--strict accepts the plan")
	}

	assert.Empty(t, New(clusterWith(2, member("range", "earliest")), longer).Notes)
	assert.Empty(t, New(clusterWith(2, member("cooperative-sticky", "latest")), longer).Notes)
	cluster := clusterWith(2, atRisk)
	assert.Empty(t, New(cluster, overrides(alice, "session.timeout.ms=45000")).Notes, "no rebalance")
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
	assert.Empty(t, New(cluster, longer).Notes)

	assertNames(New(clusterWith(1, func(c *admin.ClientReport) { atRisk(c); withholdGroup(c) }), longer), "a withheld name")
	assertNames(New(clusterWith(12, func(c *admin.ClientReport) { atRisk(c); c.Group += c.Instance }), longer), "and 2 more")
}
