//go:build synctests

package control_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// smallBatch is 8 KiB of keys and values, with room for the framing.
const smallBatch = 9 << 10

// largeChange returns alterations of about 1 KiB each. The first and the last one target anonymous.
func largeChange(records int, value string) []admin.Alteration {
	all := make([]admin.Alteration, records)
	for i := range all {
		all[i] = admin.Alteration{Entity: dynconfig.User(fmt.Sprint("user-", i)), Set: map[string]string{"fetch.min.bytes": value}}
	}
	all[0].Entity = anonymous
	all[records-1] = admin.Alteration{Entity: anonymous.Client("kgo"), Set: map[string]string{"fetch.max.wait.ms": value}}
	return all
}

// alterAll makes one change within the command's default timeout.
func (c *cluster) alterAll(all []admin.Alteration) error {
	return c.alterWithin(30*time.Second, all)
}

func (c *cluster) alterWithin(timeout time.Duration, all []admin.Alteration) error {
	ctx, cancel := context.WithTimeout(c.T.Context(), timeout)
	defer cancel()
	_, err := c.Admin.AlterOverrides(ctx, admin.Change{Reason: strings.Repeat("x", 850)}, all...)
	return err
}

// changeSizes returns the number of records of each change since the setup, once all transactions have ended.
func (c *cluster) changeSizes() (sizes []int) {
	c.T.Helper()
	time.Sleep(time.Minute)
	l, err := c.operator().ReadLog(c.T.Context())
	require.NoError(c.T, err)
	for _, e := range l.History[1:] {
		sizes = append(sizes, len(e.Overrides))
	}
	return sizes
}

