package serve

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// How often the cluster is read, at most: most of the time it rests.
const (
	readEvery   = 2 * time.Second
	groupsEvery = 30 * time.Second
	topicsEvery = 2 * time.Minute
	longestRest = 30 * time.Second
	longestRead = 30 * time.Second
)

// feed follows a cluster. What it knows is in fleet, which is never nil.
type feed struct {
	rules   *rules.Set
	cluster string // its name, if the topics have none
	dir     string // of the snapshots
	problem func(string)
	teams   []*team
	cl      *kgo.Client
	fleet   atomic.Pointer[model]

	mu            sync.Mutex
	groups        []fleet.ConsumerGroup
	groupsProblem *problem
	topics        topics
	days          []*snapshot.Snapshot
	daysProblem   *problem
}

// follow reads until ctx ends.
func (f *feed) follow(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, t := range f.teams {
		wg.Go(func() { repeat(ctx, readEvery, func(ctx context.Context) { f.readTopics(ctx, t) }) })
	}
	wg.Go(func() { repeat(ctx, groupsEvery, f.readGroups) })
	wg.Go(func() { repeat(ctx, topicsEvery, f.judgeTopics) })
	wg.Go(func() { f.keepDays(ctx, &snapshot.DailyStore{Dir: f.dir}) })
}

func repeat(ctx context.Context, every time.Duration, do func(context.Context)) {
	for ctx.Err() == nil {
		start := time.Now()
		timed, cancel := context.WithTimeout(ctx, longestRead)
		do(timed)
		cancel()
		select {
		case <-ctx.Done():
		case <-time.After(max(every, min(4*time.Since(start), longestRest))):
		}
	}
}

func (f *feed) readTopics(ctx context.Context, t *team) {
	reports, overrides, err := t.follower.Read(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	t.ahead = time.Until(t.admin.Now())
	t.events = t.follower.History()
	reportsErr, overridesErr := t.follower.Errors()
	t.detectLoss(reports, overrides, overridesErr, time.Now())
	if t.loss != nil && isA[*cfgerrors.NotSetUpError](overridesErr) { // the loss has its own banner
		err = reportsErr
		overrides.Header.Name = t.overrides.Header.Name
	}
	t.history = t.historyRows(t.events, t.admin.Now())
	t.update(reports, overrides, err, f.rules, time.Now())
	f.build(ctx)
}

func (f *feed) readGroups(ctx context.Context) {
	groups, err := describeGroups(ctx, f.cl)
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(groups) > 0 || err == nil {
		f.groups = groups
	}
	f.groupsProblem = f.groupsProblem.after(err, "the groups", time.Now())
	f.build(ctx)
}

func (f *feed) judgeTopics(ctx context.Context) {
	found, err := judgeTopics(ctx, f.cl)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil {
		found, found.Problem = f.topics, err.Error()
	}
	f.topics = found
}

// build replaces the fleet, but not at the end, when nothing can be read any more.
func (f *feed) build(ctx context.Context) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	now := newModel(f.rules, f.teams, f.groups)
	now.Cluster, now.Topics, now.Days, now.Saves = cmp.Or(now.Cluster, f.cluster), f.topics, f.days, f.dir != ""
	if f.groupsProblem != nil && len(now.Banners) == 0 { // else it has the same cause
		now.Banners = append(now.Banners, f.groupsProblem)
	}
	if f.daysProblem != nil {
		now.Banners = append(now.Banners, f.daysProblem)
	}
	for _, p := range now.Banners {
		now.Problems = append(now.Problems, p.String())
	}
	for _, l := range now.Losses {
		now.Problems = append(now.Problems, l.String())
	}
	switch last := f.fleet.Swap(now); {
	case last == nil: // nothing has been read yet
	case len(now.Losses) > len(last.Losses):
		f.problem(strings.Join(now.Problems, " "))
	case len(now.Banners) > 0 && len(last.Banners) == 0:
		f.problem(now.Problems[0])
	}
}
