//go:build synctests

package admin_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestCallsRetryForAFewSecondsOrUntilTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		fail := func(times int) *kfake.FaultHandle {
			return c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.NotLeaderForPartition, Count: times})
		}
		fail(2)
		_, err := c.Admin.Overrides(t.Context())
		require.NoError(t, err)

		fail(-1)
		start := time.Now()
		_, err = c.Admin.Overrides(t.Context())
		require.ErrorIs(t, err, kerr.NotLeaderForPartition)
		assert.Less(t, time.Since(start), 10*time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = c.Admin.Overrides(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, kerr.NotLeaderForPartition)
	})
}

func TestACallThatIsCanceledBetweenRetriesMatchesTheErrorAndTheCauseOfItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.NotLeaderForPartition, Count: -1})
		shutdown := errors.New("shutdown")
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		time.AfterFunc(time.Second, func() { cancel(shutdown) })
		_, err := c.Admin.Overrides(ctx)
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorIs(t, err, shutdown)
	})
}

// countingConn counts the bytes that are read from a connection.
type countingConn struct {
	net.Conn
	bytesRead *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytesRead.Add(int64(n))
	return n, err
}

func TestReportsFetchesOlderIntervalsOnlyForSilentClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.SeedTopics(1, reportsTopic)).Setup(admin.Setup{Interval: minute})
		const runningClients = 60
		for _, dial := range append(slices.Repeat([]kgo.Opt{kgo.Dialer(c.Net.DialContext)}, runningClients), kgo.Dialer(c.Dial)) {
			require.NoError(t, c.PlainClient(dial, kgo.WithHooks(client.NewReporter())).Ping(t.Context()))
		}
		var bytesRead atomic.Int64
		c.Admin = adminOf(t, c.PlainClient(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := c.Net.DialContext(ctx, network, host)
			return countingConn{conn, &bytesRead}, err
		})))
		time.Sleep(time.Second)
		require.Len(t, c.Reports("kgo"), runningClients+1)
		bytesPerInterval := bytesRead.Swap(0)
		time.Sleep(2 * minute)
		c.Unreachable.Store(true)
		time.Sleep(150 * time.Second)
		assert.Len(t, c.Reports("kgo"), runningClients+1, "one is silent")
		// The topic holds more than four intervals of reports, but little more than one interval is read. The
		// factor of 2 allows for clients that report twice in the last interval because of jitter, and for
		// replaced reports that are fetched together with the silent client's reports.
		assert.Less(t, bytesRead.Load(), bytesPerInterval*2)
	})
}
