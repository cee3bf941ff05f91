package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/agent/apply"
	"github.com/kcfg-go/kcfg/internal/agent/schedule"
	"github.com/kcfg-go/kcfg/internal/control"
)

// starter is a hook that creates an Agent and does not start it.
type starter struct{ agent *Agent }

func (s *starter) OnNewClient(cl *kgo.Client) {
	s.agent = New(cl, &Options{AcceptedKeys: dynconfig.Keys()}, s, nil, func() {})
}

// newAgent returns the Agent of a client that never connects.
func newAgent(t *testing.T) *Agent {
	t.Helper()
	hook := new(starter)
	cl, err := kgo.NewClient(kgo.WithHooks(hook))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return hook.agent
}

func TestOnlyAPollOfTheCurrentIdentityEndsTheWaitForOverrides(t *testing.T) {
	for name, tt := range map[string]struct {
		polledAs          control.Identity
		noOverridesReason error
		wantRead          bool
	}{
		"the current identity": {wantRead: true},
		"another cluster":      {polledAs: control.Identity{Cluster: "another"}},
		"another user":         {polledAs: control.Identity{User: "another"}},
		"nothing to ask":       {noOverridesReason: cfgerrors.ErrUnsupported},
	} {
		s := newAgent(t).state
		s.polled(tt.polledAs, tt.noOverridesReason, &apply.Poll{Started: time.Now()})
		nextResult, _ := s.awaitOverrides(true, func() {})
		require.Equal(t, tt.wantRead, nextResult == nil, name)
	}
}

func TestAStoppedClientAppliesNothing(t *testing.T) {
	acks := dynconfig.Override{Entity: dynconfig.User("alice"), Key: dynconfig.Acks, Setting: dynconfig.Setting{Standing: new("all")}}
	for _, isStopped := range []bool{false, true} {
		a := newAgent(t)
		if isStopped {
			a.state.stop()
		}
		a.state.polled(control.Identity{}, nil, &apply.Poll{Overrides: []dynconfig.Override{acks}, Description: a.state.describe()})
		require.Equal(t, isStopped, len(a.Status().Overrides) == 0)
	}
}

func TestPanicInASyncReleasesTheLockAndTheFirstJoin(t *testing.T) {
	a := newAgent(t)
	released := false
	a.syncer.releaseJoin = func() { released = true }
	a.state.describer = nil // describe panics while it holds the lock

	a.syncer.run(t.Context(), request{tasks: schedule.Poll | schedule.Report, lookup: control.QueryAll})
	require.ErrorContains(t, a.Status().Err, "nil pointer dereference")
	require.True(t, released)
	require.True(t, a.state.mu.TryLock())
	require.Equal(t, schedule.Poll|schedule.Report, a.state.schedule.Claim(time.Now().Add(time.Minute)), "the next sync is scheduled")
}

func TestOnlyAChangeForTheSameIdentityRefillsEarlyReports(t *testing.T) {
	acks := []dynconfig.Override{{Entity: dynconfig.User("alice"), Key: dynconfig.Acks, Setting: dynconfig.Setting{Standing: new("all")}}}
	for name, tt := range map[string]struct {
		between func(*state)
		polled  []dynconfig.Override
		want    bool
	}{
		"a change":                 {func(*state) {}, nil, true},
		"no change":                {func(*state) {}, acks, false},
		"after another user":       {func(s *state) { s.polledAs.User = "bob" }, nil, false},
		"another cluster and back": {func(s *state) { s.applier.IdentityChanged(control.Identity{Cluster: "another"}, s.identity) }, acks, false},
	} {
		s := newAgent(t).state
		now := time.Now()
		reportsEarly := func() bool {
			s.schedule.Finish(schedule.Attempt{Tasks: schedule.Report}, now)
			s.schedule.ReportIsOutdated(now)
			now = now.Add(2 * time.Second)
			return s.schedule.Claim(now).Has(schedule.Report)
		}
		s.polled(control.Identity{}, nil, &apply.Poll{Overrides: acks, Description: s.describe(), Started: now})
		for range 5 {
			require.True(t, reportsEarly(), name)
		}
		tt.between(s)
		s.polled(control.Identity{}, nil, &apply.Poll{Overrides: tt.polled, Description: s.describe(), Started: now})
		for range 5 {
			require.Equal(t, tt.want, reportsEarly(), name)
		}
		require.False(t, reportsEarly(), name)
	}
}
