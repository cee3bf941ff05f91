//go:build synctests

package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAReportSaysHowLongAValueHasBeenPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = dynconfig.CompressionType
		p := newOverriddenProducer(t, key, "lz4")
		report := func() admin.ClientReport {
			require.NoError(t, p.Refresh(t.Context()))
			return p.cluster.Reports("orders")[0]
		}
		r := report()
		assert.InDelta(t, time.Since(r.Since).Milliseconds(), r.PendingMillis[key], 1000)

		p.cluster.Alter(admin.Alteration{Entity: dynconfig.User(r.User), Set: map[string]string{key: "zstd"}, Until: time.Now().Add(20 * minute)})
		assert.Equal(t, map[string]int64{key: 0}, report().PendingMillis)

		time.Sleep(19 * minute)
		p.takeReports()
		time.Sleep(3 * minute)
		require.Empty(t, p.takeReports(), "the trial ends between two reports")
		assert.InDelta(t, (2 * minute).Milliseconds(), report().PendingMillis[key], 1000)

		p.produceFor(time.Second)
		assert.Nil(t, report().PendingMillis)
	})
}

// At an interval of an hour, no regular sync falls into the 20 minutes after the first one.
func TestAQuietProducerThatConnectsLateSendsOneExtraReport(t *testing.T) {
	type values = map[string]string
	for name, tt := range map[string]struct {
		overrides     values
		connectsAfter time.Duration
		want          int
	}{
		"acks":                  {values{dynconfig.Acks: "all"}, 58 * minute, 1},
		"a codec":               {values{dynconfig.CompressionType: "lz4"}, 58 * minute, 1},
		"both":                  {values{dynconfig.Acks: "all", dynconfig.CompressionType: "lz4"}, 58 * minute, 1},
		"a refused value":       {values{dynconfig.Acks: "0"}, 58 * minute, 0},
		"no override":           {nil, 58 * minute, 0},
		"in the first interval": {values{dynconfig.Acks: "all"}, 55 * minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t).Setup(admin.Setup{Interval: time.Hour})
				for key, value := range tt.overrides {
					c.Override(key, value)
				}
				var reports atomic.Int64
				cl := c.Client(
					[]kgo.Opt{kgo.ClientID("orders"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.MetadataMaxAge(tt.connectsAfter)},
					client.AcceptOverrides(dynconfig.AllKeys()...),
					client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { reports.Add(1) }}),
				)
				time.Sleep(tt.connectsAfter + minute)
				require.EqualValues(t, 1, reports.Swap(0))
				polled := cl.Status().Polled

				time.Sleep(20 * minute)
				require.EqualValues(t, tt.want, reports.Load())
				assert.Equal(t, polled, cl.Status().Polled)
				if tt.want > 0 {
					for key := range tt.overrides {
						assert.InDelta(t, 255_000, c.Reports("orders")[0].PendingMillis[key], 15_000, key)
					}
				}
			})
		})
	}
}

func TestARecordCancelsTheExtraReportOfAQuietProducer(t *testing.T) {
	for sendsRecord, want := range map[bool]int{false: 1, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: time.Hour})
			c.Override(dynconfig.Acks, "all")
			const connectsAfter = 58 * minute
			var reports atomic.Int64
			cl := c.Client(
				[]kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.MetadataMaxAge(connectsAfter)},
				client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { reports.Add(1) }}),
			)
			time.Sleep(connectsAfter + minute)
			require.EqualValues(t, 1, reports.Load())
			if sendsRecord {
				require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			}
			time.Sleep(2 * minute) // an applied value has its own early report
			reports.Store(0)

			time.Sleep(20 * minute)
			assert.EqualValues(t, want, reports.Load(), "with a record: %v", sendsRecord)
		})
	}
}
