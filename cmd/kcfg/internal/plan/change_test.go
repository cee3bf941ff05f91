package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestEditsAreChangesThatTheValuesDoNotShow(t *testing.T) {
	cluster := clusterWith(1, nil)
	cluster.All = overrides(alice, "acks=1")
	cluster.All[0].Reason = "old"
	for name, tt := range map[string]struct {
		value, reason string
		fallback      *string
		want          []Edit
	}{
		"fallback":         {"1", "", new("all"), []Edit{{"fallback", "", "all"}}},
		"reason":           {"1", "new", nil, []Edit{{"reason", "old", "new"}}},
		"value":            {"all", "", new("1"), nil},
		"value and reason": {"all", "new", nil, []Edit{{"reason", "old", "new"}}},
	} {
		change := overrides(alice, "acks="+tt.value+"/1")
		change[0].Fallback = tt.fallback
		change[0].Reason = tt.reason
		change[0].ReasonEdited = tt.reason != ""
		assert.Equal(t, tt.want, cluster.Edits(change[0]), name)
		assert.Equal(t, name == "reason", New(cluster, change).Start.IsZero(), "only a reason needs no rollout: %s", name)
	}
}

func TestUncertainCountsAWithheldIDThatMayHaveItsOwnOverride(t *testing.T) {
	for name, tt := range map[string]struct {
		edit  func(*admin.ClientReport)
		level string
		want  int
	}{
		"own override":  {withholdID, "client-id", 1},
		"user override": {withholdID, "user", 0},
		"known ID":      {nil, "client-id", 0},
		"only reports": {func(c *admin.ClientReport) {
			withholdID(c)
			c.Accepts = nil
		}, "client-id", 0},
	} {
		cluster := clusterWith(1, tt.edit)
		cluster.Clients[0].Overrides = []pushconfig.Override{{Key: "acks", Entity: tt.level}}
		cluster.All = overrides(alice, "acks=1")
		assert.Equal(t, tt.want, New(cluster, cluster.All).Uncertain, name)
		assert.Equal(t, tt.want, NewRestore(cluster).Uncertain, name)
	}
	for id, want := range map[string]int{"orders": 1, "audit": 0} {
		assert.Equal(t, want, New(clusterWith(1, withholdUser), overrides(alice.Client(id), "acks=1")).Uncertain, id)
	}
}

func TestRefusedByAllGuardPassesIfAClientAlreadyUsesTheValue(t *testing.T) {
	for stored, want := range map[string]string{"60000": "", "50000": "refused-by-all"} {
		cluster := clusterWith(2, nil)
		cluster.All = overrides(alice.Client("orders"), "session.timeout.ms="+stored)
		cluster.Clients[1].ClientID = "audit"
		cluster.Clients[1].Accepts = nil
		cluster.Clients[1].PollProblem = "no Read ACL"
		p := New(cluster, overrides(alice, "session.timeout.ms=60000"))
		assert.Equal(t, want, objectingGuards(t, cluster, &p), stored)
	}
}

func TestWeakerCompressionNeverBlocksARollback(t *testing.T) {
	type setting = dynconfig.Setting
	lz4, zstd := new("lz4"), new("zstd")
	trial := func(value *string) *dynconfig.Trial { return &dynconfig.Trial{Value: value} }
	for name, tt := range map[string]struct {
		before, after setting
		blocks        bool
	}{
		"new value":      {setting{Standing: zstd}, setting{Standing: lz4}, true},
		"new trial":      {setting{Standing: zstd}, setting{Standing: zstd, Trial: trial(lz4)}, true},
		"end of a trial": {setting{Standing: lz4, Trial: trial(zstd)}, setting{Standing: lz4}, false},
		"removal":        {setting{Standing: zstd}, setting{}, false},
	} {
		for clients := range 2 { // a cluster without clients has no reports
			cluster := clusterWith(clients, configured("compression.type=gzip"))
			cluster.All = overrides(alice, "compression.type=snappy")
			p := New(cluster, []dynconfig.Override{{Entity: alice.Client("orders"), Key: "compression.type", Before: tt.before, Setting: tt.after}})
			assert.Equal(t, tt.blocks, objectingGuards(t, cluster, &p) == "weaker-compression", "%s with %d clients", name, clients)
			assert.Equal(t, clients > 0 && !tt.blocks, len(sideEffectsOf(t, cluster, p)) > 0, "%s with %d clients", name, clients)
		}
	}
}

