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

// mode is how a run makes its clients.
type mode string

const (
	bare         mode = "bare kgo"
	bareAgain    mode = "bare kgo again"
	withReporter mode = "Reporter"
	withNew      mode = "New"
	overridden   mode = "overridden"
)

// run is a situation that plays in one mode.
type run struct {
	*situation
	t    *testing.T
	mode mode
	net  memnet.Network
	seen recorder
	apps map[string]*app

	tlsConfig    *tls.Config
	clusters     []*cluster
	clusterIndex int
	userIndex    atomic.Int32
	lastGroup    kfake.GroupInfo

	overrides map[target]int   // of the first cluster; the other has none
	everSet   map[target][]int // also those that were changed or removed since
}

func (r *run) cluster() *cluster { return r.clusters[r.clusterIndex] }
func (r *run) user() string      { return r.users()[r.userIndex.Load()] }

// newRun starts the first cluster. Call it in a synctest bubble.
func newRun(t *testing.T, s *situation, m mode) *run {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the bytes that are on their way
	r := &run{situation: s, t: t, mode: m, apps: map[string]*app{}, overrides: map[target]int{}, everSet: map[target][]int{}}
	r.net.Latency = time.Millisecond // a request and what follows from it never race
	r.seen.carried = map[setting]int{}
	r.seen.take()
	if s.useTLS {
		r.tlsConfig = newTLSConfig(t)
	}
	r.clusters = append(r.clusters, r.newCluster("first"))
	return r
}

// play returns the outcome of each step.
func play(t *testing.T, s *situation, m mode) (outcomes []outcome) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRun(t, s, m)
		if s.kind == noGroup {
			r.clusters = append(r.clusters, r.newCluster("second"))
		}
		for i, st := range s.steps {
			time.Sleep(7 * time.Second) // each step has fetches, also of a client that it closes
			st.do(r)
			time.Sleep(st.settle())
			r.produce(strconv.Itoa(i), window)
			o := r.seen.take()
			r.describeGroup(&o)
			r.checkOverrides(s.where(m, i), st, o)
			outcomes = append(outcomes, o)
		}
	})
	return outcomes
}

// produce has each client produce, and commit what it has consumed after d.
func (r *run) produce(value string, d time.Duration) {
	ctx, cancel := context.WithTimeout(r.t.Context(), d)
	defer cancel()
	for id, a := range r.apps {
		// With acks=0 a client gets no error, and an override may set that.
		if value != "denied" || a.producer != "plain" {
			r.seen.fail(id, a.produce(ctx, topic, value))
		}
	}
	<-ctx.Done()
	for id, a := range r.apps {
		if r.kind != noGroup && r.kind != share {
			r.seen.fail(id, a.CommitUncommittedOffsets(r.t.Context()))
		}
	}
}

// describeGroup adds what the coordinator knows.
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
