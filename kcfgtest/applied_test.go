package kcfgtest_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// This test takes real time, because it is about a race that users meet in real time. The clients overlap their waits.
func TestAnOverrideIsAppliedWhenProduceSyncReturns(t *testing.T) { checkAppliedAfterProduceSync(t) }

func checkAppliedAfterProduceSync(t *testing.T) {
	t.Helper()
	c := kcfgtest.New(t)
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range 20 {
		cl, err := client.New(c.Opts(kgo.ClientID(fmt.Sprint("app-", i)), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0)))
		require.NoError(t, err)
		clients.Go(func() {
			defer cl.Close()
			assert.Equal(t, pushconfig.Pending, c.Override(cl.Client, "acks", "all").State)
			assert.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			o, _ := cl.Status().Override("acks")
			assert.Equal(t, pushconfig.Applied, o.State)
		})
	}
}
