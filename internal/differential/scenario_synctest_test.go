//go:build synctests

package differential_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// values maps keys to their values.
type values = map[string]int

// scenario is one fault in a group whose first member, the subject, has overrides. The overrides
// stay the same during the fault, because bare kgo cannot change its options.
type scenario struct {
	setup      situation // without configs and steps
	configured values    // in the subject's options
	initial    values    // overrides when the subject starts
	final      values    // overrides during the fault
	clone      values    // in the options of a client created from the subject's Opts; nil for no such client
	fault      fault
	delay      time.Duration // before the fault, to vary its phase
}

// defaults returns kgo's default values.
func defaults() values {
	return values{
		dynconfig.Acks: -1, dynconfig.SessionTimeout: 45_000, dynconfig.HeartbeatInterval: 3000,
		dynconfig.FetchMinBytes: 1, dynconfig.FetchMaxWait: 5000,
		dynconfig.CompressionType: 2, dynconfig.FetchMaxBytes: 50 << 20, dynconfig.MaxPartitionFetchBytes: 1 << 20,
	}
}

// scenarioValues lists the values that random scenarios choose from.
var scenarioValues = map[string]struct{ configured, overrides []int }{
	dynconfig.Acks:              {[]int{-1, -1, 1, 0}, []int{-1, 1, 0}},
	dynconfig.SessionTimeout:    {[]int{25_000, 45_000}, []int{10_000, 20_000, 30_000, 90_000}},
	dynconfig.HeartbeatInterval: {[]int{3000, 4700, 15_000}, []int{1000, 2000, 14_000}},
	dynconfig.FetchMinBytes:     {[]int{1, 200_000}, []int{2, 100_000}},
	dynconfig.FetchMaxWait:      {[]int{4000, 5000}, []int{1000, 9000, 10_000, 14_000}},

	dynconfig.CompressionType:        {[]int{0, 2, 2}, []int{0, 1, 2, 3, 4}},
	dynconfig.FetchMaxBytes:          {[]int{1 << 20}, []int{300_000, 2 << 20}},
	dynconfig.MaxPartitionFetchBytes: {[]int{1 << 20}, []int{20_000, 250_000, 2 << 20}},
}

func merged(base, changes values) values {
	all := maps.Clone(base)
	maps.Copy(all, changes)
	return all
}

func newScenario(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 1))
	s := scenario{
		setup: situation{
			kind:          pick(r, cooperative, sticky, ranged, roundRobin),
			version:       pick(r, "3.5", "3.9", "4.2"), // older brokers ignore a member's new session timeout
			transport:     pick(r, "topics", "topics", "RPCs"),
			mechanism:     pick(r, "", "PLAIN"),
			staticMembers: r.IntN(4) == 0,
			useTLS:        r.IntN(3) == 0,
		},
		configured: values{},
		initial:    values{},
		final:      values{},
		delay:      time.Duration(r.IntN(15)) * time.Second,
	}
	for _, key := range dynconfig.AllKeys() {
		s.configured[key] = pick(r, scenarioValues[key].configured...)
		for _, overrides := range []values{s.initial, s.final} {
			if r.IntN(2) == 0 {
				overrides[key] = pick(r, scenarioValues[key].overrides...)
			}
		}
	}
	s.initial = pick(r, s.initial, s.final) // in half of the scenarios, the overrides never change
	if r.IntN(2) == 0 {
		s.clone = values{}
		for _, key := range dynconfig.AllKeys() {
			s.clone[key] = pick(r, scenarioValues[key].configured...)
		}
		s.clone[dynconfig.SessionTimeout] = pick(r, 16_000, 45_000, 120_000)
	}
	return s
}

func (s scenario) mustApply(key string, value int) bool {
	return s.setup.mustApply(memberConfig(subjectID, s.configured), key, value)
}

func (s scenario) String() string {
	return fmt.Sprintf("%v\nconfigured %v\ninitial overrides %v\nfinal overrides %v\nclone %v\nafter %v: %s",
		&s.setup, s.configured, s.initial, s.final, s.clone, s.delay, s.fault.name)
}

func TestEveryKeyIsComparedWithItsOption(t *testing.T) {
	assert.ElementsMatch(t, dynconfig.AllKeys(), slices.Collect(maps.Keys(kgoOptions)))
	assert.ElementsMatch(t, dynconfig.AllKeys(), slices.Collect(maps.Keys(scenarioValues)))
}

