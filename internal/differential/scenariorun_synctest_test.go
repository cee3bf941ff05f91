//go:build synctests

package differential_test

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

const (
	subjectID     = "a"
	peerHeartbeat = 500 * time.Millisecond
	sendInterval  = 4 * time.Second
)

// scenarioRun is one run of a scenario. The subject's peers are always bare kgo.
type scenarioRun struct {
	*run
	scenario      scenario
	effective     values // the subject's options and applied overrides
	subject, peer *kgo.Client
	link          link // the subject's link
	timeline      timeline
	requests      outcome // from shortly before the fault
}

// runScenario runs a scenario with the given values in the subject's options.
func runScenario(t *testing.T, s scenario, m mode, inCode values) *scenarioRun {
	t.Helper()
	r := &scenarioRun{scenario: s, effective: maps.Clone(inCode)}
	r.timeline.owned = map[string]int{}
	synctest.Test(t, func(t *testing.T) {
		r.run = newRun(t, &s.setup, m)
		fake := r.cluster().Kfake()
		// Make the broker that is not the coordinator lead all partitions, so that records keep flowing when
		// the subject loses its coordinator.
		for p := range int32(partitions) {
			require.NoError(t, fake.MoveTopicPartition(topic, p, 1-fake.CoordinatorFor(group)))
		}
		r.startSubject()
		if s.clone != nil {
			r.startClone()
		}

		// Each rebalance restarts kgo's heartbeat timer at the same moment in both runs. Without the first, a
		// heartbeat could find the peer's rebalance just before ForceRebalance, which would then cause another.
		r.subject.ForceRebalance()
		time.Sleep(250 * time.Millisecond) // shorter than any heartbeat interval
		r.peer = r.startPeer("b")
		time.Sleep(50 * time.Millisecond)
		r.subject.ForceRebalance()
		time.Sleep(5 * time.Second)

		r.timeline.begin()
		r.recorder.finishStep()
		stop := r.sendRegularly()
		time.Sleep(12*time.Second + 250*time.Millisecond + s.delay) // the offset keeps the fault from coinciding with a record
		s.fault.inject(r)
		time.Sleep(20 * time.Second)
		stop()
		time.Sleep(45 * time.Second)
		r.timeline.end()
		r.requests = r.recorder.finishStep() // before Close sends a fetch with other values
	})
	return r
}

// startSubject starts the subject and waits until its final overrides are effective.
func (r *scenarioRun) startSubject() {
	s := r.scenario
	opts := append(r.memberOpts(subjectID, r.effective), kgo.Dialer(r.dialer(&r.link)))
	if r.mode != bare {
		r.replaceOverrides(nil, s.initial)
	}
	// kgo's regular metadata request shifts its produce retries, so give that request the same phase in both runs.
	created := time.Now()
	defer func() { time.Sleep(interval - time.Since(created)%interval) }()
	if r.mode == bare {
		r.subject = r.startBare(subjectID, opts)
		r.warmUp(r.subject)
		return
	}
	cl, err := client.New(opts, client.MinAcks(client.NoAck), client.AcceptOverrides(dynconfig.AllKeys()...))
	require.NoError(r.t, err)
	r.subject = cl.Client
	r.poll(subjectID, r.subject)
	r.warmUp(r.subject)
	r.replaceOverrides(s.initial, s.final)
	time.Sleep(step{key: dynconfig.SessionTimeout}.settleTime())
	r.warmUp(r.subject)
	for _, state := range cl.Status().Overrides {
		if state.InForce != "" {
			value, err := dynconfig.Parse(state.Key, state.InForce)
			require.NoError(r.t, err)
			r.effective[state.Key] = int(value)
		}
	}
}

// startClone creates a member of another group from the subject's options, with other values and a
// healthy link. Neither client may affect the other, so the subject's timeline and the values in the
// clone's requests must match those of bare kgo.
func (r *scenarioRun) startClone() {
	const id = "clone"
	ignore := func(context.Context, *kgo.Client, map[string][]int32) {}
	cl, err := kgo.NewClient(slices.Concat(r.subject.Opts(), r.valueOpts(merged(defaults(), r.scenario.clone)), []kgo.Opt{
		kgo.ClientID(id), kgo.ConsumerGroup(id), kgo.Dialer(r.dialer(new(link))),
		kgo.OnPartitionsAssigned(ignore), kgo.OnPartitionsRevoked(ignore), kgo.OnPartitionsLost(ignore),
	})...)
	require.NoError(r.t, err)
	r.t.Cleanup(cl.Close)
	r.warmUp(cl)
}

