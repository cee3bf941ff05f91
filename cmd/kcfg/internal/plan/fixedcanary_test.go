package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// startClient adds a client that starts a second after the previous one. A negative rank stands for an earlier release.
func startClient(cluster *Cluster, rank int) {
	cluster.Now = cluster.Now.Add(time.Second)
	r := clusterWithRanks(max(rank, -rank)).Clients[0]
	r.Host, r.Since, r.Limits.FixedCanary = fmt.Sprint("host", len(cluster.Clients)), cluster.Now, rank > 0
	cluster.Clients = append(cluster.Clients, r)
}

func clusterOfStarted(ranks ...int) *Cluster {
	cluster := clusterWithRanks()
	for _, rank := range ranks {
		startClient(cluster, rank)
	}
	return cluster
}

// storeCanary stores a canary of acks=1, and returns the change and the note on its size.
func storeCanary(t *testing.T, cluster *Cluster, percent int) (dynconfig.Override, string) {
	t.Helper()
	alterations, note, err := (&Request{User: new("alice"), Set: map[string]string{"acks": "1"}, Percent: percent}).Resolve(cluster)
	require.NoError(t, err)
	o := dynconfig.Override{Entity: alice, Key: dynconfig.Acks}
	o.Before = cluster.Stored(o.Target()).Setting
	o.Trial = &dynconfig.Trial{Value: new("1"), Percent: alterations[0].Percent, StartedBy: alterations[0].StartedBy}
	cluster.All, cluster.byTarget = []dynconfig.Override{o}, nil
	return o, note
}

// hostsInCanary asks the function that clients use.
func hostsInCanary(cluster *Cluster) (hosts []string) {
	for i := range cluster.Clients {
		if r := &cluster.Clients[i]; r.IsLive() && len(dynconfig.Decide(&r.Report, cluster.All, cluster.Now).States) > 0 {
			hosts = append(hosts, r.Host)
		}
	}
	return hosts
}

func TestAFixedCanaryStoresTheLowestLimitsThatCoverItsClients(t *testing.T) {
	for name, tt := range map[string]struct {
		ranks           []int
		percent, stored int
		want            []int // positions in ranks
	}{
		"at least one":            {[]int{76, 61, 91}, 10, 61, []int{1}},
		"rounded down":            {[]int{76, 61, 91}, 99, 76, []int{0, 1}},
		"equal ranks":             {[]int{20, 20, 90}, 34, 20, []int{0}},
		"a tie before the latest": {[]int{20, 20, 10, 90}, 50, 20, []int{0, 1}},
		"an older release":        {[]int{60, -30, 90}, 34, 30, []int{1}},
	} {
		cluster := clusterOfStarted(tt.ranks...)
		o, note := storeCanary(t, cluster, tt.percent)
		var hosts []string
		for _, i := range tt.want {
			hosts = append(hosts, cluster.Clients[i].Host)
		}
		assert.Equal(t, hosts, hostsInCanary(cluster), name)
		assert.Equal(t, tt.stored, o.Trial.Percent, name)
		assert.Equal(t, cluster.Clients[slices.Max(tt.want)].Since, o.Trial.StartedBy, name)
		assert.Contains(t, note, fmt.Sprintf("takes %d of %d clients, on %s.", len(hosts), len(tt.ranks), strings.Join(hosts, ", ")), name)
		assert.Equal(t, slices.Min(tt.ranks) < 0, strings.Contains(note, "The clients on host1 have an older kcfg"), name)
	}
}

func TestACanaryIsFixedOnlyIfARunningClientObeysThat(t *testing.T) {
	const heartbeat = dynconfig.HeartbeatInterval
	for name, tt := range map[string]struct {
		ranks   []int
		set     map[string]string
		isFixed bool
	}{
		"one client obeys":   {[]int{-10, 100}, map[string]string{"acks": "1"}, true},
		"none obeys":         {[]int{-10, -20}, map[string]string{"acks": "1"}, false},
		"none runs":          {nil, map[string]string{"acks": "1"}, false},
		"a group setting":    {[]int{10, 20}, map[string]string{heartbeat: "2000"}, false},
		"both kinds of keys": {[]int{10, 20}, map[string]string{"acks": "1", heartbeat: "2000"}, true},
	} {
		alterations, _, err := (&Request{User: new("alice"), Set: tt.set, Percent: 50}).Resolve(clusterOfStarted(tt.ranks...))
		require.NoError(t, err, name)
		assert.Equal(t, tt.isFixed, !alterations[0].StartedBy.IsZero(), name)
	}
}

