//go:build synctests

package fakebroker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	_ "github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/internal/wire"
)

func TestGroupRunsForAnHourInVirtualTime(t *testing.T) {
	began := time.Now()
	synctest.Test(t, func(t *testing.T) {
		b := startBroker(t, Topics(1, "orders"), Policy(nil), SASL(User{"PLAIN", "alice", "pw"}),
			KfakeOpts(kfake.BrokerConfigs(map[string]string{"connections.max.reauth.ms": "600000"})))
		cl := b.newClient(t, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.SASL(plain.Auth{User: "alice", Pass: "pw"}.AsMechanism()))
		for end := time.Now().Add(time.Hour); time.Now().Before(end); time.Sleep(time.Minute) {
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			require.Equal(t, 1, cl.PollFetches(t.Context()).NumRecords())
			_, err := cl.Request(t.Context(), pushRequest(t, stringEntry("acks", "all")))
			require.NoError(t, err)
		}
		require.Len(t, b.Pushes(), 60)
		assert.Equal(t, "alice", b.Pushes()[59].Context.Principal)
		assert.Greater(t, b.Count(AnyNode, kmsg.SASLHandshake.Int16()), b.Count(AnyNode, kmsg.ApiVersions.Int16()), "clients authenticated again on open connections")
	})
	t.Logf("it took %v", time.Since(began))
}

func TestDelayFaultDelaysTheResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBroker(t, Policy(nil))
		b.net.Latency = time.Second
		b.Script(Fault{Delay: 10 * time.Second})
		conn := b.dial(t, 0)
		began := time.Now()
		roundTrip[*wire.PushConfigResponse](conn, pushRequest(t))
		assert.Equal(t, 12*time.Second, time.Since(began))
	})
}