// onBatch calls f before the broker responds to a batch that it has stored. n counts the batches from 1. The result
// returns the sizes of the batches so far.
func (c *cluster) onBatch(f func(n, bytes int, resp *kmsg.ProduceResponse)) (sizes func() []int) {
	var mu sync.Mutex
	var all []int
	c.fail(kmsg.Produce, fakebroker.Fault{Count: always, Edit: func(req kmsg.Request, resp kmsg.Response) {
		bytes := len(req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
		mu.Lock()
		all = append(all, bytes)
		n := len(all)
		mu.Unlock()
		f(n, bytes, resp.(*kmsg.ProduceResponse))
	}})
	return func() []int {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(all)
	}
}

func (c *cluster) delayBatches(delay time.Duration) (sizes func() []int) {
	c.T.Cleanup(func() { time.Sleep(time.Minute) }) // lets the broker send its last responses
	return c.onBatch(func(int, int, *kmsg.ProduceResponse) { time.Sleep(delay) })
}

// limitProducers throttles as producer_byte_rate does, for as long as the last 11 seconds exceed the rate.
func (c *cluster) limitProducers(rate int) {
	const window = 11 * time.Second
	var mu sync.Mutex
	sent := make(map[time.Time]int)
	c.onBatch(func(_, bytes int, resp *kmsg.ProduceResponse) {
		mu.Lock()
		defer mu.Unlock()
		sent[time.Now()] += bytes
		var sum int64
		for at, n := range sent {
			if time.Since(at) < window {
				sum += int64(n)
			}
		}
		resp.ThrottleMillis = int32(max(0, 1000*sum/int64(rate)-window.Milliseconds()))
	})
}

func TestOnlyASmallChangeIsOneBatch(t *testing.T) {
	withTopics(t, "just below 16 KiB", func(c *cluster) {
		sizes := c.delayBatches(0)
		require.NoError(c.T, c.alterAll(largeChange(16, "2")))
		require.Len(c.T, sizes(), 1)
		assert.Greater(c.T, sizes()[0], 15<<10)
	})
	withTopics(t, "just above", func(c *cluster) {
		sizes := c.delayBatches(0)
		require.NoError(c.T, c.alterAll(largeChange(17, "2")))
		assert.Len(c.T, sizes(), 3)
	})
}

func TestALargeChangeIsOneTransactionOfSmallBatches(t *testing.T) {
	for name, tt := range map[string]struct {
		delay   func(n int) time.Duration
		largest int
	}{
		"a fast leader":     {func(int) time.Duration { return time.Millisecond }, smallBatch},
		"a slow connection": {func(n int) time.Duration { return map[int]time.Duration{1: 2 * time.Second}[n] }, smallBatch},
		"one slow batch":    {func(n int) time.Duration { return map[int]time.Duration{5: 3 * time.Second}[n] }, smallBatch},
		"a distant leader":  {func(int) time.Duration { return 300 * time.Millisecond }, 5 * smallBatch},
	} {
		withTopics(t, name, func(c *cluster) {
			t := c.T
			sizes := c.onBatch(func(n, _ int, _ *kmsg.ProduceResponse) { time.Sleep(tt.delay(n)) })
			commits, start := c.brokers.Count(fakebroker.AnyNode, kmsg.EndTxn.Int16()), time.Now()
			require.NoError(t, c.alterAll(largeChange(500, "2")))
			assert.LessOrEqual(t, time.Since(start), 5*time.Second)
			assert.LessOrEqual(t, slices.Max(sizes()), tt.largest)
			assert.Equal(t, commits+1, c.brokers.Count(fakebroker.AnyNode, kmsg.EndTxn.Int16()))
			assert.Equal(t, []int{500}, c.changeSizes())
		})
	}
}

func TestARestoreWritesSmallBatches(t *testing.T) {
	withTopics(t, "500 overrides", func(c *cluster) {
		backup := admin.Backup{Cluster: "kfake"}
		for i := range 500 {
			o := permanent("acks", "all")[0]
			o.Entity = dynconfig.User(fmt.Sprint("user-", i))
			backup.Overrides = append(backup.Overrides, o)
		}
		sizes := c.delayBatches(0)
		_, err := c.Admin.Restore(c.T.Context(), admin.Change{}, backup)
		require.NoError(c.T, err)
		assert.LessOrEqual(c.T, slices.Max(sizes()), smallBatch)
		assert.Equal(c.T, []int{500, 0}, c.changeSizes(), "the overrides and the header")
	})
}

// Each of these changes fits into its transaction if it is written at once. A slow leader shows only in the first batch,
// so the timeout must allow for that batch too.
func TestALargeChangeIsStoredIfSmallBatchesAreTooSlow(t *testing.T) {
	for _, tt := range []struct {
		records        int
		delay, timeout time.Duration
	}{
		{200, 100 * time.Millisecond, 2 * time.Second},
		{200, 600 * time.Millisecond, 2 * time.Second},
		{200, 2400 * time.Millisecond, 8 * time.Second},
		{200, 7 * time.Second, 15 * time.Second},
		{200, 9 * time.Second, 20 * time.Second},
		{2500, 4500 * time.Millisecond, time.Minute},
	} {
		withTopics(t, fmt.Sprintf("%+v", tt), func(c *cluster) {
			c.limitFetches(16 << 20) // kfake omits the aborted transactions from a response that reaches its limit
			c.delayBatches(tt.delay)
			require.NoError(c.T, c.alterWithin(tt.timeout, largeChange(tt.records, "2")))
			assert.Equal(c.T, []int{tt.records}, c.changeSizes())
		})
	}
	for _, rate := range []int{100, 1000, 4000, 15_000, 50_000} {
		withTopics(t, fmt.Sprint("producer_byte_rate=", rate), func(c *cluster) {
			c.limitFetches(16 << 20)
			c.limitProducers(rate)
			require.NoError(c.T, c.alterWithin(20*time.Second, largeChange(800, "2")))
			assert.Equal(c.T, []int{800}, c.changeSizes())
		})
	}
}

func TestAChangeIsNotSplitIfTheEarlierStepsWereSlow(t *testing.T) {
	for _, step := range []kmsg.Key{kmsg.Metadata, kmsg.InitProducerID} {
		withTopics(t, step.Name(), func(c *cluster) {
			c.fail(step, fakebroker.Fault{Count: always, Delay: 2600 * time.Millisecond})
			sizes := c.delayBatches(0)
			require.NoError(c.T, c.alterAll(largeChange(100, "2")))
			assert.Len(c.T, sizes(), 1)
		})
	}
}

func TestNothingOfAChangeIsCommittedIfOneBatchFails(t *testing.T) {
	for name, fault := range map[string]fakebroker.Fault{
		"it is rejected":        {Code: kerr.InvalidRecord.Code},
		"it gets no response":   {Delay: -1, Count: always},
		"replicas stay missing": {Code: kerr.NotEnoughReplicasAfterAppend.Code, Count: always},
	} {
		for _, earlier := range []int{1, 12} { // of 13 batches
			withTopics(t, fmt.Sprintf("%s after %d", name, earlier), func(c *cluster) {
				t := c.T
				s := c.discovered()
				fault.Skip = earlier
				c.fail(kmsg.Produce, fault)
				require.Error(t, c.alterAll(largeChange(100, "2")))
				assert.Empty(t, c.poll(s))
				c.brokers.ClearScript()
				assert.Empty(t, c.changeSizes())

				require.NoError(t, c.alterAll(largeChange(50, "3")))
				assert.Equal(t, []int{50}, c.changeSizes())
				assert.ElementsMatch(t, []string{"fetch.min.bytes=3", "fetch.max.wait.ms=3"}, c.poll(s))
			})
		}
	}
}

func TestTheRetryAfterAnOutageWritesSmallBatchesAgain(t *testing.T) {
	withTopics(t, "replicas are missing for 17 seconds", func(c *cluster) {
		c.fail(kmsg.Produce, fakebroker.Fault{Skip: 3, Count: always, Code: kerr.NotEnoughReplicas.Code})
		retried := make(chan func() []int, 1)
		time.AfterFunc(17*time.Second, func() {
			c.brokers.ClearScript()
			retried <- c.delayBatches(0)
		})
		require.NoError(c.T, c.alterAll(largeChange(100, "2")))
		assert.LessOrEqual(c.T, slices.Max((<-retried)()), smallBatch)
		assert.Equal(c.T, []int{100}, c.changeSizes())
	})
}

func TestAnotherOperatorBetweenTwoBatchesAbortsTheFirstAttempt(t *testing.T) {
	withTopics(t, "both changes are stored once", func(c *cluster) {
		t := c.T
		sizes := c.onBatch(func(n, _ int, _ *kmsg.ProduceResponse) {
			if n == 2 {
				assert.NoError(t, c.alterAll(largeChange(2, "3")))
			}
		})
		require.NoError(t, c.alterAll(largeChange(100, "2")))
		assert.Equal(t, []int{2, 100}, c.changeSizes())
		assert.LessOrEqual(t, slices.Max(sizes()), smallBatch)
	})
}

// otherUsers returns a largeChange whose users have a prefix.
func otherUsers(prefix string, records int) []admin.Alteration {
	all := largeChange(records, "2")
	for i := range all {
		all[i].Entity = dynconfig.User(fmt.Sprint(prefix, i))
	}
	return all
}

// refuseFencedBatches refuses a fenced writer's batch before kfake sees it. Unlike Kafka, kfake would open an empty
// transaction for that batch. Its abort marker makes both writers start over, and they can then fence each other again.
func (c *cluster) refuseFencedBatches() {
	var epoch atomic.Int32 // never above the coordinator's epoch
	c.ControlKey(kmsg.InitProducerID.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		epoch.Add(1)
		return nil, nil, false
	})
	c.ControlKey(kmsg.Produce.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		topic := req.(*kmsg.ProduceRequest).Topics[0]
		var batch kmsg.RecordBatch
		assert.NoError(c.T, batch.ReadFrom(topic.Partitions[0].Records))
		if int32(batch.ProducerEpoch) >= epoch.Load() {
			epoch.Store(int32(batch.ProducerEpoch))
			return nil, nil, false
		}
		partition := kmsg.NewProduceResponseTopicPartition()
		partition.ErrorCode = kerr.InvalidProducerEpoch.Code
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{partition}}}
		return resp, nil, true
	})
}