func TestRepeatingACanaryOnlyAddsClientsOrOnlyRemovesThem(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		hasOldClients := seed%2 == 1
		cluster := clusterOfStarted(1 + random.IntN(99))
		for range 8 {
			before := hostsInCanary(cluster)
			for range random.IntN(6) {
				rank := 1 + 7*random.IntN(15) // many clients share a rank
				if hasOldClients && random.IntN(3) == 0 {
					rank = -rank
				}
				startClient(cluster, rank)
			}
			if !hasOldClients {
				require.Equal(t, before, hostsInCanary(cluster), "seed %d: a canary never grows", seed)
			}
			if i := random.IntN(len(cluster.Clients)); i > 0 {
				cluster.Clients[i].Closed = true
			}

			before, percent := hostsInCanary(cluster), 1+random.IntN(99)
			o, _ := storeCanary(t, cluster, percent)
			after := hostsInCanary(cluster)
			if len(after) > len(before) {
				require.Subset(t, after, before, "seed %d", seed)
				require.Contains(t, []fleet.Step{fleet.StepStarts, fleet.StepWidens}, fleet.StepOf(o, cluster.Now), "seed %d", seed)
			} else {
				require.Subset(t, before, after, "seed %d", seed)
				require.True(t, cluster.reducesTrial(o), "seed %d: removing clients is a rollback", seed)
			}
			live := slices.DeleteFunc(slices.Clone(cluster.Clients), func(r admin.ClientReport) bool { return r.Closed })
			share := max(1, len(live)*percent/100)
			if !hasOldClients { // clients with one rank can be too many to add together
				require.LessOrEqual(t, len(after), share, "seed %d", seed)
				require.True(t, len(after) == share || len(before) > 0 && len(after) >= len(before), "seed %d", seed)
			}
			if len(after) >= share {
				again, _ := storeCanary(t, cluster, percent)
				require.Equal(t, o.Trial, again.Trial, "seed %d: the same command changes nothing", seed)
			}
		}
	}
}

func TestARefillWithALowerPercentageMeetsTheGuardsOfAWidening(t *testing.T) {
	cluster := clusterOfStarted(60)
	storeCanary(t, cluster, 50)
	cluster.Clients[0].Closed = true
	startClient(cluster, 5)
	refill, _ := storeCanary(t, cluster, 50)
	require.Less(t, refill.Trial.Percent, refill.Before.Trial.Percent)
	p := New(cluster, []dynconfig.Override{refill})
	assert.Len(t, p.SpreadTrials(cluster), 1)

	assert.False(t, spreadsZero(refill, cluster.Now))
	refill.Standing, refill.Before.Standing = new("0"), new("0")
	assert.False(t, spreadsZero(refill, cluster.Now), "the refill takes a client away from acks=0")
	refill.Standing, refill.Before.Standing = nil, nil
	refill.Trial.Value, refill.Before.Trial.Value = new("0"), new("0")
	assert.True(t, spreadsZero(refill, cluster.Now))
}

func TestOnlyAClientOfAnEarlierReleaseCanRestartIntoAFixedCanary(t *testing.T) {
	for _, obeys := range []bool{true, false} {
		cluster := clusterInSlot("acks=all", 90)
		for i := range cluster.Clients {
			cluster.Clients[i].Limits.FixedCanary = obeys
		}
		trial := &dynconfig.Trial{Value: new("1"), Percent: 30, StartedBy: cluster.Now}
		p := New(cluster, []dynconfig.Override{{Entity: alice, Key: dynconfig.Acks, Setting: dynconfig.Setting{Trial: trial}}})
		p.Check(cluster, builtInRules(t))
		assert.Equal(t, !obeys, strings.Contains(fmt.Sprint(p.Findings), afterRestart), p.Findings)
	}
}

func TestMembersThatClosedSinceTheLastWideningCountTowardAFixedCanary(t *testing.T) {
	start := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	minute := func(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }
	first, refilled := &dynconfig.Trial{Percent: 50, StartedBy: minute(-1)}, &dynconfig.Trial{Percent: 20, StartedBy: minute(4)}
	for name, tt := range map[string]struct {
		sizes           []trialStep
		started, closed int
		want            int
	}{
		"a member":                  {[]trialStep{{start, first}}, -1, 3, 1},
		"before a refill":           {[]trialStep{{start, first}, {minute(5), refilled}}, -1, 3, 0},
		"after a refill":            {[]trialStep{{start, first}, {minute(5), refilled}}, 4, 6, 1},
		"one that joined by chance": {[]trialStep{{start, first}}, 1, 3, 0},
		"a canary that isn't fixed": {[]trialStep{{start, &dynconfig.Trial{Percent: 50}}}, -1, 3, 0},
	} {
		s, r := survival{sizes: tt.sizes}, &admin.ClientReport{At: minute(tt.closed)}
		r.Since, r.Closed = minute(tt.started), true
		s.addEnded(r, tt.sizes[len(tt.sizes)-1].trial, nil)
		assert.Equal(t, tt.want, s.size(), name)
	}
}