// warmUp produces a record, because a consumer picks up an acks override only after it has produced. The
// record is compressible, so that the recorder also sees the client's codec.
func (r *scenarioRun) warmUp(cl *kgo.Client) {
	record := &kgo.Record{Topic: unreadTopic, Value: make([]byte, 1000), Timestamp: time.UnixMilli(compressibleTimestamp)}
	require.NoError(r.t, cl.ProduceSync(r.t.Context(), record).FirstErr())
	time.Sleep(10*time.Second + 250*time.Millisecond)
}

func memberConfig(id string, inCode values) config {
	return config{id: id, producer: "plain", configured: inCode, maxBytes: 1 << 20}
}

// memberOpts returns the options of a group member. They disable commits, so that a partition's new owner
// reads the same records in both runs.
func (r *scenarioRun) memberOpts(id string, inCode values) []kgo.Opt {
	return slices.Concat(r.connectOpts(r.cluster()), r.clientOpts(memberConfig(id, inCode)), []kgo.Opt{
		kgo.WithHooks(appConnMarker{}), kgo.DisableAutoCommit(),
		kgo.ConnIdleTimeout(15 * time.Minute), // closing an idle connection would end its throttle
		kgo.OnPartitionsAssigned(r.timeline.callback(id, assigned)),
		kgo.OnPartitionsRevoked(r.timeline.callback(id, revoked)),
		kgo.OnPartitionsLost(r.timeline.callback(id, lost)),
	})
}

func (r *scenarioRun) startPeer(id string) *kgo.Client {
	inCode := defaults()
	inCode[dynconfig.HeartbeatInterval] = int(peerHeartbeat.Milliseconds())
	inCode[dynconfig.SessionTimeout] = 20_000 // outlasts the wait for the subject in a rebalance
	return r.startBare(id, r.memberOpts(id, inCode))
}

func (r *scenarioRun) startBare(id string, opts []kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(opts...)
	require.NoError(r.t, err)
	r.poll(id, cl)
	return cl
}

// poll consumes until the client is closed, at the latest when the run ends.
func (r *scenarioRun) poll(id string, cl *kgo.Client) {
	var polling sync.WaitGroup
	polling.Go(func() {
		for {
			fetches := cl.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			fetches.EachError(func(_ string, _ int32, err error) { r.timeline.recordError(id, err) })
			fetches.EachRecord(func(record *kgo.Record) { r.timeline.recordConsumed(id, record) })
		}
	})
	r.t.Cleanup(polling.Wait)
	r.t.Cleanup(cl.Close)
}

// send makes the subject produce a record to each partition.
func (r *scenarioRun) send(key string, value []byte) {
	for p := range int32(partitions) {
		record := &kgo.Record{Topic: topic, Partition: p, Key: []byte(key), Value: value}
		r.subject.Produce(context.Background(), record, r.timeline.recordProduced)
	}
}

func (r *scenarioRun) sendRegularly() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			r.send(strconv.Itoa(i), nil)
			time.Sleep(sendInterval)
		}
	})
	return func() {
		cancel()
		sending.Wait()
	}
}

func (r *scenarioRun) sessionTimeout() time.Duration {
	return millis(r.effective[dynconfig.SessionTimeout])
}

func (r *scenarioRun) heartbeatInterval() time.Duration {
	return millis(r.effective[dynconfig.HeartbeatInterval])
}

func (r *scenarioRun) configuredHeartbeat() time.Duration {
	return millis(r.scenario.configured[dynconfig.HeartbeatInterval])
}

// tolerance returns how far apart the same event may be in two runs: one heartbeat interval of the
// subject, and the time that a peer takes to notice. A healthy rebalance must meet the overridden
// interval, because even an ignored override would meet the configured interval.
func (r *scenarioRun) tolerance() time.Duration {
	if r.scenario.fault.rebalance {
		return r.heartbeatInterval() + peerHeartbeat
	}
	return r.configuredHeartbeat() + peerHeartbeat
}

// fetchDelay returns how much later a record arrives if it just misses one of the subject's fetches.
func (r *scenarioRun) fetchDelay() time.Duration {
	const minBatchBytes = 61 // the size of a record batch header
	wait := millis(r.effective[dynconfig.FetchMaxWait])
	switch {
	case r.effective[dynconfig.FetchMinBytes] > minBatchBytes:
		return wait
	case r.kind == cooperative: // new partitions wait for the fetch in flight
		return min(wait, sendInterval)
	}
	return 0
}
