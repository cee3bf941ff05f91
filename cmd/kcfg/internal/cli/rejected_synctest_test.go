//go:build synctests

package cli

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const defaultRejectedSeeds = 8

var (
	rejectedSeeds     = flag.Uint64("rejected.seeds", defaultRejectedSeeds, "the `number` of generated producers whose topics lose replicas")
	rejectedSeedsFrom = flag.Uint64("rejected.from", 1, "the first `seed` of -rejected.seeds")
)

// docs/overrides.md promises these delays.
const (
	rejectionShowsWithin = 2 * time.Minute
	recoveryShowsWithin  = 150 * time.Second
)

// replicatedTopic is a topic that can lose replicas. It records how the broker answers batches with acks=all.
type replicatedTopic struct {
	name       string
	partitions int32

	mu            sync.Mutex
	lacksReplicas bool
	answers       answerRun
}

// answerRun describes the broker's latest answers, which are all rejections or all successes.
type answerRun struct {
	rejected    bool
	first, last time.Time
}

func (fx *fixture) newReplicatedTopic(name string, partitions int32, err *kerr.Error) *replicatedTopic {
	require.NoError(fx, fx.kfake.CreateTopic(name, partitions, nil))
	topic := &replicatedTopic{name: name, partitions: partitions}
	id := fx.kfake.TopicInfo(name).TopicID
	fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: name, Err: err, Count: -1, When: func(r kmsg.Request) bool {
		req := r.(*kmsg.ProduceRequest)
		hasTopic := slices.ContainsFunc(req.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.TopicID == id })
		return hasTopic && req.Acks == -1 && topic.answer()
	}})
	return topic
}

func (t *replicatedTopic) answer() (rejects bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.answers.first.IsZero() || t.answers.rejected != t.lacksReplicas {
		t.answers = answerRun{rejected: t.lacksReplicas, first: time.Now()}
	}
	t.answers.last = time.Now()
	return t.lacksReplicas
}

func (t *replicatedTopic) setLacksReplicas(lacks bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lacksReplicas = lacks
}

func (t *replicatedTopic) latestAnswers() answerRun {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.answers
}

