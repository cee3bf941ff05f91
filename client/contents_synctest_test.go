//go:build synctests

package client_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestAConsumerReportsWeakAcksBeforeItsFirstRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override("acks", "all")
		cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders"), rareFetches, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())})
		require.NoError(t, cl.Refresh(t.Context()))
		r := c.Reports("kgo")[0]
		acks, _ := r.Effective("acks")
		_, hasProducerKey := r.Config("enable.idempotence")
		assert.Equal(t, "1", acks)
		assert.False(t, hasProducerKey)
		assert.Equal(t, pushconfig.Consumer, r.Kind)
		assert.Equal(t, pushconfig.NotApplicable, r.Overrides[0].State)
		assert.NotContains(t, cl.Status().Effective, "acks")

		sent := recordLast(c, kmsg.Produce, acksOf)
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		assert.Equal(t, int32(-1), sent.Load())
		time.Sleep(2 * minute)
		r = c.Reports("kgo")[0]
		assert.Equal(t, pushconfig.Consumer|pushconfig.Producer, r.Kind)
		assert.Equal(t, pushconfig.Applied, r.Overrides[0].State)
	})
}

func TestAClientWithAPasswordInItsIDStillGetsItsOverrides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.OverrideFor("orders-300000", "session.timeout.ms", "60000")
		cl := c.Client([]kgo.Opt{kgo.ClientID("orders-300000"), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches},
			client.ExtraConfig("db.url", "postgres://ann:300000@db", sensitive.String), client.ExtraConfig("mq.password:300000", "", sensitive.String))
		go testcluster.Poll(cl.Client)
		time.Sleep(10 * minute)
		reports := c.Reports("")
		require.Len(t, reports, 1)
		r := reports[0]
		assert.Equal(t, pushconfig.Applied, r.Overrides[0].State)
		assert.Empty(t, r.Member, "brokers build it from the client ID")
		age, _ := r.Config("metadata.max.age.ms")
		assert.Equal(t, "300000", age)
		withheld, err := json.Marshal(cl.Status().HeldBack)
		require.NoError(t, err)
		assert.Contains(t, string(withheld), `"client.id"`)
		assert.NotContains(t, string(withheld), "300000")
	})
}

func TestAReportThatReadersWouldSkipIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		start := func(id string, keys int) *client.Client {
			var opts []client.Option
			for i := range keys {
				opts = append(opts, client.ExtraConfig(fmt.Sprint("n", i), "1", sensitive.Int))
			}
			return c.Client([]kgo.Opt{kgo.ClientID(id)}, opts...)
		}
		require.NoError(t, start("plain", 0).Refresh(t.Context()))
		room := pushconfig.MaxItems - c.Reports("plain")[0].Items()

		require.NoError(t, start("full", room).Refresh(t.Context()))
		assert.Len(t, c.Reports("full"), 1)

		cl := start("over", room+1)
		const want = "the report lists 1001 items, and the limit is 1000"
		assert.ErrorContains(t, cl.Refresh(t.Context()), want)
		assert.ErrorContains(t, cl.Status().Err, want)
	})
}
