package plan

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// configured returns an edit for clusterWith that replaces the configs with a sorted list of key=value.
func configured(list string) func(*admin.ClientReport) {
	var entries []sensitive.Entry
	for pair := range strings.FieldsSeq(list) {
		key, value, _ := strings.Cut(pair, "=")
		entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)})
	}
	configs, _ := sensitive.Filter(entries...)
	return func(c *admin.ClientReport) {
		c.Configs = configs
		c.Accepts = dynconfig.AllKeys()
	}
}

func objectingGuards(t *testing.T, cluster *Cluster, p *Plan) string {
	t.Helper()
	var names []string
	for _, o := range p.objections(builtInRules(t), cluster.Now) {
		names = append(names, o.Guard)
	}
	return strings.Join(names, " ")
}

func TestAcksZeroGuardObjectsIfMoreClientsGetIt(t *testing.T) {
	type setting = dynconfig.Setting
	trial := func(permanent, value string, percent int) setting {
		return setting{Standing: &permanent, Trial: &dynconfig.Trial{Value: &value, Percent: percent}}
	}
	for name, tt := range map[string]struct {
		before, after setting
		want          string
	}{
		"smallest trial":        {setting{}, trial("1", "0", 1), "acks-0"},
		"wider trial":           {trial("1", "0", 10), trial("1", "0", 11), "acks-0"},
		"same trial":            {trial("1", "0", 10), trial("all", "0", 10), ""},
		"narrower trial":        {trial("1", "0", 10), trial("1", "0", 9), ""},
		"trial for all":         {trial("1", "0", 99), trial("1", "0", 0), "acks-0"},
		"confirmed":             {trial("1", "0", 99), setting{Standing: new("0")}, "acks-0"},
		"confirmed for all":     {trial("1", "0", 0), setting{Standing: new("0")}, ""},
		"narrower repair":       {trial("0", "all", 10), trial("0", "all", 9), "acks-0"},
		"wider repair":          {trial("0", "all", 10), trial("0", "all", 11), ""},
		"repair keeps fallback": {setting{Standing: new("0")}, setting{Standing: new("all"), Fallback: new("0")}, ""},
	} {
		cluster := clusterWith(0, nil)
		p := New(cluster, []dynconfig.Override{{Entity: alice, Key: "acks", Before: tt.before, Setting: tt.after}})
		assert.Equal(t, tt.want, objectingGuards(t, cluster, &p), name)
	}
}

func TestLateHeartbeatGuardLooksPastTheEndOfATrial(t *testing.T) {
	for heartbeat, want := range map[string]string{"15000": "", "15001": "late-heartbeat"} {
		cluster := clusterWith(1, nil)
		cluster.All = overrides(alice, "session.timeout.ms")
		cluster.All[0].Trial = &dynconfig.Trial{Value: new("90000"), Until: cluster.Now.Add(time.Second)}
		p := New(cluster, overrides(alice, "heartbeat.interval.ms="+heartbeat))
		assert.Equal(t, want, objectingGuards(t, cluster, &p), heartbeat)
	}
}

func TestAReturnToTheConfiguredValueIsOnlyASideEffect(t *testing.T) {
	cluster := clusterWith(2, configured("acks=1 heartbeat.interval.ms=20000 session.timeout.ms=45000"))
	p := New(cluster, overrides(alice, "acks=/all heartbeat.interval.ms=/3000"))
	assert.Empty(t, objectingGuards(t, cluster, &p))
	assert.Equal(t, []string{unmaskedText("durable-writes")}, sideEffectsOf(t, cluster, p))
}

func TestViolationGuardCountsEachNewlyViolatingClientOnce(t *testing.T) {
	cluster := clusterWith(3, nil)
	configured("acks=1")(&cluster.Clients[0])
	p := New(cluster, overrides(alice, "acks=1 session.timeout.ms=60000"))
	objections := p.objections(builtInRules(t), cluster.Now)
	require.Len(t, objections, 1)
	assert.Contains(t, objections[0].Text, "for 2 clients, the change violates the rule durable-writes")
}

