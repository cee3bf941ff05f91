//go:build synctests

package cli

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/internal/timex"
)

const raiseAcks = "alter --client-id orders --set acks=all --yes --watch"

// busyProducer is a running client with acks=1, whose broker can reject its requests with acks=all.
type busyProducer struct {
	written    atomic.Int64 // records that the broker has acknowledged
	rejectNext atomic.Int64 // how many more requests the broker rejects
}

// startBusyProducer starts a producer and waits until it has reported. The broker rejects a request with err,
// after the given delay.
func (fx *fixture) startBusyProducer(err *kerr.Error, delay time.Duration) *busyProducer {
	p := new(busyProducer)
	id := fx.kfake.TopicInfo("orders").TopicID
	intercept(fx, kmsg.Produce, func(r *kmsg.ProduceRequest) kmsg.Response {
		if r.Acks != -1 || r.Topics[0].TopicID != id || p.rejectNext.Load() == 0 {
			return nil
		}
		p.rejectNext.Add(-1)
		fx.kfake.SleepControl(func() { time.Sleep(delay) })
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: err.Code}}
		return &kmsg.ProduceResponse{Version: r.Version, Topics: []kmsg.ProduceResponseTopic{{TopicID: id, Partitions: partitions}}}
	})
	kopts := []kgo.Opt{
		kgo.ClientID("orders"), kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()),
	}
	cl, newErr := client.New(append(kopts, fx.clientOpts...), client.Principal("alice"))
	require.NoError(fx, newErr)
	ctx, cancel := context.WithCancel(fx.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for timex.Sleep(ctx, time.Second) {
			cl.TryProduce(ctx, kgo.StringRecord("order"), func(_ *kgo.Record, err error) {
				if err == nil {
					p.written.Add(1)
				}
			})
		}
	})
	fx.Cleanup(func() {
		cancel()
		wg.Wait()
		cl.Close()
		time.Sleep(delay) // lets the broker finish a delayed response
	})
	time.Sleep(time.Minute)
	return p
}

// writes reports whether the broker acknowledges a record within the next 10 seconds.
func (p *busyProducer) writes() bool {
	before := p.written.Load()
	time.Sleep(10 * time.Second)
	return p.written.Load() > before
}

func TestWatchFailsUntilAStoppedProducerWritesAgain(t *testing.T) {
	for name, test := range map[string]struct {
		err      *kerr.Error
		delay    time.Duration
		interval string
	}{
		"missing replicas":         {kerr.NotEnoughReplicas, 0, "5m"},
		"slow replicas":            {kerr.RequestTimedOut, 10 * time.Second, "5m"},
		"slower than the interval": {kerr.RequestTimedOut, 10 * time.Second, "2s"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup", "--interval", test.interval)
				p := fx.startBusyProducer(test.err, test.delay)
				p.rejectNext.Store(math.MaxInt64)
				for range 2 { // the job, and its retry
					r := fx.runLine(raiseAcks)
					assert.Equal(fx, exitFailed, r.code, r.out)
					assert.Regexp(fx, "failing with "+test.err.Message+".*\n.*"+recoveryPage, r.err)
					assert.False(fx, p.writes())
				}

				p.rejectNext.Store(0)
				time.Sleep(90 * time.Second)
				assert.True(fx, p.writes())
				assert.Contains(fx, fx.mustRunLine(raiseAcks), "applied by 1 of 1 client\n")
			})
		})
	}
}

func TestUndoEndsAFailingTrialThatCannotBeConfirmed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		p := fx.startBusyProducer(kerr.NotEnoughReplicas, 0)
		fx.mustRunLine(raiseAcks + " --for 2h")
		time.Sleep(20 * time.Minute) // the client no longer syncs fast

		p.rejectNext.Store(math.MaxInt64)
		time.Sleep(20 * time.Second)
		assert.False(fx, p.writes())
		assert.Equal(fx, exitFailed, fx.run("status").code)
		fx.assertRefused("confirm --yes", exitFailed, guardBlocked)

		fx.mustRunLine("undo LAST --yes --watch")
		time.Sleep(10 * time.Second)
		assert.True(fx, p.writes())
		assert.Equal(fx, "No override is in effect.\n", fx.mustRun("status"))
	})
}

func TestAnErrorThatTheFirstRetryCuresFailsNoCommand(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1s")
		p := fx.startBusyProducer(kerr.NotEnoughReplicas, 0)
		p.rejectNext.Store(1)
		assert.Contains(fx, fx.mustRunLine(raiseAcks+" --for 1h"), "applied by 1 of 1 client\n")
		require.Zero(fx, p.rejectNext.Load())

		fx.outliveTrials()
		p.rejectNext.Store(1)
		for range 20 {
			assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1 client\n")
			fx.mustRunLine("confirm --yes --dry-run")
			time.Sleep(500 * time.Millisecond)
		}
		require.Zero(fx, p.rejectNext.Load())
		assert.True(fx, p.writes())
	})
}

func TestAHealthyWatchDoesNotWaitForErrors(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "5s")
		fx.startBusyProducer(kerr.NotEnoughReplicas, 0)
		began := time.Now()
		fx.mustRunLine(raiseAcks)
		const untilReported = 5*time.Second + time.Second + 2*time.Second // the next poll, the next record and the early report
		assert.LessOrEqual(fx, time.Since(began), untilReported+change.MinWatchPause+time.Second)
	})
}
