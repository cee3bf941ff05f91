//go:build synctests

package admin_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/testenv"
)

var (
	intervalSeeds = flag.Uint64("interval.seeds", 8, "change the interval at random with this `number` of seeds")
	intervalFrom  = flag.Uint64("interval.from", 0, "the first seed")
)

// Each seed stores longer and shorter intervals, and starts clients in between. Every client keeps running, so a new
// reader and a running Follower must list all of them at any time.
func TestEveryRunningClientIsListedAfterAnyIntervals(t *testing.T) {
	for i := range testenv.Seeds(*intervalSeeds) {
		seed := *intervalFrom + i
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { changeIntervals(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func changeIntervals(t *testing.T, random *rand.Rand) {
	t.Helper()
	// kfake ignores min.compaction.lag.ms, so it would remove the earlier headers.
	c := testcluster.New(t, kfake.NumBrokers(1), kfake.SeedTopics(1, reportsTopic),
		kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "999999999"})).Setup(admin.Setup{})
	follower := c.Admin.Follow()
	defer follower.Close()

	var running, trace []string
	waitAndCheck := func(wait time.Duration) {
		time.Sleep(wait)
		trace = append(trace, fmt.Sprint("wait ", wait))
		fresh, err := c.Admin.Reports(t.Context())
		require.NoError(t, err)
		require.ElementsMatch(t, running, clientIDs(fresh), "a new reader after %v", trace)
		followed, _, err := follower.Read(t.Context())
		require.NoError(t, err)
		require.ElementsMatch(t, running, clientIDs(followed), "a Follower after %v", trace)
	}
	// After a change from more than an hour, the retention can delete current reports.
	intervals := []time.Duration{time.Hour, 30 * minute, 5 * minute, 3 * minute, 2 * minute}
	index := random.IntN(len(intervals))
	for step := range 6 {
		index = (index + 1) % len(intervals) // mostly the next shorter one, because clients fall behind in such a series
		if random.IntN(3) == 0 {
			index = random.IntN(len(intervals))
		}
		trace = append(trace, storeInterval(c, random, intervals[index]))
		id := fmt.Sprint("polls-", step)
		if random.IntN(2) == 0 {
			require.NoError(t, c.Client([]kgo.Opt{kgo.ClientID(id)}).Refresh(t.Context()))
		} else {
			id = fmt.Sprint("only-reports-", step)
			require.NoError(t, client.From(c.PlainClient(kgo.ClientID(id), kgo.WithHooks(client.NewReporter()))).Refresh(t.Context()))
		}
		running = append(running, id)
		waitAndCheck(time.Duration(1+random.IntN(600)) * time.Second)
	}
	for range 12 { // until every client has the last interval
		waitAndCheck(10 * minute)
	}
}

// storeInterval stores an interval with either Setup or Restore, and describes that step.
func storeInterval(c *testcluster.Cluster, random *rand.Rand, interval time.Duration) string {
	if random.IntN(2) == 0 {
		c.Setup(admin.Setup{Interval: interval})
		return fmt.Sprint("setup ", interval)
	}
	// The header then has the time of the suspension, which says nothing about the interval.
	backup := admin.Backup{Cluster: "kfake", Interval: interval, Suspension: &admin.Suspension{At: time.Now().Add(-24 * time.Hour)}}
	_, err := c.Admin.Restore(c.T.Context(), admin.Change{}, backup)
	require.NoError(c.T, err)
	return fmt.Sprint("restore ", interval)
}

func clientIDs(reports admin.Reports) (ids []string) {
	for i := range reports.Clients {
		ids = append(ids, reports.Clients[i].ClientID)
	}
	return ids
}
