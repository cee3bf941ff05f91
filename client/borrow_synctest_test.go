//go:build synctests

package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAClientWithBorrowedHooksAndDialerIsIndependent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.OverrideFor("lender", "acks", "1")
		lender := c.Client([]kgo.Opt{kgo.ClientID("lender"), kgo.DisableIdempotentWrite()}, mayLowerAcks)
		require.NoError(t, lender.Refresh(t.Context()))
		borrowed := []kgo.Opt{
			kgo.ClientID("borrower"), kgo.DisableIdempotentWrite(),
			kgo.WithHooks(lender.OptValue(kgo.WithHooks)), kgo.Dialer(lender.OptValue(kgo.Dialer).(kgox.DialFunc)),
		}
		acks := recordLast(c, kmsg.Produce, acksOf)
		produce := func(cl *kgo.Client) int32 {
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			return acks.Load()
		}
		kcfgBorrower := c.Client(borrowed)
		require.NoError(t, kcfgBorrower.Refresh(t.Context()))
		assert.Len(t, c.Reports("borrower"), 1)
		for _, borrower := range []*kgo.Client{kcfgBorrower.Client, c.PlainClient(borrowed...)} {
			assert.EqualValues(t, -1, produce(borrower))
			borrower.Close()
		}
		require.NoError(t, lender.Refresh(t.Context()))
		assert.EqualValues(t, 1, produce(lender.Client))
	})
}

// This test uses real sockets, because kgo.DialTLSConfig excludes a custom dialer.
func TestABorrowedDialerKeepsTLS(t *testing.T) {
	serverTLS, clientTLS := tlsConfigs(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(serverTLS))
	require.NoError(t, err)
	defer c.Close()
	seeds := kgo.SeedBrokers(c.ListenAddrs()...)
	lender, err := client.New([]kgo.Opt{seeds, kgo.DialTLSConfig(clientTLS)})
	require.NoError(t, err)
	defer lender.Close()
	dialer := kgo.Dialer(lender.OptValue(kgo.Dialer).(kgox.DialFunc))
	p, err := client.NewPlugin([]kgo.Opt{seeds})
	require.NoError(t, err)
	for position, opts := range map[string][]kgo.Opt{
		"before": append([]kgo.Opt{dialer}, p.Opts()...),
		"after":  append(p.Opts(), dialer),
	} {
		cl, err := kgo.NewClient(opts...)
		require.NoError(t, err)
		err = cl.Ping(t.Context())
		cl.Close()
		require.NoError(t, err, position)
	}
}

func TestBorrowedCompressorAndRetryTimeoutFollowTheLender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.SeedTopics(1, "idle")).Setup(admin.Setup{})
		produce := batchProbe(c)
		c.OverrideFor("lender", codecKey, "zstd")
		c.OverrideFor("lender", sessionKey, "10000")
		lender := c.Client([]kgo.Opt{kgo.ClientID("lender"), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("idle")}, acceptAll(), client.WithKind(pushconfig.Producer))
		borrower := c.Client([]kgo.Opt{
			kgo.ConsumerGroup("other"),
			kgo.WithCompressor(lender.OptValue(kgo.WithCompressor).(kgo.Compressor)),
			kgo.RetryTimeoutFn(lender.OptValue(kgo.RetryTimeoutFn).(kgox.RetryTimeoutFunc)),
		}, acceptAll())
		time.Sleep(10 * time.Second)
		assert.Equal(t, kgo.CodecZstd, produce(borrower.Client).codec)
		assert.Equal(t, 10*time.Second, retryTimeoutFor(borrower.Client, kmsg.Heartbeat))
	})
}
