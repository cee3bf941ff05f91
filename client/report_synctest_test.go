//go:build synctests

package client_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAClientThatAddsTopicsOrPartitionsIsReportedAsAConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		topics := c.Client(nil)
		topics.AddConsumeTopics("orders")
		c.Client(nil).AddConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset()}})
		for range 2 {
			time.Sleep(2 * minute)
			reports := c.Reports("kgo")
			require.Len(t, reports, 2)
			require.Equal(t, pushconfig.Consumer, reports[0].Kind)
			require.Equal(t, pushconfig.Consumer, reports[1].Kind)
			topics.PurgeTopicsFromConsuming("orders")
		}
	})
}

func TestClientsStayListedWhileOneBrokerIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		require.NoError(t, c.MoveTopicPartition(overridesTopic, 0, 0))
		// The unreachable broker 0 leads partitions 0 to 9 of the reports topic, and broker 1 leads the other two.
		for partition := range int32(12) {
			require.NoError(t, c.MoveTopicPartition(reportsTopic, partition, partition/10))
		}
		unreachable := c.ListenAddrs()[0]
		dialer := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if host == unreachable {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return c.Dial(ctx, network, host)
		})
		const clients = 20
		for range clients {
			require.Error(t, c.Client([]kgo.Opt{dialer}).Refresh(t.Context()))
		}
		for range 10 {
			time.Sleep(minute)
			require.Len(t, c.Reports("kgo"), clients)
		}
	})
}
