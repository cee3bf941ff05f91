package kcfgtest_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// This test takes real time, because most applications' tests do.
func TestClustersAndBrokersAreSafeForConcurrentUse(t *testing.T) { useConcurrently(t) }

// useConcurrently calls the methods of a Cluster and of a Broker from several goroutines, whatever -parallel says.
func useConcurrently(t *testing.T) {
	t.Helper()
	const goroutines = 12
	cluster, broker := kcfgtest.New(t), kcfgtest.NewBroker(t)
	var running sync.WaitGroup
	for i := range goroutines {
		id := fmt.Sprint("orders-", i)
		opts := []kgo.Opt{kgo.ClientID(id), kgo.DisableIdempotentWrite(), kgo.SASL(plain.Auth{User: id, Pass: "p"}.AsMechanism())}
		onCluster, err := client.New(cluster.Opts(opts...), client.TopicsPrefix(fmt.Sprint("team-", i%3, ".")))
		require.NoError(t, err)
		t.Cleanup(onCluster.Close)
		onBroker, err := client.New(broker.Opts(opts...))
		require.NoError(t, err)
		t.Cleanup(onBroker.Close)

		setAcks := func(cl *client.Client, override func(*kgo.Client, string, string) pushconfig.Override) {
			for _, value := range []string{"1", "", "all"} {
				assert.Equal(t, value, override(cl.Client, "acks", value).Value, id)
			}
		}
		running.Go(func() {
			cluster.AddUser(id, "p")
			setAcks(onCluster, cluster.Override)
			assert.Equal(t, id, cluster.Report(onCluster.Client).User)
		})
		running.Go(func() {
			broker.AddUser(id, "p")
			setAcks(onBroker, broker.Override)
			assert.NoError(t, broker.Reconfigure(nil))
			assert.NotEmpty(t, broker.Pushes())
		})
	}
	running.Wait()
}