// slowDown gives the requests of a change a round trip of 20 ms, and each batch 40 ms more for its replication.
func (c *cluster) slowDown() (sizes func() []int) {
	c.limitFetches(16 << 20) // kfake omits the aborted transactions from a response that reaches its limit
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.Fetch, kmsg.ListOffsets, kmsg.InitProducerID, kmsg.EndTxn} {
		c.fail(key, fakebroker.Fault{Count: always, Delay: 20 * time.Millisecond})
	}
	return c.delayBatches(60 * time.Millisecond)
}

func TestOperatorsTakeTurnsWithLargeChanges(t *testing.T) {
	for operators, records := range map[int]int{2: 700, 5: 500} { // the batches of 700 records take all of their 5 seconds
		for _, later := range []time.Duration{0, 100 * time.Millisecond, time.Second} {
			withTopics(t, fmt.Sprintf("%d operators, %v apart", operators, later), func(c *cluster) {
				sizes := c.slowDown()
				var running sync.WaitGroup
				for i := range operators {
					running.Go(func() { assert.NoError(c.T, c.alterAll(otherUsers(fmt.Sprint("team-", i, "-"), records))) })
					time.Sleep(later)
				}
				running.Wait()
				assert.Equal(c.T, slices.Repeat([]int{records}, operators), c.changeSizes())
				if operators == 2 {
					assert.LessOrEqual(c.T, slices.Max(sizes()), 2*smallBatch)
				}
			})
		}
	}
}

func TestASuspensionDuringALargeChangeComesFirst(t *testing.T) {
	for _, later := range []time.Duration{300 * time.Millisecond, 1010 * time.Millisecond, 2030 * time.Millisecond, 4 * time.Second} {
		withTopics(t, later.String(), func(c *cluster) {
			t := c.T
			sizes := c.slowDown()
			c.refuseFencedBatches()
			var running sync.WaitGroup
			running.Go(func() { assert.NoError(t, c.alterAll(largeChange(700, "2"))) })
			time.Sleep(later)
			start := time.Now()
			assert.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{}, true))
			assert.Less(t, time.Since(start), 2*time.Second)
			running.Wait()
			assert.ElementsMatch(t, []int{0, 700}, c.changeSizes())
			assert.LessOrEqual(t, slices.Max(sizes()), 2*smallBatch)
		})
	}
}

