package plan

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAReplacementPassesTheGuards(t *testing.T) {
	for _, tt := range []struct {
		stored string
		entity dynconfig.Entity
		want   string
	}{
		{"acks=0", alice, "--delete acks"}, // acks=1 violates a rule
		{"acks=0", alice.Client("orders"), "--set acks=all"},
		{"session.timeout.ms=1000", alice, "--set session.timeout.ms=9000"},
		{"session.timeout.ms=1000 heartbeat.interval.ms=5000", alice, "--delete session.timeout.ms"},
	} {
		cluster := clusterWith(2, nil)
		cluster.All = overrides(alice, tt.stored)
		c := predict(&cluster.Clients[0], cluster.All, cluster.Now)
		refused := findOverride(c.Overrides, cluster.All[0].Key)
		assert.Equal(t, tt.want, NewAdvisor(cluster, builtInRules(t)).Replace(tt.entity, &c.Report, *refused), tt.stored)
	}
}

func TestARemovalPassesTheGuards(t *testing.T) {
	for _, tt := range []struct{ stored, inherited, trial, want string }{
		{"acks=all", "", "", "--delete acks"},
		{"acks=all", "acks=1", "", ""},
		{"acks=all", "", "1", "--set acks=all"},
		{"acks=1", "", "all", ""},
		{"session.timeout.ms=60000 heartbeat.interval.ms=20000", "", "", "--delete session.timeout.ms --delete heartbeat.interval.ms"},
	} {
		cluster := clusterWith(2, nil)
		cluster.All = append(overrides(alice.Client("orders"), tt.stored), overrides(alice, tt.inherited)...)
		if tt.trial != "" {
			cluster.All[0].Trial = &dynconfig.Trial{Value: &tt.trial, Until: cluster.Now.Add(time.Hour)}
		}
		assert.Equal(t, tt.want, NewAdvisor(cluster, builtInRules(t)).Remove(cluster.All[0]), "%+v", tt)
	}
}

func TestOneClientInALargeFleetDecidesASuggestion(t *testing.T) {
	cluster := clusterWith(2*batchSize, func(c *admin.ClientReport) { c.Accepts = nil })
	change := candidate{entity: alice, key: dynconfig.SessionTimeout, value: "60000"}
	assert.False(t, NewAdvisor(cluster, builtInRules(t)).allows(change), "refused by all")
	cluster.Clients[batchSize].Accepts = dynconfig.Keys()
	assert.True(t, NewAdvisor(cluster, builtInRules(t)).allows(change))
	change.value = "8000"
	assert.False(t, NewAdvisor(cluster, builtInRules(t)).allows(change), "late heartbeat")
}

func BenchmarkAdviceForTenThousandClients(b *testing.B) {
	cluster := clusterWith(10_000, nil)
	set := builtInRules(b)
	cluster.All = overrides(alice, "acks=0")
	c := predict(&cluster.Clients[0], cluster.All, cluster.Now)
	for b.Loop() {
		NewAdvisor(cluster, set).Replace(alice, &c.Report, c.Overrides[0])
	}
}
