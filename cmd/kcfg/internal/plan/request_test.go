package plan

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// firstSelectedAt returns a name that a trial of the given percentage covers, and no smaller trial does.
func firstSelectedAt(percent int) string {
	for i := 0; ; i++ {
		name := strconv.Itoa(i)
		if (&dynconfig.Trial{Percent: percent}).Covers(name) && !(&dynconfig.Trial{Percent: percent - 1}).Covers(name) {
			return name
		}
	}
}

func TestTrialLastsThreeIntervalsFromWhenItIsEffective(t *testing.T) {
	cluster := clusterWith(1, nil)
	for deleted, start := range map[string]time.Duration{"fetch.min.bytes": 5 * time.Minute, "session.timeout.ms": 11 * time.Minute} {
		r := Request{User: new("alice"), Set: map[string]string{"acks": "1"}, Delete: []string{deleted}, Duration: 15 * time.Minute}
		alterations, _, err := r.Resolve(cluster)
		require.NoError(t, err)
		assert.Equal(t, start+r.Duration, alterations[0].Until.Sub(cluster.Now), deleted)
		r.Duration -= time.Millisecond
		_, _, err = r.Resolve(cluster)
		require.ErrorContains(t, err, "at least 15m")
	}
	assert.Equal(t, 5*time.Minute, new(Cluster).PollInterval(), "over the RPCs")
}

func TestTrialMustSelectAClient(t *testing.T) {
	for _, lowest := range []int{2, 30, 99} {
		cluster := clusterWith(1, func(c *admin.ClientReport) { c.Instance = firstSelectedAt(lowest) })
		r := Request{User: new("alice"), Set: map[string]string{"acks": "1"}, Percent: lowest}
		alterations, _, err := r.Resolve(cluster)
		require.NoError(t, err)
		assert.Equal(t, lowest, alterations[0].Percent)
		r.Percent--
		_, _, err = r.Resolve(cluster)
		require.ErrorContains(t, err, "use at least "+strconv.Itoa(lowest))
		r.Set["acks"] = "0"
		_, _, err = r.Resolve(cluster)
		require.ErrorContains(t, err, "at any --percent")
	}
}

func TestTrialAsksBeforeAGroupExceedsItsPercentage(t *testing.T) {
	for _, tt := range []struct {
		clients, members, percent, wantPercent int
		asks                                   bool
	}{
		{10, 2, 20, 20, false},
		{10, 3, 20, 20, true},
		{10, 3, 21, 21, false}, // 2.1 clients are rounded up
		{10, 4, 21, 21, true},
		{10, 3, 19, 20, true}, // 19% selects no group
	} {
		cluster := clusterWith(tt.clients, func(c *admin.ClientReport) { c.Group = firstSelectedAt(90) })
		for i := range tt.members {
			cluster.Clients[i].Group = firstSelectedAt(20)
		}
		for _, key := range []string{"session.timeout.ms", "heartbeat.interval.ms"} {
			r := Request{User: new("alice"), Set: map[string]string{key: "10000"}, Percent: tt.percent}
			alterations, findings, err := resolve(&r, cluster)
			require.NoError(t, err)
			assert.Equal(t, tt.asks, findings.hasGuard(wholeGroup), tt)
			assert.Equal(t, tt.wantPercent, alterations[0].Percent, tt)
		}
	}
}

func TestResolveAddressesSeveralUsersOnlyOnRequest(t *testing.T) {
	cluster := clusterWith(2, nil)
	r := Request{ClientID: new("orders"), Set: map[string]string{"acks": "1"}}
	users := func() (names []string) {
		alterations, _, err := r.Resolve(cluster)
		require.NoError(t, err)
		for _, a := range alterations {
			assert.Equal(t, a.Entity.Client("orders"), a.Entity)
			names = append(names, a.Entity.User())
		}
		return names
	}
	assert.Equal(t, []string{"alice"}, users())
	cluster.Clients[1].User = "bob"
	_, _, err := r.Resolve(cluster)
	require.ErrorContains(t, err, "several users")
	r.AllUsers = true
	assert.Equal(t, []string{"alice", "bob"}, users())
	cluster.Clients[1].Accepts = nil
	assert.Equal(t, []string{"alice"}, users(), "no client of bob would apply the value")
	cluster.All = overrides(dynconfig.User("bob").Client("orders"), "acks")
	cluster.All[0].Trial = &dynconfig.Trial{Percent: 10}
	assert.Equal(t, []string{"alice", "bob"}, users(), "the change replaces a trial of bob")
}

func TestUnknownTargetGuardSuggestsThreeNamesAndAllowsARemoval(t *testing.T) {
	cluster := clusterWith(5, nil)
	for i, user := range []string{"bob", "alina", "malice", "alina", "alan"} {
		cluster.Clients[i].User = user
	}
	check := func(cluster *Cluster, r *Request) Findings {
		_, findings, err := resolve(r, cluster)
		require.NoError(t, err)
		return findings
	}
	set := &Request{User: new("alice"), Set: map[string]string{"acks": "all"}}
	assert.Equal(t, Findings{{Guard: "unknown-target", Text: "no reporting client matches user alice: did you mean user malice or user alina or user alan?"}},
		check(cluster, set))
	assert.Empty(t, check(&Cluster{}, set), "the cluster has no reports")
	assert.Len(t, check(&Cluster{Clients: []admin.ClientReport{}}, set), 1)
	assert.Empty(t, check(cluster, &Request{User: new("alice"), Delete: []string{"acks"}}))
}

func TestResolveTakesTheUserOnlyFromClientsWithTheID(t *testing.T) {
	cluster := clusterWith(2, nil)
	cluster.Clients[1].User = "bob"
	cluster.Clients[1].ClientID = "audit"
	alterations, _, err := (&Request{ClientID: new("orders"), Set: map[string]string{"acks": "0"}}).Resolve(cluster)
	require.NoError(t, err)
	assert.Equal(t, []admin.Alteration{{Entity: alice.Client("orders"), Set: map[string]string{"acks": "0"}}}, alterations)
}
