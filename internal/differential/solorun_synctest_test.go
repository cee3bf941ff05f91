//go:build synctests

package differential_test

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// solo describes a single client that consumes the records that it produces.
type solo struct {
	setup        situation // without configs and steps
	producer     string    // plain, idempotent or transactional
	configured   values    // in addition to the defaults
	overrides    values    // bare kgo has those that apply in its options
	answersNoAck bool
}

func (s solo) config() config {
	return config{id: subjectID, producer: s.producer, configured: merged(defaults(), s.configured), maxBytes: 1 << 20}
}

// applied returns the overrides that the client must apply.
func (s solo) applied() values {
	applied := values{}
	for key, value := range s.overrides {
		if s.setup.mustApply(s.config(), key, value) {
			applied[key] = value
		}
	}
	return applied
}

// soloRun is one run of a solo, through a relay.
type soloRun struct {
	*run
	solo    solo
	relay   relay
	subject *kgo.Client

	mu         sync.Mutex
	deliveries []delivery    // a record's key is its index
	polled     []*kgo.Record // the result of the last poll
}

// delivery is what happened to one record.
type delivery struct {
	sentAt         time.Time
	isAcknowledged bool
	promises       int           // how often kgo has called its promise
	offsets        []int64       // at which it was consumed, each listed once
	took           time.Duration // until it was both acknowledged and consumed
}

// newSoloRun starts the cluster. Call it in a synctest bubble.
func newSoloRun(t *testing.T, s solo, m mode) *soloRun {
	t.Helper()
	r := &soloRun{run: newRun(t, &s.setup, m), solo: s}
	r.relay = relay{run: r.run, answersNoAck: s.answersNoAck}
	return r
}

// start creates the subject, which consumes until it is closed.
func (r *soloRun) start(more ...kgo.Opt) {
	c := r.solo.config()
	if r.mode == bare {
		c.configured = merged(c.configured, r.solo.applied())
	}
	opts := slices.Concat(r.connectOpts(r.cluster()), r.clientOpts(c), more, []kgo.Opt{
		kgo.Dialer(r.relay.dial), kgo.WithHooks(appConnMarker{}), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(100 * time.Millisecond), // or the phase of kgo's refreshes decides when it retries
	})
	if r.mode != bare {
		r.replaceOverrides(nil, r.solo.overrides)
		plugin, err := client.NewPlugin(nil, client.MinAcks(client.NoAck), client.AcceptOverrides(dynconfig.AllKeys()...))
		require.NoError(r.t, err)
		opts = append(opts, kgo.WithHooks(plugin))
	}
	var err error
	r.subject, err = kgo.NewClient(opts...)
	require.NoError(r.t, err)
	var polling sync.WaitGroup
	polling.Go(func() {
		for fetches := (kgo.Fetches{}); !fetches.IsClientClosed(); fetches = r.subject.PollFetches(context.Background()) {
			r.process(fetches)
		}
		r.subject.AllowRebalance()
	})
	r.t.Cleanup(polling.Wait)
	r.t.Cleanup(r.subject.Close)
	time.Sleep(time.Second) // for the first poll for overrides
}

func (r *soloRun) process(fetches kgo.Fetches) {
	defer r.subject.AllowRebalance()
	fetches.EachError(func(_ string, _ int32, err error) { r.recorder.recordError("poll", err) })
	r.mu.Lock()
	defer r.mu.Unlock()
	r.polled = fetches.Records()
	for _, record := range r.polled {
		i, err := strconv.Atoi(string(record.Key))
		r.recorder.recordError("poll", err)
		d := &r.deliveries[i]
		if len(d.offsets) == 0 {
			d.took = time.Since(d.sentAt)
		}
		if !slices.Contains(d.offsets, record.Offset) {
			d.offsets = append(d.offsets, record.Offset)
		}
	}
}

// newRecord returns a record whose delivery is tracked, and its promise.
func (r *soloRun) newRecord(partition int32) (*kgo.Record, func(*kgo.Record, error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := len(r.deliveries)
	r.deliveries = append(r.deliveries, delivery{sentAt: time.Now()})
	record := &kgo.Record{
		Topic: topic, Partition: partition, Key: []byte(strconv.Itoa(i)),
		Value: make([]byte, 200), Timestamp: time.UnixMilli(compressibleTimestamp),
	}
	return record, func(_ *kgo.Record, err error) {
		r.recorder.recordError("produce", err)
		r.mu.Lock()
		defer r.mu.Unlock()
		d := &r.deliveries[i]
		d.promises++
		d.isAcknowledged = err == nil
		d.took = time.Since(d.sentAt)
	}
}

func (r *soloRun) send(partition int32) {
	record, promise := r.newRecord(partition)
	r.subject.Produce(r.t.Context(), record, promise)
}

// harm is what went wrong for the application.
type harm struct {
	unfinished int // records whose promise was not called exactly once
	missing    int // records that were acknowledged, but not consumed
	duplicates int // further copies of records in the log
}

// tally returns the harm so far, and the time that the slowest record took.
func (r *soloRun) tally() (h harm, slowest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.deliveries {
		if d.promises != 1 {
			h.unfinished++
		}
		if d.isAcknowledged && len(d.offsets) == 0 {
			h.missing++
		}
		h.duplicates += max(0, len(d.offsets)-1)
		slowest = max(slowest, d.took)
	}
	return h, slowest
}

// settle waits until all records have arrived, or for longer than any of kgo's timeouts.
func (r *soloRun) settle() {
	for range 90 {
		time.Sleep(time.Second)
		if h, _ := r.tally(); h.unfinished+h.missing == 0 {
			return
		}
	}
}

// requireApplied checks that the latest requests carry the overrides, and that the client says so.
func (r *soloRun) requireApplied(o outcome) {
	for key, value := range r.solo.applied() {
		if key != dynconfig.HeartbeatInterval { // no request has this value
			require.Equal(r.t, value, o.carried[setting{subjectID, key}], "%s: %s", r.mode, key)
		}
		if r.mode != bare {
			state, _ := client.From(r.subject).Status().Override(key)
			require.Equal(r.t, pushconfig.Applied, state.State, "%+v", state)
		}
	}
}