func TestWarnTakesOnlyAPromotedValueForAConfirmation(t *testing.T) {
	cluster := clusterWith(1, nil)
	for name, edit := range map[string]func(*dynconfig.Override){
		"confirmation":      func(*dynconfig.Override) {},
		"wider trial":       func(o *dynconfig.Override) { o.Trial = &dynconfig.Trial{Value: o.Standing, Percent: 20} },
		"expired trial":     func(o *dynconfig.Override) { o.Before.Trial.Until = cluster.Now },
		"another value":     func(o *dynconfig.Override) { o.Standing = new("all") },
		"already permanent": func(o *dynconfig.Override) { o.Before.Standing = o.Standing },
	} {
		change := overrides(alice, "acks=1")
		change[0].Before.Trial = &dynconfig.Trial{Value: new("1"), Percent: 10}
		edit(&change[0])
		p := New(cluster, change)
		assert.Equal(t, name == "confirmation", len(p.promotionFindings(cluster)) > 0, name)
	}
}

func TestPlanStartsWithItsSlowestKeyAndEndsOnlyWithATimedTrial(t *testing.T) {
	change := overrides(alice, "session.timeout.ms=60000 acks")
	change[1].Trial = &dynconfig.Trial{Value: new("1")}
	for clients := range 2 {
		cluster := clusterWith(clients, nil)
		p := New(cluster, change)
		assert.Equal(t, "11m0s", p.Start.Sub(cluster.Now).String())
		assert.Zero(t, p.End)
		assert.Empty(t, p.TrialEnds)
	}
}

func TestAPlanShowsTheReportedValueOfAClientThatCannotPoll(t *testing.T) {
	cluster := clusterWith(3, func(c *admin.ClientReport) { c.PollProblem = "no Read ACL" })
	cluster.Clients[0].PollProblem = ""
	cluster.Clients[2].Overrides = []pushconfig.Override{{Key: dynconfig.SessionTimeout, Value: "20000", InForce: "20000", Own: "45000"}}
	p := New(cluster, overrides(alice, "session.timeout.ms=/60000"))
	var shown []string
	for _, c := range p.Clients {
		shown = append(shown, c.Now)
	}
	assert.Equal(t, []string{"60000", "45000", "20000"}, shown)
	assert.Equal(t, 3, p.Groups[0].Members, "each member may poll the old value first")
}

func TestEveryCodecThatReadersMayLackGetsANote(t *testing.T) {
	cluster := clusterWith(1, nil)
	for change, want := range map[string]string{"snappy": "snappy", "lz4/zstd": "lz4", "zstd": "zstd", "gzip/lz4": "", "/lz4": ""} {
		p := New(cluster, overrides(alice, "compression.type="+change))
		assert.Empty(t, sideEffectsOf(t, cluster, p), "a note is no guard")
		if want == "" {
			assert.Empty(t, notesOf(p), change)
		} else if assert.Len(t, notesOf(p), 1, change) {
			assert.Regexp(t, "unable to read "+want+",.*already written", notesOf(p)[0])
		}
	}
	both := overrides(alice, "compression.type=lz4")
	both[0].Trial = &dynconfig.Trial{Value: new("zstd"), Percent: 10}
	assert.Len(t, notesOf(New(cluster, both)), 2, "a file can set a permanent value and a trial at once")
}

func TestAGroupIsCooperativeOrEagerOnlyIfItsBalancersSettleIt(t *testing.T) {
	const kafka = "org.apache.kafka.clients.consumer."
	const cooperative, eager = kafka + "CooperativeStickyAssignor", kafka + "RangeAssignor," + kafka + "StickyAssignor"
	for members, want := range map[[2]string]struct{ cooperative, eager bool }{
		{cooperative, cooperative}:                             {cooperative: true},
		{eager, "roundrobin"}:                                  {eager: true},
		{cooperative + "," + eager, eager}:                     {eager: true},
		{cooperative + "," + eager, cooperative + "," + eager}: {},
		{"", ""}:          {},
		{"", cooperative}: {},
		{"non-cooperative", "com.example.RangeAssignor"}: {},
	} {
		cluster := clusterWith(2, nil)
		for i, list := range members {
			configured("partition.assignment.strategy=" + list + " session.timeout.ms=45000")(&cluster.Clients[i])
		}
		p := New(cluster, overrides(alice, "session.timeout.ms=60000"))
		assert.Equal(t, want.cooperative, p.Groups[0].Cooperative, members)
		assert.Equal(t, want.eager, p.IsEager(p.Groups[0]), members)
	}
}
