package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// Between two reads, --watch pauses four times as long as the read took, to limit the load on a large
// cluster. The pause stays within these limits.
const (
	MinWatchPause = 2 * time.Second
	maxWatchPause = 10 * time.Second
)

var errNoClientToWatch = errors.New(`no client to watch: no affected client is reporting; ` +
	`run "kcfg clients" to list clients`)

// Watcher is the operator's side of a watch.
type Watcher interface {
	// ShowProgress gets the result of each read.
	ShowProgress([]*fleet.Rollout, *State) error
	// Wait pauses between two reads. It returns false if ctx ends first.
	Wait(ctx context.Context, d time.Duration) bool
}

// Watch follows the selected rollouts, whatever is stored, until they have succeeded or failed, or the time is up.
func (s *Session) Watch(ctx context.Context, selectRollouts Selector, watcher Watcher) error {
	err := s.watch(ctx, selectRollouts, new(expectation), watcher, func(_ *State, rollouts []*fleet.Rollout) error {
		return cmp.Or(checkHasClient(rollouts), checkPolls(rollouts))
	})
	if err != nil {
		return err
	}
	s.Timeout.Restart()
	ctx, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	_, err = s.ReadCurrent(ctx) // a follower does not notice an open transaction
	return err
}

// watchChange follows the rollout of a change that is written or empty.
//
// If it changes overrides, it watches those, and also waits for the other overrides that c.named selects. Otherwise, it
// watches only what c.named selects: the overrides that alter or apply names or prunes, or all overrides for suspend
// and resume. A change of only trials outside a canary counts as empty, as when a repeated command finds a new user.
func (s *Session) watchChange(ctx context.Context, c *Change, o *Options, watcher Watcher) error {
	scope := fleet.NewScope("", c.State.Overrides, nil, c.State.Now)
	expected := newExpectation(c)
	var named []*fleet.Rollout
	if c.named != nil {
		named = c.named(scope, nil)
	}
	selectRollouts := c.named
	var alreadySet []dynconfig.Override
	if c.named == nil || slices.ContainsFunc(c.Overrides, func(o dynconfig.Override) bool { return !fleet.IsOutsideCanary(o) }) {
		selectRollouts = rolloutsOf(c.Overrides)
		expected.overrides = selectRollouts(scope, nil)
		alreadySet = unchanged(named, c.Overrides)
		if c.goal == suspends {
			selectRollouts = withUnpolledOverrides(selectRollouts)
		}
	} else {
		clients := scope.Clients(c.State.Clients, nil) // only clients show an earlier removal
		expected.overrides = selectRollouts(scope, clients)
		expected.noteProgress(expected.overrides)
	}
	c.State.Clients = nil // the watch reads its own copy

	uptake := newUptake(c, named)
	absence := newAbsence(c, o, s.Now())
	selectAll := func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		uptake.note(clients)
		rollouts := selectRollouts(scope, clients)
		absence.note(rollouts)
		return append(rollouts, scope.RolloutsOf(alreadySet, clients)...)
	}
	err := s.watch(ctx, selectAll, expected, watcher, func(state *State, rollouts []*fleet.Rollout) error {
		// Clients keep their values while the topic is lost, so only a poll shows that a restore has reached them.
		if err := checkPolls(rollouts); err != nil && c.Restores {
			return err
		}
		rollouts = slices.DeleteFunc(rollouts, isAmong(alreadySet))
		noClientErr, uptakeErr := checkHasClient(rollouts), uptake.check(state.Header.Suspended)
		switch {
		case noClientErr == nil && uptakeErr == nil, state.Header.Suspended && uptake.needsResume:
			return uptakeErr
		case absence.isHarmless(state, rollouts):
			s.Warn("no client has confirmed the change, because none that would use it is running")
			return nil
		case noClientErr == nil:
			return uptakeErr
		case c.IsEmpty():
			return noClientErr
		}
		return fmt.Errorf("%w, but there is %w", ErrUnproven, noClientErr)
	})
	if errors.Is(err, errMissingClients) && !absence.hasClient && !c.IsEmpty() {
		return fmt.Errorf("%w, but %w", ErrUnproven, err)
	}
	return err
}

// unchanged returns the named overrides that are set, and are not among the changed ones.
func unchanged(named []*fleet.Rollout, changed []dynconfig.Override) (kept []dynconfig.Override) {
	isChanged := isAmong(changed)
	for _, r := range named {
		if !r.Removed() && !isChanged(r) {
			kept = append(kept, r.Override)
		}
	}
	return kept
}

// isAmong returns a function that reports whether a rollout has the target of one of the overrides.
func isAmong(overrides []dynconfig.Override) func(*fleet.Rollout) bool {
	targets := make(map[dynconfig.Target]bool)
	for i := range overrides {
		targets[overrides[i].Target()] = true
	}
	return func(r *fleet.Rollout) bool { return targets[r.Target()] }
}

