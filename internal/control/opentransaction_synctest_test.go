//go:build synctests

package control_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// distantConn has a round trip of 30 ms.
type distantConn struct{ net.Conn }

func (c distantConn) Write(b []byte) (int, error) {
	time.Sleep(30 * time.Millisecond)
	return c.Conn.Write(b)
}

func (c *cluster) distantAdmin() *admin.Client {
	c.T.Helper()
	a, err := admin.New(c.PlainClient(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := c.Dial(ctx, network, addr)
		return distantConn{conn}, err
	})))
	require.NoError(c.T, err)
	return a
}

// duringALargeChange calls f once a change of 1,800 records has begun. That change writes a batch every 20 ms for over
// 4 seconds, so every Fetch of a distantAdmin finds more. The result is the size of the largest batch.
func (c *cluster) duringALargeChange(f func()) int {
	c.T.Helper()
	c.limitFetches(16 << 20) // kfake omits the aborted transactions from a response that reaches its limit
	c.refuseFencedBatches()
	var running sync.WaitGroup
	defer running.Wait()
	sizes := c.onBatch(func(n, _ int, _ *kmsg.ProduceResponse) {
		if n == 1 {
			running.Go(f)
		}
		time.Sleep(20 * time.Millisecond)
	})
	require.NoError(c.T, c.alterAll(largeChange(1800, "2")))
	return slices.Max(sizes())
}

// openTransaction starts another producer's transaction in the overrides topic. The result adds a batch to it.
func (c *cluster) openTransaction() (addBatch func()) {
	c.T.Helper()
	other := c.PlainClient(kgo.TransactionalID("other"), kgo.TransactionTimeout(10*time.Minute))
	require.NoError(c.T, other.BeginTransaction())
	addBatch = func() {
		assert.NoError(c.T, other.ProduceSync(c.T.Context(), &kgo.Record{Topic: overridesTopic, Value: []byte("x")}).FirstErr())
	}
	addBatch()
	return addBatch
}

func TestADistantSuspensionDoesNotWaitForALargeChange(t *testing.T) {
	withTopics(t, "near the brokers", func(c *cluster) {
		t, distant := c.T, c.distantAdmin()
		largest := c.duringALargeChange(func() {
			start := time.Now()
			assert.NoError(t, distant.Suspend(t.Context(), admin.Change{}, true))
			assert.Less(t, time.Since(start), 2*time.Second)
		})
		assert.LessOrEqual(t, largest, 2*smallBatch)
		assert.Equal(t, []int{0, 1800}, c.changeSizes())
	})
}

func TestTwoDistantChangesLeaveTheBatchesOfALargeChangeSmall(t *testing.T) {
	withTopics(t, "one after the other", func(c *cluster) {
		t, distant := c.T, c.distantAdmin()
		largest := c.duringALargeChange(func() {
			for i := range 2 {
				_, err := distant.AlterOverrides(t.Context(), admin.Change{}, otherUsers(fmt.Sprint("script-", i, "-"), 1)...)
				assert.NoError(t, err)
			}
		})
		assert.LessOrEqual(t, largest, 2*smallBatch)
		assert.Equal(t, []int{1800, 1, 1}, c.changeSizes())
	})
}

func TestASuspensionIsStoredWhileAnOpenTransactionKeepsGrowing(t *testing.T) {
	withTopics(t, "faster than it can be read", func(c *cluster) {
		t, addBatch := c.T, c.openTransaction()
		c.limitFetches(1)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() {
			for timex.Sleep(ctx, 20*time.Millisecond) {
				addBatch()
			}
		})
		require.ErrorIs(t, c.distantAdmin().Suspend(ctx, admin.Change{}, true), cfgerrors.ErrHidden)
	})
}

func TestEveryCheckFindsAHiddenChangeInALaterResponse(t *testing.T) {
	withTopics(t, "with one batch in each", func(c *cluster) {
		t, ctx, op := c.T, c.T.Context(), c.operator()
		addBatch := c.openTransaction()
		addBatch()
		snapshot, err := op.ReadLog(ctx)
		require.NoError(t, err)
		c.limitFetches(1)
		require.NoError(t, op.CheckNotStale(ctx))
		require.ErrorIs(t, c.alterAll(largeChange(2, "2")), cfgerrors.ErrHidden)

		require.ErrorIs(t, op.CheckNotStale(ctx), cfgerrors.ErrStale)
		require.ErrorIs(t, op.Alter(ctx, snapshot, permanent("acks", "all")), cfgerrors.ErrStale)
		require.ErrorIs(t, c.Admin.Suspend(ctx, admin.Change{ValidateOnly: true}, true), cfgerrors.ErrStale)
	})
}

func TestAnOpenTransactionInTheReportsTopicHidesNoClient(t *testing.T) {
	withTopics(t, "open and then aborted", func(c *cluster) {
		read := c.follow()
		c.produce(reportRecord("early", 0))
		other := c.PlainClient(kgo.TransactionalID("other"), kgo.TransactionTimeout(15*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		require.NoError(c.T, other.BeginTransaction())
		require.NoError(c.T, other.ProduceSync(c.T.Context(), &kgo.Record{Topic: reportsTopic, Value: []byte("x")}).FirstErr())
		read()
		c.produce(reportRecord("older", 0))
		time.Sleep(6 * time.Minute) // a new reader finds these reports by their time
		c.produce(reportRecord("recent", 0))

		assertAllListed := func() {
			want := []string{"early", "older", "recent"}
			assert.Equal(c.T, want, c.listed())
			followed, _ := read()
			assert.Equal(c.T, want, instances(followed))
			assert.Equal(c.T, 1, followed.Skipped, "a transaction's marker is no record")
		}
		assertAllListed()
		require.NoError(c.T, other.EndTransaction(c.T.Context(), kgo.TryAbort))
		assertAllListed()
	})
}