func TestRefusedByAllGuardPassesIfOneClientUsesTheValue(t *testing.T) {
	for user, want := range map[int]string{-1: "refused-by-all", 0: "", 1: ""} {
		cluster := clusterWith(2, func(c *admin.ClientReport) {
			if c.Instance != strconv.Itoa(user) {
				c.Limits.MaxSessionTimeoutMillis = 59999
			}
		})
		p := New(cluster, overrides(alice, "session.timeout.ms=60000"))
		assert.Equal(t, want, objectingGuards(t, cluster, &p), user)
	}
}

func TestWeakerCompressionIsBlockedOrOnlyWarnedOf(t *testing.T) {
	for _, tt := range []struct {
		batchSize, codec, change string
		undo, blocks, warns      bool
	}{
		{"1048576", "snappy", "zstd", false, false, false},
		{"1048576", "snappy", "lz4", false, false, false},
		{"1048576", "lz4", "snappy", false, false, false},
		{"1048576", "gzip", "lz4", false, true, false},
		{"1048576", "gzip", "lz4", true, false, true},
		{"1048576", "zstd", "gzip", false, false, true},
		{"1048577", "zstd", "gzip", false, true, false},
		{"1048576", "snappy", "/zstd", false, false, false},
		{"1048576", "snappy", "snappy/zstd", false, false, false},
	} {
		cluster := clusterWith(1, configured("batch.size="+tt.batchSize+" compression.type="+tt.codec))
		p := New(cluster, overrides(alice, "compression.type="+tt.change))
		p.IsUndo = tt.undo
		assert.Equal(t, tt.blocks, objectingGuards(t, cluster, &p) == "weaker-compression", tt)
		assert.Equal(t, tt.warns, len(sideEffectsOf(t, cluster, p)) > 0, tt)
	}
}

func TestWarnCountsFetchesThatWouldStall(t *testing.T) {
	for _, tt := range []struct {
		configuredMin, change string
		warns                 bool
	}{
		{"1", "fetch.min.bytes=1000", false},
		{"1", "fetch.min.bytes=1001", true},
		{"1", "fetch.min.bytes=1001/1002", false},
		{"1", "fetch.min.bytes=1002/1001", true},
		{"1002", "fetch.min.bytes=/1", false},
		{"500", "max.partition.fetch.bytes=500", false},
		{"500", "max.partition.fetch.bytes=499", true},
		{"500", "fetch.max.bytes=499", true},
	} {
		cluster := clusterWith(2, configured("fetch.max.bytes=9000 fetch.min.bytes="+tt.configuredMin+" max.partition.fetch.bytes=1000"))
		p := New(cluster, overrides(alice, tt.change))
		assert.Equal(t, tt.warns, strings.HasPrefix(strings.Join(sideEffectsOf(t, cluster, p), ""), "for 2 clients, fetch.min.bytes"), tt)
	}
}

func TestWarnNoticesTheConfirmationOfATrialThatNoLiveClientRuns(t *testing.T) {
	for name, edit := range map[string]func(*admin.ClientReport){
		"":              func(*admin.ClientReport) {},
		"silent":        func(c *admin.ClientReport) { c.Silent = true },
		"another user":  func(c *admin.ClientReport) { c.User = "bob" },
		"pending":       func(c *admin.ClientReport) { c.Overrides[0].State = pushconfig.Pending },
		"another value": func(c *admin.ClientReport) { c.Overrides[0].Value = "all" },
		"another level": func(c *admin.ClientReport) { c.Overrides[0].Entity = "client-id" },
	} {
		cluster := clusterWith(1, func(c *admin.ClientReport) {
			c.Overrides = []pushconfig.Override{{Key: "acks", Entity: "user", Value: "1", State: pushconfig.Applied}}
			edit(c)
		})
		change := overrides(alice, "acks=1")
		change[0].Before.Trial = &dynconfig.Trial{Value: new("1"), Percent: 99}
		p := New(cluster, change)
		assert.Equal(t, name != "", len(sideEffectsOf(t, cluster, p)) > 0, name)
	}
}