// withUnpolledOverrides extends the watch of a suspension to what clients keep because they cannot poll. A client reports
// its previous user's override under its new user, so no change in the plan covers that override. Such a client stays in
// the watch once it can poll again, because it may still have to rejoin its group.
func withUnpolledOverrides(selectChanges Selector) Selector {
	hadPollProblem := make(map[string]bool) // by instance
	var kept []dynconfig.Override           // only their targets are set
	return func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		var unpolled []*fleet.Client
		for _, c := range clients {
			if !c.Silent && (c.PollProblem != "" || hadPollProblem[c.Instance]) {
				hadPollProblem[c.Instance] = true
				unpolled = append(unpolled, c)
			}
		}
		rollouts := selectChanges(scope, clients)
		isWatched := make(map[dynconfig.Target]bool)
		for _, r := range rollouts {
			isWatched[r.Target()] = true
		}
		for i := range kept {
			isWatched[kept[i].Target()] = true
		}
		for _, r := range scope.Rollouts(unpolled) {
			if r.Clients > 0 && !isWatched[r.Target()] {
				kept = append(kept, dynconfig.Override{Entity: r.Entity, Key: r.Key})
			}
		}
		return append(rollouts, scope.RolloutsOf(kept, unpolled)...)
	}
}

// watch reads the cluster and shows the progress of the selected rollouts, until they have succeeded or
// failed, the expectation is no longer met, or the time is up. finish gives the result once no client is pending, failing
// or refusing.
func (s *Session) watch(
	ctx context.Context, selectRollouts Selector, expected *expectation, watcher Watcher, finish func(*State, []*fleet.Rollout) error,
) error {
	follower := s.Follow()
	defer follower.Close()
	var limit time.Duration // never shrinks, because a member that has learned a shorter interval may still wait to rejoin
	if !s.Timeout.Given {
		limit = expected.minWatch
	}
	for start := time.Now(); ; {
		readAt := time.Now()
		state, scope, err := s.readRollouts(ctx, follower)
		if err != nil {
			return err
		}
		limit = max(limit, s.watchTimeout(state, nil))
		hasTime := func() bool { return time.Since(start) <= limit }

		if err := expected.check(scope, follower.History); err != nil {
			if errors.Is(err, ErrNotVisible) && hasTime() && watcher.Wait(ctx, MinWatchPause) {
				continue
			}
			return err
		}
		rollouts := selectRollouts(scope, scope.Clients(state.Clients, nil))
		rollouts = slices.DeleteFunc(rollouts, expected.hasNothingLeft)
		expected.noteProgress(rollouts)
		limit = max(limit, s.watchTimeout(state, rollouts))
		rollouts = slices.DeleteFunc(rollouts, isDormant)
		if err := watcher.ShowProgress(rollouts, state); err != nil {
			return err
		}

		err = s.checkProgress(ctx, state, rollouts)
		if err == nil {
			err = finish(state, rollouts)
		} else if errors.Is(err, ErrRolledBack) {
			err = ErrPending
		}
		if isUnfinished := errors.Is(err, ErrPending) || errors.Is(err, ErrCannotPoll); !isUnfinished || !hasTime() {
			return err
		}
		if !watcher.Wait(ctx, min(max(MinWatchPause, 4*time.Since(readAt)), maxWatchPause)) {
			return ctx.Err()
		}
	}
}

// checkHasClient returns an error if no live client can confirm the rollouts.
func checkHasClient(rollouts []*fleet.Rollout) error {
	if slices.ContainsFunc(rollouts, needsClient) && !slices.ContainsFunc(rollouts, hasLiveClient) {
		return errNoClientToWatch
	}
	return nil
}

// needsClient is false for a rollout without a client whose trial was stored without one, or whose clients all use
// another override.
func needsClient(r *fleet.Rollout) bool { return !r.OutsideCanary && r.Shadowed == 0 || r.Clients > 0 }

func hasLiveClient(r *fleet.Rollout) bool { return r.Clients > r.States[fleet.Silent] }

// watchTimeout returns --timeout if that flag was given. Otherwise, it returns how long the slowest client may need to
// apply a change, plus a margin of one minute. It assumes a change of the session timeout, which takes longest because
// the member must rejoin its group. Like a plan, it allows for the rollouts' clients that still use a longer interval.
func (s *Session) watchTimeout(state *State, rollouts []*fleet.Rollout) time.Duration {
	if s.Timeout.Given {
		return s.Timeout.Duration
	}
	var extraWait time.Duration
	for _, r := range rollouts {
		extraWait = max(extraWait, r.LongestInterval-state.PollInterval())
	}
	return state.EffectiveBy(dynconfig.SessionTimeout).Sub(state.Now) + extraWait + time.Minute
}

// Selector chooses the rollouts to print or watch.
type Selector func(*fleet.Scope, []*fleet.Client) []*fleet.Rollout

// rolloutsOf selects the rollouts of changes that are stored.
//
// Beside other changes, it omits a trial outside a canary until a client joins or leaves that trial. The entity's other
// clients keep their values, so their problems say nothing about the change.
func rolloutsOf(changes []dynconfig.Override) Selector {
	omitted := make(map[dynconfig.Target]*dynconfig.Override)
	for i := range changes {
		if o := &changes[i]; fleet.IsOutsideCanary(*o) {
			omitted[o.Target()] = o
		}
	}
	if len(omitted) == len(changes) {
		clear(omitted)
	}
	return func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		for _, c := range clients {
			for _, e := range fleet.EntitiesOf(&c.Report) {
				for i := range c.Keys {
					if o := omitted[dynconfig.Target{Entity: e, Key: c.Keys[i].Key}]; o != nil && c.JoinsOrLeaves(*o) {
						delete(omitted, o.Target())
					}
				}
			}
		}
		var selected []dynconfig.Override
		for i := range changes {
			if o := changes[i]; omitted[o.Target()] == nil {
				selected = append(selected, o)
			}
		}
		return scope.RolloutsOf(selected, clients)
	}
}
