//go:build synctests

package serve

import (
	"encoding/json"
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
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// newFailingReader returns a reader whose only client fails with acks=all on the topic orders, and never reports again.
func newFailingReader(t *testing.T) (*clusterReader, *admin.Client) {
	t.Helper()
	open, adm, _ := newCluster(t)
	_, err := adm.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{Entity: dynconfig.User("alice"), Set: map[string]string{"acks": "all"}})
	require.NoError(t, err)
	configs, _ := sensitive.Filter(sensitive.Entry{Key: "acks", Value: "1", Type: sensitive.String}, sensitive.Entry{Key: "enable.idempotence", Value: "false"})
	value, err := json.Marshal(pushconfig.Report{
		Version: 1, Cluster: "kfake", Instance: "one", User: "alice", Kind: pushconfig.Producer, Since: time.Now(), IntervalMillis: 300_000,
		Accepts: []string{"acks"}, Configs: configs,
		Overrides:      []pushconfig.Override{{Key: "acks", Entity: "user", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1", Problem: "NOT_ENOUGH_REPLICAS"}},
		RejectedTopics: map[string][]string{"acks": {"orders"}},
	})
	require.NoError(t, err)
	require.NoError(t, open().ProduceSync(t.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte("one"), Value: value}).FirstErr())
	follower := adm.Follow()
	t.Cleanup(follower.Close)
	reader := &clusterReader{rules: builtInRules(t), cl: open(), teams: []*team{{follower: follower, admin: adm}}, logProblem: func(text string) { t.Error(text) }}
	reader.rebuildModel(t.Context())
	return reader, adm
}

func TestTheReaderAsksAboutADeniedTopicEveryTwoMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, _ := newFailingReader(t)
		reader.readTeam(t.Context(), reader.teams[0])
		var network kfake.VirtualNetwork
		denying, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "orders"))
		require.NoError(t, err)
		defer denying.Close()
		denials := denying.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		reader.cl, err = kgo.NewClient(kgo.SeedBrokers(denying.ListenAddrs()...), kgo.Dialer(network.DialContext))
		require.NoError(t, err)
		defer reader.cl.Close()
		for range 3 * time.Minute / readInterval {
			reader.readShortages(t.Context())
			time.Sleep(readInterval)
		}
		assert.Equal(t, 2, denials.Hits())
		assert.Contains(t, get(t, newHandler(reader), "/").Body.String(), "lacks the DescribeConfigs ACL")
	})
}

func TestARollbackBecomesOverdueWithoutANewReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, adm := newFailingReader(t)
		page := func(path string) string {
			reader.readTeam(t.Context(), reader.teams[0])
			return get(t, newHandler(reader), path).Body.String()
		}
		assert.NotContains(t, page("/api/overrides"), "rolledBackClients")
		require.NoError(t, adm.Suspend(t.Context(), admin.Change{}, true))
		assert.Contains(t, page("/api/overrides"), `"rolledBackClients":1`)
		assert.Contains(t, page("/"), "on its way")
		time.Sleep(5*time.Minute + time.Second)
		assert.Contains(t, page("/"), "was due by")
		assert.NotContains(t, page("/"), "on its way")
	})
}
