//go:build synctests

package differential_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// damagedClients lists, for each type of request, the clients in which kcfg treats it differently. ApiVersions is the
// probe of EnsureProduceConnectionIsOpen.
var damagedClients = map[kmsg.Key][]solo{
	kmsg.Produce: {
		{},
		{configured: values{dynconfig.Acks: 1}, overrides: values{dynconfig.Acks: -1}},
		{overrides: values{dynconfig.Acks: 1}},
		{overrides: values{dynconfig.Acks: 0}},
		{overrides: values{dynconfig.Acks: 0}, answersNoAck: true},
		{overrides: values{dynconfig.CompressionType: 3}, producer: "idempotent"},
	},
	kmsg.ApiVersions: {
		{},
		{configured: values{dynconfig.Acks: 1}, overrides: values{dynconfig.Acks: -1}},
	},
	kmsg.JoinGroup: {
		{},
		{overrides: values{dynconfig.SessionTimeout: 20_000}},
		{overrides: values{dynconfig.SessionTimeout: excessiveSessionTimeout}},
	},
	kmsg.Fetch: {
		{},
		{overrides: values{dynconfig.FetchMaxWait: 1000}},
		{overrides: values{dynconfig.FetchMaxWait: 9000}},
	},
}

func (s solo) sendsNoAck() bool {
	acks, ok := s.applied()[dynconfig.Acks]
	return ok && acks == 0
}

func newDamage(seed uint64) (solo, damage) {
	r := rand.New(rand.NewPCG(seed, 2))
	d := damage{
		kind: pick(r, requestDamage...),
		key:  pick(r, kmsg.Produce, kmsg.Produce, kmsg.Produce, kmsg.ApiVersions, kmsg.JoinGroup, kmsg.JoinGroup, kmsg.Fetch),
		at:   r.IntN(pick(r, 24, 1000)), // kcfg reads mostly the start of a frame
	}
	if d.key != kmsg.ApiVersions {
		d.skip = r.IntN(2)
	}
	s := pick(r, damagedClients[d.key]...).forDamage(d)
	if r.IntN(3) > 0 && (!s.sendsNoAck() || s.answersNoAck) {
		d.isResponse = true
		d.kind = pick(r, responseDamage...)
	}
	if d.key == kmsg.ApiVersions && d.kind == largerSize {
		d.kind = bytewise // the probe would read part of the next response, and a race decides when kgo notices
	}
	if r.IntN(4) == 0 {
		s.setup.mechanism = "PLAIN"
		s.setup.reauthenticates = true
	}
	return s, d
}

// forDamage completes a client from damagedClients.
func (s solo) forDamage(d damage) solo {
	// With more partitions, the scheduler would decide which of them are in the first fetch, and which wait for it.
	s.setup = situation{kind: noGroup, version: "4.2", transport: "topics", onePartition: true}
	if d.key == kmsg.JoinGroup {
		s.setup.kind = cooperative
	}
	if s.producer == "" {
		s.producer = "plain"
	}
	return s
}

func TestADamagedFrameHurtsNoMoreThanWithBareKgo(t *testing.T) {
	for seed := range seeds(50, upTo(60)...) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s, d := newDamage(seed)
			testDamage(t, s, d)
		})
	}
}

func TestADamagedResponseDelaysNoClientWithoutOverrides(t *testing.T) {
	for name, d := range map[string]damage{
		"a probe that overlaps the first Produce": {key: kmsg.ApiVersions, kind: bytewise},
		"an excessive size":                       {key: kmsg.JoinGroup, kind: tlsAlert},
		"a wrong correlation ID":                  {key: kmsg.Produce, kind: wrongID},
		"no correlation ID":                       {key: kmsg.Produce, kind: shortened, at: 5},
		"no generation":                           {key: kmsg.JoinGroup, kind: shortened, at: 12},
	} {
		t.Run(name, func(t *testing.T) {
			d.isResponse = true
			testDamage(t, solo{}.forDamage(d), d)
		})
	}
}

func testDamage(t *testing.T, s solo, d damage) {
	t.Helper()
	defer func() {
		if t.Failed() || *oneSeed != 0 {
			t.Logf("%+v\n%+v", d, s)
		}
	}()
	want, got := runDamage(t, s, d, bare), runDamage(t, s, d, overridden)
	assert.Subset(t, want.errors, got.errors, "errors")
	assert.Zero(t, got.unfinished, "unfinished records")
	assert.LessOrEqual(t, got.missing, want.missing, "missing records")
	assert.LessOrEqual(t, got.duplicates, want.duplicates, "duplicates")
	if !isKnownDelay(s, d) {
		assert.LessOrEqual(t, got.slowest, want.slowest+time.Second, "the slowest record")
	}
}

// isKnownDelay reports whether the client may take longer than bare kgo. docs/go-client-reference.md and the comment on
// noAckConn in package override state these limits.
func isKnownDelay(s solo, d damage) bool {
	isSilent := d.kind == stall || d.kind == largerSize
	if wait, ok := s.overrides[dynconfig.FetchMaxWait]; ok && wait < defaults()[dynconfig.FetchMaxWait] {
		return isSilent // kgo's read deadline follows the configured wait
	}
	// A reauthentication waits for the rest of a discarded response. Bare kgo opens a new connection instead.
	return (isSilent || d.kind == negativeSize || d.kind == tlsAlert) && s.sendsNoAck() && s.setup.reauthenticates
}

// damageResult is what the application saw in a run with a damaged frame.
type damageResult struct {
	harm
	slowest time.Duration
	errors  map[string]bool
}

// runDamage sends one record at a time, so that the damaged frame holds the same records in each run.
func runDamage(t *testing.T, s solo, d damage, m mode) (result damageResult) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newSoloRun(t, s, m)
		var probing sync.WaitGroup
		switch d.key {
		case kmsg.Fetch: // the first fetch precedes the overrides
			r.start()
			r.send(0)
			time.Sleep(100 * time.Millisecond)
			r.relay.swapDamage(d)
		case kmsg.ApiVersions:
			r.start()
			r.relay.swapDamage(d)
			probing.Go(func() { r.recorder.recordError("probe", r.subject.EnsureProduceConnectionIsOpen(t.Context(), 0)) })
		default:
			r.relay.swapDamage(d)
			r.start()
		}
		time.Sleep(50 * time.Millisecond) // the response to a probe has begun to arrive
		for range 12 {
			r.send(0)
			require.NoError(t, r.subject.Flush(t.Context()))
			time.Sleep(430 * time.Millisecond) // in total, longer than a SASL session
		}
		probing.Wait()
		r.settle()
		require.Zero(t, r.relay.swapDamage(damage{}), "%s: no frame was damaged", m)
		o := r.recorder.finishStep()
		r.requireApplied(o)
		result.errors = o.errors
		result.harm, result.slowest = r.tally()
	})
	return result
}