func TestAnOverrideBehavesLikeTheValueInCode(t *testing.T) {
	const session, heartbeat, wait = dynconfig.SessionTimeout, dynconfig.HeartbeatInterval, dynconfig.FetchMaxWait
	const codec = dynconfig.CompressionType
	rareHeartbeats := values{heartbeat: 15_000}
	largeFetches := values{dynconfig.FetchMinBytes: 200_000}
	for _, test := range []struct {
		name string
		scenario
	}{
		{"shorter session", scenario{final: values{session: 10_000}, fault: coordinatorHangs}},
		{"longer session", scenario{final: values{session: 90_000}, fault: coordinatorPauses}},
		{"removed session", scenario{initial: values{session: 10_000}, fault: coordinatorResets}},
		{"throttled session", scenario{configured: rareHeartbeats, final: values{session: 20_000}, fault: longThrottle}},
		{"throttled heartbeat", scenario{final: values{session: 90_000, heartbeat: 1000}, fault: longThrottle}},
		{"shorter heartbeat", scenario{configured: rareHeartbeats, final: values{heartbeat: 1000}, fault: memberJoins}},
		{"invalid pair", scenario{final: values{session: 10_000, heartbeat: 14_000}, fault: coordinatorHangs}},
		{"invalid pair after an interval", scenario{initial: values{heartbeat: 1000}, final: values{session: 10_000, heartbeat: 14_000}, fault: memberJoins}},
		{"longest fetch wait", scenario{configured: largeFetches, final: values{wait: 10_000}, fault: slowLink}},
		{"excessive fetch wait", scenario{configured: largeFetches, final: values{wait: 14_000}, fault: slowLink}},
		{"larger fetches", scenario{final: largeFetches, fault: shortThrottle}},
		{"zstd", scenario{final: values{codec: 4}, fault: produceDenied}},
		{"smaller fetches", scenario{final: values{dynconfig.FetchMaxBytes: 20_000}, fault: slowLink}},
		{"no acks", scenario{final: values{dynconfig.Acks: 0}, fault: produceDenied}},
		{"raised acks", scenario{configured: values{dynconfig.Acks: 1}, final: values{dynconfig.Acks: -1, codec: 3}, fault: replicasMissing}},
		{"a late user", scenario{configured: values{dynconfig.Acks: 1}, final: values{dynconfig.Acks: -1, session: 90_000}, fault: userComesLate}},
		{"a late ACL", scenario{configured: values{dynconfig.Acks: 1}, final: values{dynconfig.Acks: -1, session: 90_000}, fault: aclComesLate}},
		{"clone with a shorter session", scenario{clone: values{session: 10_000}, fault: coordinatorPauses}},
		{"clone with a longer session", scenario{final: values{session: 10_000}, clone: values{session: 120_000}, fault: coordinatorHangs}},
		{"clone with its own codec", scenario{final: values{codec: 4}, clone: values{codec: 1}, fault: memberJoins}},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := test.scenario
			s.setup = situation{kind: ranged, version: "4.2", transport: "topics", useTLS: true}
			s.configured = merged(defaults(), s.configured)
			testScenario(t, s)
		})
	}
}

// testScenario compares the subject with bare kgo that has the applied overrides in its options.
func testScenario(t *testing.T, s scenario) {
	t.Helper()
	if s.fault.needsSASL {
		s.setup.mechanism = "PLAIN"
	}
	got := runScenario(t, s, overridden, s.configured)
	want := runScenario(t, s, bare, got.effective)
	defer func() {
		if t.Failed() || *oneSeed != 0 {
			t.Logf("%v\nin code: %v\noverridden: %v", s, want.timeline.callbacks, got.timeline.callbacks)
		}
	}()
	require.NotEmpty(t, want.timeline.records)
	assert.Equal(t, want.requests.carried, got.requests.carried, "values in the last requests")
	if s.fault.needsSASL { // in other faults, timing decides whether a member joins again or closes a fetch session
		assert.Equal(t, want.requests.settings, got.requests.settings, "values in all requests")
	}
	compareTimelines(t, &want.timeline, &got.timeline, got.tolerance(), got.fetchDelay())
	assert.Equal(t, s.expectedValues(), got.effective, "effective values")
}

// expectedValues returns the values that the subject must use during the fault.
func (s scenario) expectedValues() values {
	const session, heartbeat = dynconfig.SessionTimeout, dynconfig.HeartbeatInterval
	candidates := make(map[string][]int)
	for key, value := range s.final {
		candidates[key] = []int{value}
		if previous, ok := s.initial[key]; ok && previous != value {
			candidates[key] = append(candidates[key], previous) // a refused value falls back to the override that it replaced
		}
	}
	usable := func(key string) []int {
		return slices.DeleteFunc(candidates[key], func(value int) bool { return !s.mustApply(key, value) })
	}
	timeouts, intervals := usable(session), candidates[heartbeat]
	// An invalid pair that one change has set is always discarded as a whole.
	changesBoth := s.initial[session] != s.final[session] && s.initial[heartbeat] != s.final[heartbeat]
	if changesBoth && len(timeouts) > 0 && timeouts[0] == s.final[session] && s.final[heartbeat] >= timeouts[0] {
		timeouts, intervals = timeouts[1:], intervals[1:]
	}
	// So is any other invalid pair, unless an earlier interval fits the timeout.
	hasUsableInterval := slices.ContainsFunc(intervals, func(value int) bool { return s.mustApply(heartbeat, value) })
	for !hasUsableInterval && len(timeouts) > 0 && len(intervals) > 0 && intervals[0] >= timeouts[0] {
		timeouts, intervals = timeouts[1:], intervals[1:]
	}
	candidates[session], candidates[heartbeat] = timeouts, intervals
	expected := maps.Clone(s.configured)
	for key := range candidates {
		if left := usable(key); len(left) > 0 {
			expected[key] = left[0]
		}
	}
	return expected
}
