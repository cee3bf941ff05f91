//go:build synctests

package differential_test

import (
	"flag"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testenv"
)

var (
	oneSeed   = flag.Uint64("seed", 0, "run only this seed")
	seedCount = flag.Uint64("seeds", 0, "run this `number` of seeds after the fixed ones, or a multiple in the quick tests")
	seedsFor  = flag.Duration("seeds.for", 0, "run each generated test for this long after its fixed seeds")
	seedsFrom = flag.Uint64("seeds.from", 1+rand.Uint64N(1e9), "the first seed of -seeds and -seeds.for")
)

func TestMain(m *testing.M) {
	testenv.SaveCPU()
	goleak.VerifyTestMain(m)
}

// seeds returns the seeds of a generated test: the fixed ones, and then those that the flags ask for. A quick test
// takes perCount seeds for each one that -seeds counts.
func seeds(perCount uint64, fixed ...uint64) iter.Seq[uint64] {
	if *oneSeed != 0 {
		return slices.Values([]uint64{*oneSeed})
	}
	return func(yield func(uint64) bool) {
		for _, seed := range fixed {
			if !yield(seed) {
				return
			}
		}
		end := time.Now().Add(*seedsFor)
		for i := uint64(0); i < *seedCount*perCount || time.Now().Before(end); i++ {
			if !yield(*seedsFrom + i) {
				return
			}
		}
	}
}

// upTo returns the seeds from 1 to n, or fewer with -short.
func upTo(n uint64) (all []uint64) {
	for i := range testenv.Seeds(n) {
		all = append(all, i+1)
	}
	return all
}

func TestAClientIsNeverWorseOffThanBareKgo(t *testing.T) {
	if *oneSeed == 0 {
		// With this seed, clients that use the RPCs change their user while both users have a session timeout
		// override.
		const newUserOverRPCs = 544225063
		testSituation(t, newUserOverRPCs)
	}
	if *seedCount > 0 || *seedsFor > 0 {
		testSituation(t, 12) // a group with ServerSideBalancer
		testSituation(t, 14) // no group
	}
	for seed := range seeds(1) {
		testSituation(t, seed)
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

// testSituation runs the situation of a seed in each mode, and compares every step with bare kgo.
func testSituation(t *testing.T, seed uint64) {
	t.Helper()
	t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		s := newSituation(seed)
		defer func() {
			if t.Failed() || *oneSeed != 0 {
				t.Logf("-seed=%d is %v", seed, s)
			}
		}()
		want := runSituation(t, s, bare)
		needsRejoin := s.transport != "RPCs" || s.version < "3.5"
		for _, m := range []mode{bareAgain, withReporter, withNew, overridden} {
			for i, got := range runSituation(t, s, m) {
				if id, mayStart := strings.CutPrefix(s.steps[i].name, startOrClose); mayStart && (m == withNew || m == overridden) {
					got.dropFirstFetchSizes(id, want[i])
				}
				compareOutcomes(t, s.describeStep(m, i), want[i], got, m == overridden && needsRejoin && s.steps[i].key == dynconfig.SessionTimeout)
			}
		}
	})
}

// dropFirstFetchSizes forgets that a new client has asked for one batch at a time, as it does until its first poll has ended.
// Bare kgo sends the same size when it closes a fetch session, and that request still counts.
func (o outcome) dropFirstFetchSizes(clientID string, want outcome) {
	for f, values := range o.fields {
		if f.clientID == clientID && strings.HasPrefix(f.name, "Fetch.") && strings.HasSuffix(f.name, "MaxBytes") && !want.fields[f]["1"] {
			delete(values, "1")
		}
	}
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
	allRequests := maps.Clone(want.counts)
	maps.Copy(allRequests, got.counts)
	for r := range allRequests {
		wantCount, gotCount := want.counts[r], got.counts[r]
		switch r.name {
		case "JoinGroup", "SyncGroup":
			require.Equal(t, wantCount+extraGenerations, gotCount, "%s: number of %v", where, r)
		case "LeaveGroup":
			require.Equal(t, wantCount, gotCount, "%s: number of %v", where, r)
		default: // the count depends on timing, so only a large difference fails
			require.LessOrEqual(t, max(wantCount, gotCount), 5*min(wantCount, gotCount)+20, "%s: %d of %v, bare kgo has %d", where, gotCount, r, wantCount)
		}
	}
}
