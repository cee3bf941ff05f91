//go:build synctests

package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/testenv"
)

var (
	idleSeeds     = flag.Uint64("idle.seeds", 24, "the `number` of generated producers whose rollout is watched")
	idleSeedsFrom = flag.Uint64("idle.from", 1, "the first `seed` of -idle.seeds")
)

// unreachableWhile returns a fixture whose clients cannot open a connection while isDown is set.
func (fx *fixture) unreachableWhile(isDown *atomic.Bool) *fixture {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(dialFunc)
	return fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if isDown.Load() {
			return nil, errors.New("no route to host")
		}
		return dial(ctx, network, addr)
	}))
}

// watchGeneratedProducer watches a change to acks=all, which the brokers reject. An active producer sends at least once
// in the time that fleet.Scope.arrivedRecently allows. A quiet producer sends only its first record.
func (fx *fixture) watchGeneratedProducer(r *rand.Rand, isActive bool) runResult {
	interval := pickOne(r, 5*time.Second, 30*time.Second, 3*time.Minute, 5*time.Minute, 12*time.Minute)
	earlierInterval := interval + pickOne(r, 0, 5*time.Minute)
	pause, outage := 24*time.Hour, time.Duration(0)
	if isActive {
		idleAfter := min(max(interval, 10*time.Second), 4*time.Minute)
		pause = pickOne(r, idleAfter/3, idleAfter-time.Second)
		outage = pickOne(r, 0, earlierInterval+20*time.Second)
	}
	fx.Logf("interval %v after %v, a record every %v, outage of %v", interval, earlierInterval, pause, outage)

	fx.mustRun("setup", "--interval", earlierInterval.String())
	topic := fx.newReplicatedTopic("short", 1, kerr.NotEnoughReplicas)
	topic.setLacksReplicas(true)
	var isDown atomic.Bool
	cl := fx.unreachableWhile(&isDown).newLeaderAckProducer()
	fx.produceEvery(cl, topic, pause, time.Minute)
	time.Sleep(earlierInterval + time.Duration(10+r.IntN(240))*time.Second)
	// A change just after a poll arrives last.
	for polled := cl.Status().Polled; cl.Status().Polled.Equal(polled); {
		time.Sleep(time.Second)
	}

	fx.mustRun("setup", "--interval", interval.String())
	if outage == 0 {
		return fx.runLine(raiseAcks)
	}
	isDown.Store(true)
	defer time.AfterFunc(outage, func() { isDown.Store(false) }).Stop()
	return fx.runLine(raiseAcks + " --timeout 1h")
}

// The seed does not cover the jitter of the client's syncs.
func TestAWatchTakesOnlyAQuietProducerForIdle(t *testing.T) {
	for seed := *idleSeedsFrom; seed < *idleSeedsFrom+testenv.Seeds(*idleSeeds); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				isActive := seed%3 != 0
				r := fx.watchGeneratedProducer(rand.New(rand.NewPCG(seed, 0)), isActive)
				if isActive {
					assert.Equal(fx, exitFailed, r.code, "%s%s", r.out, r.err)
					assert.NotContains(fx, r.out, "idle")
				} else {
					assert.Equal(fx, exitTimedOut, r.code)
					assert.Contains(fx, r.err, "no client has applied it")
					assert.Contains(fx, r.out, "1 idle")
				}
			}, keepHeaders())
		})
	}
}

func TestAWatchDoesNotTakeAConsumerThatPollsLateForIdle(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		cl := fx.newLeaderAckProducer(kgo.ConsumeTopics("orders"))
		go testcluster.Poll(cl.Client)
		time.Sleep(time.Minute)
		fx.mustRunLine("setup --interval 10s")
		out := fx.mustRunLine("alter --client-id orders --set fetch.min.bytes=2 --yes --watch")
		assert.Contains(fx, out, "applied by 1 of 1 client")
	}, keepHeaders())
}

func TestAWatchOfAQuietProducerEndsWithinTheShortestTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 8s")
		fx.startQuietProducer()
		assert.Contains(fx, fx.assertExit(raiseAcks+" --for 24s", exitTimedOut, "no client has applied it").out, "1 idle")
	})
}

// Without a record, kgo connects only after 5 minutes. There are many pods, because a regular report can be in time by chance.
func TestADeploymentOfQuietProducersPassesAWatchAndACheck(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter --user alice --client-id orders --set acks=all --force unknown-target --yes")
		time.Sleep(20 * time.Minute) // a recent change would cause fast syncs
		for range 19 {
			fx.newLeaderAckProducer()
		}
		require.NoError(fx, fx.newLeaderAckProducer().Ping(fx.Context())) // gives the watch a client to wait for
		time.Sleep(30 * time.Second)
		watch := fx.start("status --watch")

		time.Sleep(8 * time.Minute)
		assert.Equal(fx, exitTimedOut, fx.runLine("status").code, "the pods have had the value for less than 4 minutes")
		assert.Equal(fx, exitOK, fx.runLine("check").code, "their first records carry it")
		time.Sleep(2 * time.Minute)
		assert.Equal(fx, exitOK, fx.runLine("check").code)
		r := <-watch
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.out, "20 idle")
	}, keepHeaders())
}