func TestALargeChangeAndFrequentSmallOnesAreAllStored(t *testing.T) {
	withTopics(t, "one every 2 seconds", func(c *cluster) {
		t := c.T
		c.slowDown()
		var running sync.WaitGroup
		running.Go(func() { assert.NoError(t, c.alterAll(largeChange(500, "2"))) })
		for i := range 12 {
			time.Sleep(2 * time.Second)
			assert.NoError(t, c.alterWithin(5*time.Second, otherUsers(fmt.Sprint("script-", i, "-"), 1)))
		}
		running.Wait()
		assert.ElementsMatch(t, append(slices.Repeat([]int{1}, 12), 500), c.changeSizes())
	})
}

// leaveChangeOpen leaves a transaction open, as a writer does that dies during its change.
func (c *cluster) leaveChangeOpen() {
	c.T.Helper()
	dead := c.PlainClient(kgo.TransactionalID(overridesTopic), kgo.TransactionTimeout(time.Minute))
	require.NoError(c.T, dead.BeginTransaction())
	require.NoError(c.T, dead.ProduceSync(c.T.Context(), &kgo.Record{Topic: overridesTopic, Value: []byte("x")}).FirstErr())
}

func TestOnlyALargeChangeWaitsForAWriterThatHasDied(t *testing.T) {
	for records, wait := range map[int]time.Duration{2: 0, 100: 6 * time.Second} {
		withTopics(t, fmt.Sprint(records, " records"), func(c *cluster) {
			t := c.T
			c.leaveChangeOpen()
			sizes, start := c.delayBatches(0), time.Now()
			require.NoError(t, c.alterAll(largeChange(records, "2")))
			assert.WithinDuration(t, start.Add(wait), time.Now(), 500*time.Millisecond)
			assert.LessOrEqual(t, slices.Max(sizes()), smallBatch)
		})
	}
}

func TestEachRequestOfTheWaitForAnotherWriterHas15Seconds(t *testing.T) {
	withTopics(t, "a silent leader is replaced", func(c *cluster) {
		t := c.T
		require.NoError(t, c.MoveTopicPartition(overridesTopic, 0, 0))
		c.leaveChangeOpen()
		c.fail(kmsg.ListOffsets, fakebroker.Fault{Delay: -1})
		time.AfterFunc(9*time.Second, func() { assert.NoError(t, c.MoveTopicPartition(overridesTopic, 0, 1)) })
		start := time.Now()
		require.NoError(t, c.alterAll(largeChange(100, "2")))
		assert.Less(t, time.Since(start), (15+7)*time.Second, "the retry may wait again")
		assert.Equal(t, []int{100}, c.changeSizes())
	}, fakebroker.Brokers(2))
	withTopics(t, "a slow response after 5 seconds", func(c *cluster) {
		t := c.T
		c.leaveChangeOpen()
		c.fail(kmsg.ListOffsets, fakebroker.Fault{Skip: 50, Delay: 14 * time.Second})
		op := c.operator()
		snapshot, err := op.ReadLog(t.Context())
		require.NoError(t, err)
		start := time.Now()
		// The abort of the open transaction moves the topic's end, so the caller has to read again.
		require.ErrorIs(t, op.Alter(t.Context(), snapshot, slices.Repeat(permanent("acks", "all"), 500)), control.ErrBusy)
		assert.WithinDuration(t, start.Add((5+14)*time.Second), time.Now(), time.Second)
	})
}

func TestAnOpenTransactionBetweenTwoBatchesHidesTheWholeChange(t *testing.T) {
	withTopics(t, "of another producer", func(c *cluster) {
		t := c.T
		other := c.PlainClient(kgo.TransactionalID("other"), kgo.TransactionTimeout(time.Minute))
		require.NoError(t, other.BeginTransaction())
		c.onBatch(func(n, _ int, _ *kmsg.ProduceResponse) {
			if n == 2 {
				assert.NoError(t, other.ProduceSync(t.Context(), &kgo.Record{Topic: overridesTopic, Value: []byte("x")}).FirstErr())
			}
		})
		require.ErrorIs(t, c.alterAll(largeChange(100, "2")), cfgerrors.ErrHidden)
		assert.Empty(t, c.stored().All)
		require.NoError(t, other.EndTransaction(t.Context(), kgo.TryAbort))
		assert.Equal(t, []int{100}, c.changeSizes())
	})
}
