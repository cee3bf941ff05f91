package plan

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
)

func TestRepeatingACanaryAfterCrashesNarrowsItOnlyIfAMemberMustLeave(t *testing.T) {
	for name, tt := range map[string]struct {
		first, second    int   // percentages
		silent, unlisted []int // positions; the canary has the first clients
		crashLoops       int   // clients that started later, and are silent too
		isOutdated       bool
		want             fleet.Step
		wantClients      int
	}{
		"a member is silent":           {first: 20, second: 20, silent: []int{1}, want: fleet.StepRepeats, wantClients: 1},
		"it is no longer listed":       {first: 20, second: 20, unlisted: []int{1}, want: fleet.StepRepeats, wantClients: 1},
		"other clients are silent too": {first: 30, second: 30, silent: []int{2, 7, 8, 9}, want: fleet.StepNarrows, wantClients: 1},
		"a canary by chance":           {first: 20, second: 20, silent: []int{1}, isOutdated: true, want: fleet.StepNarrows, wantClients: 1},
		"a narrowing":                  {first: 50, second: 20, silent: []int{4}, want: fleet.StepNarrows, wantClients: 1},
		"a narrowing in a crash loop":  {first: 40, second: 20, silent: []int{3}, crashLoops: 10, want: fleet.StepNarrows, wantClients: 1},
		"a narrowing by chance":        {first: 20, second: 10, silent: []int{1}, isOutdated: true, want: fleet.StepNarrows, wantClients: 1},
		"a scale-down":                 {first: 30, second: 30, unlisted: []int{7, 8, 9}, want: fleet.StepNarrows, wantClients: 2},
		"a refill":                     {first: 30, second: 30, silent: []int{0, 1}, want: fleet.StepWidens, wantClients: 2},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := clusterOfStarted(30, 35, 40, 45, 50, 55, 60, 65, 70, 75)
			for i := range cluster.Clients {
				cluster.Clients[i].Limits.FixedCanary = !tt.isOutdated
			}
			cluster.Now = cluster.Now.Add(time.Second)
			storeCanary(t, cluster, tt.first)
			cluster.All[0].At = cluster.Now
			for range tt.crashLoops {
				startClient(cluster, 90)
			}
			for i := range cluster.Clients {
				r := &cluster.Clients[i]
				r.At, r.Silent = cluster.Now, i >= 10 || slices.Contains(tt.silent, i)
			}
			for _, i := range slices.Backward(tt.unlisted) {
				cluster.Clients = slices.Delete(cluster.Clients, i, i+1)
			}
			o, _ := storeCanary(t, cluster, tt.second)
			assert.Equal(t, tt.want, fleet.StepOf(o, cluster.Now))
			assert.Len(t, hostsInCanary(cluster), tt.wantClients)
		})
	}
}

func TestACanaryAvoidsAFastClockOrSaysWhoCanJoin(t *testing.T) {
	cluster := clusterOfStarted(10, 20, 30)
	cluster.Clients[0].Since = cluster.Now.Add(time.Hour)
	_, note := storeCanary(t, cluster, 34)
	assert.Contains(t, note, "on host1. New and restarted clients stay out")
	startClient(cluster, 5)
	assert.Equal(t, []string{"host1"}, hostsInCanary(cluster))

	cluster = clusterOfStarted(10)
	cluster.Clients[0].Since = cluster.Now.Add(time.Hour)
	_, note = storeCanary(t, cluster, 34)
	assert.Contains(t, note, "clients that start before "+cluster.Clients[0].Since.UTC().Format(time.RFC3339)+" can join")
	assert.NotContains(t, note, "New and restarted")
}

func TestACanaryHasTheSameGroupKeysAsClients(t *testing.T) {
	fixed := dynconfig.Setting{Trial: &dynconfig.Trial{Percent: 50, StartedBy: time.Unix(1, 0)}}
	for _, key := range dynconfig.AllKeys() {
		_, err := fixed.Normal(key)
		assert.Equal(t, err != nil, control.IsGroupKey(key), key)
	}
}
