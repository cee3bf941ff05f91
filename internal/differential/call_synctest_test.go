//go:build synctests

package differential_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// call is a call of a method during a burst of records.
type call struct {
	name   string        // a key of methods or lastMethods
	pause  time.Duration // before the burst
	offset time.Duration // from the start of the burst to the call, which comes first if the offset is negative
}

// idleTimeout is short, so that many calls find no open connection.
const idleTimeout = time.Second

// program is a client and the calls that its application makes.
type program struct {
	solo
	marksAndBlocks bool // kgo.AutoCommitMarks and kgo.BlockRebalanceOnPoll
	calls          []call
	last           call
}

func newProgram(seed uint64) program {
	r := rand.New(rand.NewPCG(seed, 3))
	p := program{solo: solo{
		setup: situation{
			kind:          groupKinds[seed%uint64(len(groupKinds))],
			version:       "4.2",
			transport:     pick(r, "topics", "topics", "RPCs"),
			mechanism:     pick(r, "", "PLAIN"),
			staticMembers: r.IntN(4) == 0,
		},
		producer:     pick(r, "plain", "plain", "plain", "plain", "idempotent", "transactional"),
		answersNoAck: r.IntN(4) == 0,
	}}
	p.setup.reauthenticates = p.setup.mechanism != ""
	p.marksAndBlocks = p.setup.kind != noGroup && p.setup.kind != share && r.IntN(2) == 0
	if p.producer == "plain" {
		p.configured = values{dynconfig.Acks: pick(r, -1, 1)}
	}
	if r.IntN(3) > 0 {
		p.overrides = values{
			dynconfig.Acks: pick(r, -1, 1, 0, 0), dynconfig.CompressionType: 3,
			dynconfig.SessionTimeout: 20_000, dynconfig.HeartbeatInterval: pick(r, 1000, 3000),
			dynconfig.FetchMinBytes: 2, dynconfig.FetchMaxWait: pick(r, 2000, 9000),
		}
	}
	newCall := func(name string) call {
		return call{name: name, pause: pick(r, 0, 50*time.Millisecond, 2*idleTimeout), offset: millis(r.IntN(pick(r, 4, 20)) - 3)}
	}
	names := slices.Sorted(maps.Keys(methods))
	if p.producer != "plain" {
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(unsafeIfIdempotent, name) })
	}
	for _, i := range r.Perm(len(names)) {
		p.calls = append(p.calls, newCall(names[i]))
	}
	p.last = newCall(pick(r, slices.Sorted(maps.Keys(lastMethods))...))
	return p
}

func TestEveryMethodOfKgoIsCalled(t *testing.T) {
	entries := slices.Concat(slices.Collect(maps.Keys(methods)), slices.Collect(maps.Keys(lastMethods)), []string{otherMethods})
	called := strings.Fields(strings.Join(entries, " "))
	for m := range reflect.TypeFor[*kgo.Client]().Methods() {
		assert.True(t, slices.Contains(called, m.Name), "add %s to methods", m.Name)
	}
}

func TestKgoMethodsWorkAtAnyMoment(t *testing.T) {
	for seed := range seeds(10, upTo(14)...) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { testProgram(t, newProgram(seed)) })
	}
}

// The scheduler decides whether kgo writes the Produce before it reads the probe's response, so the test tries often.
func TestProbingANewProduceConnectionRepeatsNoRecord(t *testing.T) {
	probe := call{name: "EnsureProduceConnectionIsOpen", pause: 2 * idleTimeout, offset: -time.Millisecond}
	for _, overrides := range []values{nil, {dynconfig.Acks: 0}} {
		s := solo{setup: situation{kind: noGroup, version: "4.2", transport: "topics"}, producer: "plain", overrides: overrides}
		testProgram(t, program{solo: s, calls: slices.Repeat([]call{probe}, 10), last: call{name: "Close"}})
	}
}

// racingError matches the errors that depend on the order of a call and the traffic, also with bare kgo.
var racingError = regexp.MustCompile(`^produce: .*(abort|purged|client closed)|Commit.*: (REBALANCE_IN_PROGRESS|ILLEGAL_GENERATION)`)

func testProgram(t *testing.T, p program) {
	t.Helper()
	defer func() {
		if t.Failed() || *oneSeed != 0 {
			t.Logf("%+v", p)
		}
	}()
	want, got := runProgram(t, p, bare), runProgram(t, p, overridden)
	for err := range got {
		assert.True(t, want[err] || racingError.MatchString(err), "bare kgo does not have the error %q", err)
	}
}

// runProgram returns the application's errors. It also runs its checks on bare kgo, where a failure is a bug in the test.
func runProgram(t *testing.T, p program, m mode) (errs map[string]bool) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newSoloRun(t, p.solo, m)
		// The second topic is never purged. Without any topic, kgo can lock a global mutex, which must not be shared
		// between synctest bubbles.
		opts := []kgo.Opt{kgo.ConnIdleTimeout(idleTimeout), kgo.ConsumeTopics(topic, unreadTopic)}
		if p.marksAndBlocks {
			opts = append(opts, kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll())
		}
		r.start(opts...)
		time.Sleep(10 * time.Second) // a share group starts at the end of the log
		for _, c := range p.calls {
			r.transact(func() { r.callDuringBurst(c, methods[c.name]) })
		}
		r.transact(func() { r.send(0) })
		r.settle()
		h, _ := r.tally()
		assert.Zero(t, h, "%s: %+v", m, h)
		o := r.recorder.finishStep()
		r.requireApplied(o)

		if p.producer == "transactional" {
			assert.NoError(t, r.subject.BeginTransaction())
		}
		r.callDuringBurst(p.last, lastMethods[p.last.name])
		time.Sleep(5 * time.Second)
		h, _ = r.tally()
		assert.Zero(t, h.unfinished, "%s: unfinished records", m)
		if g := r.cluster().Kfake().GroupInfo(group); g != nil && !r.staticMembers {
			assert.Empty(t, g.Members, m)
		}
		errs = o.errors
		maps.Copy(errs, r.recorder.finishStep().errors)
	})
	return errs
}

// transact calls f, inside a transaction if the client is transactional. kgo allows no records in flight while a
// transaction ends.
func (r *soloRun) transact(f func()) {
	if r.solo.producer != "transactional" {
		f()
		return
	}
	ctx := r.t.Context()
	assert.NoError(r.t, r.subject.BeginTransaction())
	f()
	assert.NoError(r.t, r.subject.Flush(ctx))
	keepError := func(_ context.Context, err error) error { return err }
	assert.NoError(r.t, r.subject.EndAndBeginTransaction(ctx, kgo.EndBeginTxnSafe, kgo.TryCommit, keepError))
	assert.NoError(r.t, r.subject.EndTransaction(ctx, kgo.TryAbort))
}

func (r *soloRun) callDuringBurst(c call, f method) {
	time.Sleep(c.pause)
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() {
		time.Sleep(-c.offset)
		for i := range int32(4) {
			r.send(i % brokers)
			time.Sleep(3 * time.Millisecond)
		}
	})
	time.Sleep(c.offset)
	r.mu.Lock()
	records := r.polled
	r.mu.Unlock()
	// A call may wait for one fetch, but not for a timeout of kgo, which is at least this long.
	ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
	defer cancel()
	f(ctx, caller{Client: r.subject, run: r, records: records, check: func(err error) { r.recorder.recordError(c.name, err) }})
	assert.NoError(r.t, ctx.Err(), "%s: %s", r.mode, c.name)
}
