//go:build synctests

package serve

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// slowBrokerCluster has a broker that leads only partition 1 of the reports topic, and answers each Fetch late.
type slowBrokerCluster struct {
	*testcluster.Cluster
	writer *kgo.Client
	reader *clusterReader
}

func newSlowBrokerCluster(t *testing.T, delay time.Duration) *slowBrokerCluster {
	t.Helper()
	c := testcluster.New(t)
	t.Cleanup(func() { time.Sleep(2 * delay) }) // kfake can hang if it is closed during SleepControl
	c.Setup(admin.Setup{})
	for _, topic := range []string{"_kcfg_clients", "_kcfg_dynamic_configs"} {
		for _, p := range c.PartitionInfos(topic) {
			require.NoError(t, c.MoveTopicPartition(topic, p.Partition, 0))
		}
	}
	const slowNode = 2
	require.NoError(t, c.MoveTopicPartition("_kcfg_clients", 1, slowNode))
	c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if c.CurrentNode() == slowNode {
			c.SleepControl(func() { time.Sleep(delay) })
		}
		return nil, nil, false
	})
	follower := c.Admin.Follow()
	t.Cleanup(follower.Close)
	return &slowBrokerCluster{
		Cluster: c,
		writer:  c.PlainClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())),
		reader:  &clusterReader{rules: builtInRules(t), teams: []*team{{follower: follower, admin: c.Admin}}, logProblem: func(string) {}},
	}
}

// report writes to partition 0.
func (c *slowBrokerCluster) report(instance string, interval time.Duration, r pushconfig.Report) {
	r.Version, r.Cluster, r.Instance, r.IntervalMillis = 1, "kfake", instance, interval.Milliseconds()
	value, err := json.Marshal(r)
	require.NoError(c.T, err)
	require.NoError(c.T, c.writer.ProduceSync(c.T.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte(instance), Value: value}).FirstErr())
}

// read returns whether each listed instance is silent.
func (c *slowBrokerCluster) read() map[string]bool {
	ctx, cancel := context.WithTimeout(c.T.Context(), readTimeout)
	defer cancel()
	c.reader.readTeam(ctx, c.reader.teams[0])
	isSilent := make(map[string]bool)
	for _, client := range c.reader.teams[0].clients {
		isSilent[client.Instance] = client.Silent
	}
	return isSilent
}

func TestOnlyADeadClientTurnsSilentAndExpiresBesideAnUnreadablePartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSlowBrokerCluster(t, readTimeout)
		r := newReport("a", "a", pushconfig.Producer, nil).Report
		c.report("dead", 20*time.Second, r)
		for _, want := range []map[string]bool{
			{"healthy": false, "dead": false},
			{"healthy": false, "dead": true},
			{"healthy": false},
		} {
			nextRead := time.After(time.Minute)
			c.report("healthy", 2*time.Second, r)
			assert.Equal(t, want, c.read())
			assert.NotEmpty(t, c.reader.latest.Load().Problems)
			<-nextRead
		}
	})
}

func TestAFailingProducerIsReplacedOnlyIfItWasOverdueBeforeTheRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSlowBrokerCluster(t, 4*time.Second)
		c.Alter(admin.Alteration{Entity: dynconfig.User("svc").Client("a"), Set: map[string]string{"acks": "all"}})
		c.report("failing", 5*time.Minute, failingProducer("a", "NOT_ENOUGH_REPLICAS", "ledger").Report)
		time.Sleep(133 * time.Second) // the report is overdue after 135 seconds
		c.report("healthy", 5*time.Minute, failingProducer("a", "", "").Report)
		assert.Equal(t, map[string]bool{"healthy": false, "failing": false}, c.read())
		assert.Equal(t, map[string]bool{"healthy": false, "failing": true}, c.read())
	})
}
