//go:build synctests

package differential_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/dynconfig"
)

var (
	oneSeed   = flag.Uint64("seed", 0, "run only this seed")
	seedsFor  = flag.Duration("seeds.for", 0, "run random seeds for this long after the fixed ones")
	seedsFrom = flag.Uint64("seeds.from", 1+rand.Uint64N(1e9), "the first random seed")
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAClientIsNeverWorseOffThanBareKgo(t *testing.T) {
	if *oneSeed != 0 {
		testSeed(t, *oneSeed)
		testFaults(t, *oneSeed)
		return
	}
	const newUserOverRPCs = 544225063 // both users have a session timeout
	testSeed(t, newUserOverRPCs)
	if *seedsFor > 0 {
		testSeed(t, 12)
		testSeed(t, 14)
	}
	end := time.Now().Add(*seedsFor)
	for seed := *seedsFrom; time.Now().Before(end); seed++ {
		testSeed(t, seed)
		testFaults(t, seed)
	}
}

// testFaults runs the scenario of a seed once with each fault.
func testFaults(t *testing.T, seed uint64) {
	t.Helper()
	t.Run(fmt.Sprint("faults,seed=", seed), func(t *testing.T) {
		s := newScenario(seed)
		for _, f := range faults {
			s.fault = f
			t.Run(f.name, func(t *testing.T) { testScenario(t, s) })
		}
	})
}

func testSeed(t *testing.T, seed uint64) {
	t.Helper()
	t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		s := newSituation(seed)
		defer func() {
			if t.Failed() || *oneSeed != 0 {
				t.Logf("-seed=%d is %v", seed, s)
			}
		}()
		want := runSituation(t, s, bare)
		for _, m := range []mode{bareAgain, withReporter, withNew, overridden} {
			for i, got := range runSituation(t, s, m) {
				compareOutcomes(t, s.describeStep(m, i), want[i], got, m == overridden && s.steps[i].key == dynconfig.SessionTimeout)
			}
		}
	})
}

// compareOutcomes compares the outcome of a step with bare kgo's outcome. mayRejoin allows one extra
// generation.
func compareOutcomes(t *testing.T, where string, want, got outcome, mayRejoin bool) {
	t.Helper()
	require.Equal(t, want.errors, got.errors, "%s: errors and lost partitions", where)
	require.ElementsMatch(t, want.records, got.records, "%s: records", where)
	require.Equal(t, want.assignments, got.assignments, "%s: assignments", where)
	require.Equal(t, want.newMembers, got.newMembers, "%s: members with a new ID", where)
	extraGenerations := int(got.generations - want.generations)
	require.True(t, extraGenerations == 0 || extraGenerations == 1 && mayRejoin, "%s: %d generations, bare kgo has %d", where, got.generations, want.generations)

	for f, values := range got.fields {
		// A KIP-848 heartbeat repeats its fields only after an error.
		if wantValues, sent := want.fields[f]; sent && !(strings.Contains(f.name, "GroupHeartbeat.") && len(wantValues) != len(values)) {
			require.Equal(t, wantValues, values, "%s: %v", where, f)
		}
	}
	all := maps.Clone(want.counts)
	maps.Copy(all, got.counts)
	for r := range all {
		n, m := want.counts[r], got.counts[r]
		switch r.name {
		case "JoinGroup", "SyncGroup":
			require.Equal(t, n+extraGenerations, m, "%s: number of %v", where, r)
		case "LeaveGroup":
			require.Equal(t, n, m, "%s: number of %v", where, r)
		default:
			require.LessOrEqual(t, max(n, m), 5*min(n, m)+20, "%s: %d of %v, bare kgo has %d", where, m, r, n)
		}
	}
}
