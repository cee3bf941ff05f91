//go:build synctests

package promises

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	oneSeed = flag.Uint64("seed", 0, "run only this seed")
	runFor  = flag.Duration("for", 0, "run random seeds for this time")
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAClientIsNeverWorseOffThanWithBareKgo(t *testing.T) {
	seeds := []uint64{1, 2, 3}
	if *oneSeed != 0 {
		seeds = []uint64{*oneSeed}
	}
	for i, end := 0, time.Now().Add(*runFor); i < len(seeds) || time.Now().Before(end); i++ {
		seed := append(seeds[min(i, len(seeds)):], rand.Uint64())[0]
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compare(t, newSituation(seed)) })
	}
}

func compare(t *testing.T, s situation) {
	t.Helper()
	t.Logf("%+v", s)
	var want []seen
	for _, mode := range []string{bare, reporter, managed, operated} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, s, mode)
			var allowed int32             // more generations than bare kgo has
			ever := make(map[string]bool) // fields that had an override
			for i, e := range s.events {
				got, where := w.happen(i, e), fmt.Sprintf("%s, event %d: %+v", mode, i, e)
				if mode == bare {
					require.NotEmpty(t, got.records, where)
					want = append(want, got)
					continue
				}
				require.Equal(t, want[i].problems, got.problems, where)
				require.Equal(t, want[i].records, got.records, where)
				require.Equal(t, want[i].assigned, got.assigned, where)
				if mode != operated {
					requireSameRequests(t, want[i], got, where)
					continue
				}
				// A heartbeat interval can decide whether a session timeout is used.
				if e.kind == "suspend" || e.kind == "restore" || e.key == dynconfig.SessionTimeout || e.key == dynconfig.HeartbeatInterval {
					allowed++
				}
				require.LessOrEqual(t, got.generation-want[i].generation, allowed, where)
				if !w.denied { // the clients have seen all changes
					allowed = got.generation - want[i].generation
				}
				if i == len(s.events)-1 {
					clear(ever)
				}
				w.requireOwnOverrides(want[i], got, ever, where)
			}
		})
	}
}

func requireSameRequests(t *testing.T, want, got seen, where string) {
	t.Helper()
	require.Equal(t, want.fields, got.fields, where)
	require.Equal(t, want.generation, got.generation, where)
	for _, key := range []kmsg.Key{kmsg.SyncGroup, kmsg.LeaveGroup, kmsg.JoinGroup} {
		require.Equal(t, want.requests[key], got.requests[key], "%s: %s", where, key.Name())
	}
	for key, n := range got.requests { // kgo's pauses are random, and so are the assignments
		require.LessOrEqual(t, n, 3*want.requests[key]+20, "%s: %s", where, key.Name())
	}
}

// requireOwnOverrides checks that only the overridden fields of a client differ from bare kgo,
// and that its Status says what is so.
func (w *world) requireOwnOverrides(want, got seen, ever map[string]bool, where string) {
	for _, m := range append(slices.Clone(w.members), w.traveler) {
		for _, key := range append(dynconfig.Keys(), "Produce", "Fetch", "ShareFetch", "JoinGroup") {
			field, value := m.id+" "+key, w.wanted(m.id, key)
			if ever[field] = ever[field] || value != ""; !ever[field] {
				require.Equal(w, want.fields[field], got.fields[field], "%s: %s", where, field)
			}
			if m.status == nil {
				continue
			}
			o, _ := m.status().Override(key)
			if carried, ok := got.fields[field]; ok {
				require.Equal(w, cmp.Or(o.InForce, want.fields[field]), carried, "%s: %s %+v", where, m.id, o)
				if o.State == pushconfig.Applied {
					require.Equal(w, o.Value, carried, "%s: %s", where, field)
				}
				require.False(w, o.State == pushconfig.Pending && key != dynconfig.SessionTimeout, "%s: %s", where, field)
			}
			if !w.wasDenied { // a client that began without rights waits for an hour
				require.Equal(w, value, o.Value, "%s: %s", where, field)
			}
		}
	}
}
