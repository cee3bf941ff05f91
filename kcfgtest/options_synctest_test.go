//go:build synctests

package kcfgtest_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestIntervalSetsHowOftenClientsSync(t *testing.T) {
	for _, prefix := range []string{"", "team-a."} {
		synctest.Test(t, func(t *testing.T) {
			c := kcfgtest.New(t, kcfgtest.Interval(10*time.Minute))
			var reports atomic.Int64
			cl := newClient(t, c.Opts(), newPlugin(t, client.TopicsPrefix(prefix), client.WithHooks(client.Hooks{
				Reported: func(context.Context, *pushconfig.Report) { reports.Add(1) },
			})))
			assert.Equal(t, (10 * time.Minute).Milliseconds(), c.Report(cl).IntervalMillis)
			time.Sleep(time.Hour)
			assert.InDelta(t, 8, reports.Load(), 2)

			start := time.Now()
			assert.Equal(t, "1", c.Override(cl, "acks", "1").Value)
			assert.Less(t, time.Since(start), time.Second)
		})
	}
}

func TestIntervalIsOneSecondByDefaultAndHasBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kcfgtest.New(t)
		assert.EqualValues(t, 1000, c.Report(newClient(t, c.Opts(), newPlugin(t))).IntervalMillis)
	})
	for _, d := range []time.Duration{0, -time.Second, time.Millisecond, 25 * time.Hour} {
		assert.Contains(t, failureOf(func() { kcfgtest.New(new(exampleT), kcfgtest.Interval(d)) }), "must be from 1s to 24h")
	}
}

func TestFailSyncsFailsOnlySyncsUntilItIsTurnedOff(t *testing.T) {
	type cluster interface {
		Opts(more ...kgo.Opt) []kgo.Opt
		FailSyncs(fail bool)
		Override(cl *kgo.Client, key, value string) pushconfig.Override
	}
	for name, start := range map[string]func(testing.TB) cluster{
		"Cluster": func(t testing.TB) cluster { return kcfgtest.New(t) },
		"Broker":  func(t testing.TB) cluster { return kcfgtest.NewBroker(t) },
	} {
		runInBubble(t, name, func(t *testing.T) {
			fake := new(exampleT)
			t.Cleanup(fake.finish)
			c := start(fake)
			var failures atomic.Int64
			cl := client.From(newClient(t, c.Opts(), newPlugin(t, client.WithHooks(client.Hooks{
				Failed: func(context.Context, error) { failures.Add(1) },
			}))))
			for range 2 { // before the client's first connection, and after it
				c.FailSyncs(true)
				err := cl.Refresh(t.Context())
				require.ErrorIs(t, err, syscall.ECONNREFUSED)
				require.ErrorAs(t, err, new(*net.OpError))
				synctest.Wait()
				assert.Positive(t, failures.Load())
				require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
				assert.Contains(t, failureOf(func() { c.Override(cl.Client, "acks", "1") }), "FailSyncs(false)")

				c.FailSyncs(false)
				assert.Equal(t, "1", c.Override(cl.Client, "acks", "1").Value)
				require.NoError(t, cl.Status().Err)
				synctest.Wait()
				failures.Store(0)
				time.Sleep(10 * time.Second)
				assert.Zero(t, failures.Load())
			}
		})
	}
}

func TestDialFailsLikeARealDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := kcfgtest.New(t).Dial(t.Context(), "tcp", "127.0.0.1:1") // in memory
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		var op *net.OpError
		require.ErrorAs(t, err, &op)
		assert.Equal(t, "dial", op.Op)
	})
}