func TestPlanCountsClientsAndGroups(t *testing.T) {
	strategy := func(list string) func(*admin.ClientReport) {
		return configured("acks=all partition.assignment.strategy=" + list + " session.timeout.ms=45000")
	}
	cluster := clusterWith(7, strategy("cooperative-sticky"))
	c := cluster.Clients
	strategy("range,cooperative-sticky")(&c[0])
	c[2].Group = "audit"
	c[2].PollProblem = "no Read ACL"
	withholdGroup(&c[3])
	c[4].Limits.MaxSessionTimeoutMillis = 59999
	withholdUser(&c[5])
	c[6].User = "bob"
	c[6].PollProblem = "no Read ACL"

	p := New(cluster, overrides(alice, "acks=1 session.timeout.ms=60000"))
	assert.Len(t, p.Clients, 10)
	assert.Equal(t, []Group{{"billing", 2, false}, {"audit", 1, true}}, p.Groups)
	assert.Equal(t, 1, p.WithheldMembers)
	assert.Equal(t, 1, p.Uncertain)
	assert.Equal(t, 1, p.CannotPoll)
	assert.Equal(t, pushconfig.Pending, p.Clients[4].State)
	assert.Equal(t, 6, p.AffectedClients())
	p.UnreportedMembers = 3
	assert.Equal(t, 9, p.AffectedClients())

	p = New(cluster, overrides(alice, "acks=1"))
	assert.False(t, p.Rebalances())
}

func TestPlanListsWhatChangesAsEachTrialEnds(t *testing.T) {
	cluster := clusterWith(3, nil)
	cluster.Clients[2].User = "bob"
	first, second := cluster.Now.Add(time.Hour), cluster.Now.Add(2*time.Hour)
	cluster.All = append(overrides(alice.Client("orders"), "session.timeout.ms"), overrides(dynconfig.User("bob"), "session.timeout.ms")...)
	for i := range cluster.All {
		cluster.All[i].Trial = &dynconfig.Trial{Value: new("50000"), Until: first}
	}
	change := overrides(alice, "session.timeout.ms")
	change[0].Trial = &dynconfig.Trial{Value: new("60000"), Until: second}
	p := New(cluster, change)
	assert.Empty(t, p.Clients, "the running trial masks the change")
	assert.Equal(t, 2, p.AffectedClients(), "they change when that trial ends")
	assert.Equal(t, second, p.End)
	assert.Equal(t, []TrialEnd{{first, "session.timeout.ms", "50000", "60000", 2}, {second, "session.timeout.ms", "60000", "45000", 2}}, p.TrialEnds)
}

func TestRestorePlanComparesWithWhatClientsReport(t *testing.T) {
	for name, tt := range map[string]struct {
		state     pushconfig.State
		effective string // "" if the client reports no override
		suspended bool
		want      int
	}{
		"kept":                {pushconfig.Applied, "1", false, 0},
		"accepted":            {pushconfig.Pending, "all", false, 0},
		"restarted":           {"", "", false, 1},
		"suspended":           {pushconfig.Applied, "1", true, 1},
		"suspended, reverted": {"", "", true, 0},
	} {
		cluster := clusterWith(1, nil)
		cluster.All = overrides(alice, "acks=1")
		cluster.Header.Suspended = tt.suspended
		if tt.effective != "" {
			cluster.Clients[0].Overrides = []pushconfig.Override{{Key: "acks", Entity: "user", Value: "1", State: tt.state, InForce: tt.effective, Own: "all"}}
		}
		p := NewRestore(cluster)
		assert.Equal(t, tt.want, p.AffectedClients(), name)
	}
}
