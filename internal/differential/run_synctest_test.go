//go:build synctests

package differential_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

// mode determines how a run creates its clients.
type mode string

const (
	bare         mode = "bare kgo"
	bareAgain    mode = "bare kgo again"
	withReporter mode = "Reporter"
	withNew      mode = "New"
	overridden   mode = "overridden"
)

// run is one execution of a situation in one mode.
type run struct {
	*situation
	t        *testing.T
	mode     mode
	net      memnet.Network
	recorder recorder
	apps     map[string]*app

	tlsConfig     *tls.Config
	clusters      []*cluster
	clusterIndex  int
	userIndex     atomic.Int32
	userIsUnknown atomic.Bool // the secret has a name that the brokers do not know
	lastGroup     kfake.GroupInfo

	overrides map[target]int   // in the first cluster; the second has none
	everSet   map[target][]int // includes values that have since been changed or removed
}

func (r *run) cluster() *cluster { return r.clusters[r.clusterIndex] }

func (r *run) user() string {
	if r.userIsUnknown.Load() {
		return "unknown"
	}
	return r.users()[r.userIndex.Load()]
}

// newRun starts the first cluster. Call it in a synctest bubble.
func newRun(t *testing.T, s *situation, m mode) *run {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // let the bytes in flight arrive
	r := &run{
		situation: s,
		t:         t,
		mode:      m,
		apps:      map[string]*app{},
		overrides: map[target]int{},
		everSet:   map[target][]int{},
	}
	r.net.Latency = time.Millisecond // so that a request never races with its effects
	r.recorder.carried = map[setting]int{}
	r.recorder.firstSession = map[string]int{}
	r.recorder.finishStep()
	if s.useTLS {
		r.tlsConfig = newTLSConfig(t)
	}
	r.clusters = append(r.clusters, r.newCluster("first"))
	return r
}

// runSituation runs a situation in one mode and returns the outcome of each step.
func runSituation(t *testing.T, s *situation, m mode) (outcomes []outcome) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRun(t, s, m)
		if s.kind == noGroup {
			r.clusters = append(r.clusters, r.newCluster("second"))
		}
		for i, st := range s.steps {
			time.Sleep(7 * time.Second) // so that even a client that this step closes sends fetches
			st.run(r)
			time.Sleep(st.settleTime())
			r.produceAndCommit(strconv.Itoa(i), window)
			o := r.recorder.finishStep()
			r.describeGroup(&o)
			r.checkOverrides(s.describeStep(m, i), st, o)
			outcomes = append(outcomes, o)
		}
	})
	return outcomes
}

// produceAndCommit makes each client produce, waits until d has passed, and commits the consumed offsets.
func (r *run) produceAndCommit(value string, d time.Duration) {
	ctx, cancel := context.WithTimeout(r.t.Context(), d)
	defer cancel()
	for id, a := range r.apps {
		// Skip denied writes for plain producers: an override may set acks=0, which hides the error.
		if value != "denied" || a.producer != "plain" {
			r.recorder.recordError(id, a.produce(ctx, topic, value))
		}
	}
	<-ctx.Done()
	for id, a := range r.apps {
		if r.kind != noGroup && r.kind != share {
			r.recorder.recordError(id, a.CommitUncommittedOffsets(r.t.Context()))
		}
	}
}

// describeGroup adds the group's generations, assignments and new members to the outcome.
func (r *run) describeGroup(o *outcome) {
	g := r.cluster().Kfake().GroupInfo(group)
	if g == nil {
		return
	}
	o.generations = g.Epoch - r.lastGroup.Epoch
	for _, m := range g.Members {
		o.assignments[m.ClientID] = fmt.Sprint(m.NumAssigned(), " partitions")
		if m.NumAssigned() > 0 && (r.kind == ranged || r.kind == roundRobin) { // the others break ties at random
			o.assignments[m.ClientID] = fmt.Sprint(m.Assignment)
		}
		if !slices.ContainsFunc(r.lastGroup.Members, func(old kfake.GroupMember) bool { return old.MemberID == m.MemberID }) {
			o.newMembers++
		}
	}
	r.lastGroup = *g
}
