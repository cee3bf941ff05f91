package plan

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

const (
	restartViolates = "after a restart into a canary, acks=1 would violate the rule durable-writes"
	acceptViolation = "; --force violation"
)

// clusterInSlot is like configuredCluster, for clients that only a canary above that percentage selects.
func clusterInSlot(configured string, slot int) *Cluster {
	cluster := configuredCluster(configured)
	placeInSlot(cluster.Clients, slot)
	return cluster
}

func TestARestartIntoACanaryIsAGuard(t *testing.T) {
	const (
		now   = "for 2 clients, " + restartViolates + acceptViolation
		later = "for 2 clients, from 2030-01-01T01:00:00Z and " + restartViolates + acceptViolation
	)
	for name, tt := range map[string]struct{ configured, stored, change, want string }{
		"a removal":                     {"acks=1", "acks=all", "acks=all,@0%30", now},
		"a removal during a trial":      {"acks=1", "acks=,all@3", "id:acks=,@1%30", now},
		"a value during a trial":        {"acks=1", "acks=,all@3", "id:acks=,1@1%30", now},
		"a value":                       {"acks=all", "", "acks=,1@1%30", now},
		"a client ID":                   {"acks=all", "acks=all", "id:acks=,1@0%1", now},
		"a widening":                    {"acks=all", "acks=,1@0%30", "acks=,1@0%31", now},
		"a widening with a later end":   {"acks=all", "acks=,1@1%30", "acks=,1@2%60", now},
		"a later end":                   {"acks=all", "acks=,1@1%30", "acks=,1@2%30", later},
		"a narrowing without an end":    {"acks=all", "acks=,1@1%30", "acks=,1@0%20", later},
		"an uncovered canary":           {"acks=all", "acks=,1@0%30 id:acks=all", "id:acks=", now},
		"a canary that masked another":  {"acks=all", "acks=,1@0%30 id:acks=,all@0%30", "id:acks=,all@0%20", now},
		"a canary that a trial masks":   {"acks=all", "id:acks=,all@1", "acks=,1@2%30", later},
		"between two canaries":          {"acks=all", "id:acks=,all@0%30", "acks=,1@0%31", now},
		"two canaries with equal harms": {"acks=all", "", "acks=,1@0%60 id:acks=,1@0%30", now},
	} {
		p, warnings := checkedPlan(clusterInSlot(tt.configured, 90), builtInRules(t), tt.stored, tt.change)
		assert.Equal(t, []string{tt.want}, warnings, name)
		assert.Empty(t, objectionsOf(p), name)
		assert.Zero(t, p.AffectedClients(), name)
	}
}

func TestHarmlessChangesSayNothingAboutARestart(t *testing.T) {
	for name, tt := range map[string]struct{ configured, stored, change string }{
		"a repair":               {"acks=1", "", "acks=,all@0%30"},
		"a narrowed repair":      {"acks=1", "acks=,all@1%60", "acks=,all@2%30"},
		"an ended repair":        {"acks=1", "acks=,all@0%60", "acks="},
		"a narrowing":            {"acks=all", "acks=,1@1%60", "acks=,1@1%30"},
		"an earlier end":         {"acks=all", "acks=,1@0%30", "acks=,1@1%30"},
		"a shortened mask":       {"acks=all", "acks=,1@0%30 id:acks=,all@2", "id:acks=,all@1"},
		"a narrowing in a trial": {"acks=1", "acks=,all@3 id:acks=,@1%60", "id:acks=,@1%30"},
		"an ended canary":        {"acks=1", "acks=all,@0%30", "acks=all"},
		"a masked canary":        {"acks=all", "id:acks=all", "acks=,1@0%30"},
		"a canary within a mask": {"acks=all", "id:acks=,all@0%30", "acks=,1@0%30"},
		"another key":            {"acks=all compression.type=lz4", "acks=,1@0%30", "compression.type=,zstd@0%60"},
		"the configured codec":   {"compression.type=lz4", "compression.type=zstd", "compression.type=zstd,@0%30"},
		"a confirmation":         {"acks=all", "acks=,1@0%30", "acks=1"},
		"a confirmation beside a larger canary": {
			"acks=all compression.type=lz4", "acks=,1@0%30 compression.type=,zstd@0%60", "acks=1 compression.type=zstd,zstd@0%70",
		},
		"a confirmation that masks a canary": {"acks=all", "acks=,all@0%60 id:acks=,1@0%30", "id:acks=1"},
	} {
		for _, slot := range []int{10, 45, 90} {
			p, warnings := checkedPlan(clusterInSlot(tt.configured, slot), builtInRules(t), tt.stored, tt.change)
			assert.NotContains(t, strings.Join(append(warnings, risksOf(p)...), "\n"), "restart", "%s, slot %d", name, slot)
		}
	}
}

func TestARestartKeepsTheGroup(t *testing.T) {
	cluster := clusterInSlot("heartbeat.interval.ms=5000 session.timeout.ms=45000", 90)
	require.Positive(t, slotOf(cluster.Clients[0].Group))
	p, warnings := checkedPlan(cluster, builtInRules(t), "", "session.timeout.ms=,10000@0%1")
	assert.Empty(t, warnings)
	assert.Empty(t, objectionsOf(p))
}