// newLeaderAckProducer creates a client with acks=1 for the user alice and the client ID orders.
func (fx *fixture) newLeaderAckProducer(more ...kgo.Opt) *client.Client {
	kopts := []kgo.Opt{kgo.ClientID("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	cl, err := client.New(slices.Concat(kopts, more, fx.clientOpts), client.Principal("alice"))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	return cl
}

// produceEvery sends a record to each partition in turn, until the test ends.
func (fx *fixture) produceEvery(cl *client.Client, topic *replicatedTopic, pause, deadline time.Duration) {
	var wg sync.WaitGroup
	fx.Cleanup(wg.Wait)
	wg.Go(func() {
		for n := int32(0); fx.Context().Err() == nil; n++ {
			ctx, cancel := context.WithTimeout(fx.Context(), deadline)
			cl.ProduceSync(ctx, &kgo.Record{Topic: topic.name, Partition: n % topic.partitions})
			cancel()
			timex.Sleep(fx.Context(), pause)
		}
	})
}

func pickOne[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// startGeneratedProducer starts a producer, and returns its topics.
func (fx *fixture) startGeneratedProducer(r *rand.Rand) (topics []*replicatedTopic) {
	cl := fx.newLeaderAckProducer(pickOne(r, nil, []kgo.Opt{kgo.RecordRetries(0)}, []kgo.Opt{kgo.RecordRetries(2)})...)
	const noDeadline = 24 * time.Hour
	deadline := pickOne(r, 5*time.Second, noDeadline)
	// All topics get the same error. While an expired record waits for metadata after NOT_ENOUGH_REPLICAS, kgo retries
	// the other two errors without a pause, which would stop virtual time.
	err := pickOne(r, kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend, kerr.RequestTimedOut)
	for i := range 1 + r.IntN(3) {
		topic := fx.newReplicatedTopic(fmt.Sprint("generated-", i), pickOne[int32](r, 1, 3, 20), err)
		fx.produceEvery(cl, topic, pickOne(r, 3*time.Second, 40*time.Second, 5*time.Minute, 11*time.Minute), deadline)
		topics = append(topics, topic)
	}
	return topics
}

// checkStatusAgainst runs kcfg status if the broker's answers decide its result, and reports whether it had to fail
// or to succeed.
func (fx *fixture) checkStatusAgainst(topics []*replicatedTopic) (mustFail, mustSucceed bool) {
	var runs []answerRun
	mustSucceed = true
	for _, topic := range topics {
		run := topic.latestAnswers()
		runs = append(runs, run)
		mustFail = mustFail || run.rejected && time.Since(run.first) > rejectionShowsWithin && time.Since(run.last) < time.Hour
		mustSucceed = mustSucceed && !run.rejected && !run.first.IsZero() && time.Since(run.first) > recoveryShowsWithin
	}
	if !mustFail && !mustSucceed {
		return false, false
	}
	r := fx.run("status")
	for i, topic := range topics {
		if !topic.latestAnswers().first.Equal(runs[i].first) { // the answers changed while the command ran
			return false, false
		}
	}
	want := []int{exitOK}
	if mustFail {
		want = []int{exitFailed, exitTimedOut}
	}
	require.Contains(fx, want, r.code, "%s%s", r.out, r.err)
	return mustFail, mustSucceed
}

func TestStatusSucceedsOnlyWhileBrokersAcceptEachTopic(t *testing.T) {
	failures := 0
	for seed := *rejectedSeedsFrom; seed < *rejectedSeedsFrom+testenv.Seeds(*rejectedSeeds); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				r := rand.New(rand.NewPCG(seed, 0))
				fx.mustRun("setup")
				topics := fx.startGeneratedProducer(r)
				time.Sleep(time.Minute)
				fx.mustRunLine("alter --client-id orders --set acks=all --yes")
				for range 4 {
					for _, topic := range topics {
						topic.setLacksReplicas(r.IntN(2) == 0)
					}
					for range 2 + r.IntN(15) {
						time.Sleep(time.Duration(20+r.IntN(120)) * time.Second)
						if mustFail, _ := fx.checkStatusAgainst(topics); mustFail {
							failures++
						}
					}
				}
				for _, topic := range topics {
					topic.setLacksReplicas(false)
				}
				time.Sleep(20 * time.Minute)
				_, mustSucceed := fx.checkStatusAgainst(topics)
				assert.True(fx, mustSucceed, "each topic has accepted a batch")
			})
		})
	}
	if testenv.Seeds(*rejectedSeeds) >= defaultRejectedSeeds {
		assert.Positive(t, failures, "no generated producer was rejected")
	}
}

func TestAHealthyClientDoesNotHideARejectedOneFromConfirm(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceEvery(fx.newLeaderAckProducer(), fx.newReplicatedTopic("healthy", 1, kerr.NotEnoughReplicas), time.Minute, time.Minute)
		time.Sleep(time.Minute)
		fx.mustRunLine(raiseAcks + " --for 3h")
		quiet := fx.newLeaderAckProducer(kgo.RecordRetries(0))
		require.NoError(fx, quiet.WaitForOverrides(fx.Context()))
		topic := fx.newReplicatedTopic("short", 1, kerr.NotEnoughReplicas)
		topic.setLacksReplicas(true)
		require.Error(fx, quiet.ProduceSync(fx.Context(), &kgo.Record{Topic: topic.name}).FirstErr())

		time.Sleep(59 * time.Minute)
		r := fx.run("status")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.out, "1 pending: waiting for the brokers to accept a batch; they last answered with "+missingReplicas)
		for _, command := range []string{"confirm", "alter --client-id orders --set acks=all", "alter --client-id orders --set acks=all --for 20h"} {
			fx.assertRefused(command+" --yes", exitFailed, guardBlocked)
			assert.Contains(fx, fx.blockedPlan(command), "--force failing-value: brokers rejected a batch of 1 client")
		}
		assert.NotContains(fx, fx.mustRunLine("undo --dry-run"), "brokers rejected")

		time.Sleep(70 * time.Second)
		fx.mustRunLine("confirm --yes --watch")
	})
}

func TestARejectedClientStillCountsAsRunningItsTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --for 1h --force unknown-target --yes")
		r := producerReport("quiet", withAcksAll(""))
		r.Overrides[0].State, r.Overrides[0].Reason = pushconfig.Pending, control.RejectedReason+missingReplicas
		fx.produceReports(r)
		out := fx.blockedPlan("confirm")
		assert.Contains(fx, out, "brokers rejected a batch")
		assert.NotContains(fx, out, "no live client")
	})
}