func TestAnExpiredCanaryNeitherHarmsNorHidesARestart(t *testing.T) {
	for change, want := range map[string]int{"id:acks=": 0, "id:acks=,1@0%30": 1} {
		cluster := clusterInSlot("acks=all", 90)
		expired := dynconfig.Setting{Trial: &dynconfig.Trial{Value: new("1"), Percent: 60, Until: cluster.Now.Add(-time.Hour)}}
		cluster.All = []dynconfig.Override{{Entity: alice, Key: dynconfig.Acks, Setting: expired}}
		_, warnings := checkedPlan(cluster, builtInRules(t), "id:acks=all", change)
		assert.Len(t, warnings, want, change)
	}
}

func TestARestartCountsOnlyTheClientsThatItHarms(t *testing.T) {
	for name, edit := range map[string]func(*admin.ClientReport){
		"another user":    func(c *admin.ClientReport) { c.User = "bob" },
		"a withheld user": withholdUser,
		"a refusal":       func(c *admin.ClientReport) { c.Accepts = nil },
		"a mask":          func(c *admin.ClientReport) { c.ClientID = "orders" },
	} {
		cluster := clusterInSlot("acks=all", 90)
		cluster.Clients[0].ClientID, cluster.Clients[1].ClientID = "logs", "logs"
		edit(&cluster.Clients[0])
		_, warnings := checkedPlan(cluster, builtInRules(t), "id:acks=all", "acks=,1@0%30")
		assert.Equal(t, []string{"for 1 client, " + restartViolates + acceptViolation}, warnings, name)
	}
}

func TestARestartDoesNotRepeatANamedHarm(t *testing.T) {
	for name, tt := range map[string]struct{ configured, stored, change string }{
		"a guard":           {"acks=all", "", "acks=,1@0%30"},
		"an unmasked rule":  {"acks=1", "acks=all", "acks=all,@0%30"},
		"a warning":         {"acks=all", "acks=,1@1%30", "acks=,1@2%30"},
		"a codec's warning": {"compression.type=zstd", "", "compression.type=,gzip@0%30"},
	} {
		cluster := clusterInSlot(tt.configured, 90)
		placeInSlot(cluster.Clients[:1], 10)
		p := planOf(cluster, tt.stored, tt.change)
		p.Check(cluster, builtInRules(t))
		lines := texts(p.Findings, func(Finding) bool { return true })
		assert.Len(t, lines, 1, name)
		assert.NotContains(t, strings.Join(lines, "\n"), "restart", name)
	}
}

func TestARestartDoesNotReplaceAHarmBeyondACanary(t *testing.T) {
	cluster := clusterInSlot("acks=all", 10)
	cluster.Clients[1].ClientID = "logs"
	_, warnings := checkedPlan(cluster, builtInRules(t), "acks=,all@0%30 id:acks=all", "acks=1,all@0%30 id:acks=all,1@0%5")
	assert.Equal(t, []string{"for 1 client, beyond the end of a canary, acks=1 would violate the rule durable-writes" + acceptViolation}, warnings)
}

func TestAConfirmationDoesNotHideARestart(t *testing.T) {
	for name, tt := range map[string]struct{ stored, change string }{
		"a new canary":       {"acks=,1@1 id:acks=all", "acks=1 id:acks=all,1@0%30"},
		"an extended canary": {"acks=,1@1 id:acks=all,1@1%30", "acks=1 id:acks=all,1@2%30"},
	} {
		cluster := clusterInSlot("acks=all", 90)
		cluster.Clients[1].ClientID = "logs"
		p, warnings := checkedPlan(cluster, builtInRules(t), tt.stored, tt.change)
		assert.Regexp(t, "^for 1 client, .*"+restartViolates+acceptViolation+"$", strings.Join(warnings, "\n"), name)
		assert.Regexp(t, `^For 1 client, from .* permanent\.$`, strings.Join(risksOf(p), "\n"), name)
	}
}

func TestAConfirmationDoesNotAcceptAnotherValueOfACanary(t *testing.T) {
	for _, tt := range []struct{ stored, change, guard string }{
		{"acks=,all@1 id:acks=,1@1%30", "acks=all id:acks=,1@2%30", newViolation},
		{"acks=,1@1 id:acks=,0@1%30", "acks=1 id:acks=,0@0%30", acksZero},
	} {
		_, warnings := checkedPlan(clusterInSlot("acks=all", 90), builtInRules(t), tt.stored, tt.change)
		assert.Regexp(t, "after a restart into a canary, .* --force "+tt.guard, strings.Join(warnings, "\n"), tt.change)
	}
}

func TestARestartCombinesTheCanariesOfARulesKeys(t *testing.T) {
	set, err := rules.Parse("", `rules: [{name: pair, severity: error, when: 'compression.type == "zstd"', require: 'acks == "all"', why: Policy.}]`)
	require.NoError(t, err)
	const configured = "acks=all compression.type=lz4"
	for _, change := range []string{"compression.type=zstd", "compression.type=,zstd@0%60"} {
		_, warnings := checkedPlan(clusterInSlot(configured, 90), set, "acks=,1@0%30", change)
		assert.Regexp(t, "^for 2 clients, after a restart into a canary, .* the rule pair;[^\n]*$", strings.Join(warnings, "\n"), change)
	}

	p, warnings := checkedPlan(clusterInSlot(configured, 90), set, "acks=,1@0%30 compression.type=,zstd@1", "compression.type=zstd")
	assert.Empty(t, warnings)
	assert.Regexp(t, `^For 2 clients, from .* restart .* permanent\.$`, strings.Join(risksOf(p), "\n"))
}
