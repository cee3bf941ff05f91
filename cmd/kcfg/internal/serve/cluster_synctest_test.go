//go:build synctests

package serve

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// newCluster starts a fake cluster with the kcfg topics. It returns a function that creates kgo clients for
// the cluster, and two admin clients.
func newCluster(t *testing.T) (open func(...kgo.Opt) *kgo.Client, adm *admin.Client, kafka *kadm.Client) {
	t.Helper()
	var network kfake.VirtualNetwork
	c, err := kfake.NewCluster(kfake.Ports(1, 2, 3), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "orders"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	open = func(opts ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(network.DialContext))...)
		require.NoError(t, err)
		t.Cleanup(cl.Close)
		return cl
	}
	setupClient := open()
	adm, err = admin.New(setupClient)
	require.NoError(t, err)
	_, err = adm.Setup(t.Context(), admin.Setup{Interval: 5 * time.Second})
	require.NoError(t, err)
	return open, adm, kadm.NewClient(setupClient)
}

// Each group has one member that reports and one that does not.
func TestClassicConsumerAndShareGroupsCountTheirReportingMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, kafka := newCluster(t)
		producer := open()
		for range 10 {
			require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr())
		}
		require.NoError(t, kafka.CommitAllOffsets(t.Context(), "classic", kadm.OffsetsFromRecords(kgo.Record{Topic: "orders"})))

		for name, opts := range map[string][]kgo.Opt{
			"classic":  {kgo.ConsumerGroup("classic"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()},
			"consumer": {kgo.ConsumerGroup("consumer"), kgo.ConsumeTopics("orders"), kgo.ServerSideBalancer()},
			"share":    {kgo.ShareGroup("share"), kgo.ConsumeTopics("orders")},
		} {
			for _, id := range []string{name + "-reports", name + "-silent"} {
				all := append([]kgo.Opt{kgo.ClientID(id)}, opts...)
				if id == name+"-reports" {
					all = append(all, kgo.WithHooks(client.NewReporter()))
				}
				cl := open(all...)
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				go func() {
					for ctx.Err() == nil {
						cl.PollFetches(ctx)
					}
				}()
			}
		}
		for _, protocol := range []string{"connect", "sr"} { // these groups must not be listed
			open(kgo.ConsumerGroup(protocol), kgo.GroupProtocol(protocol), kgo.ConsumeTopics("orders"))
		}
		time.Sleep(time.Minute)
		follower := adm.Follow()
		defer follower.Close()
		reader := &clusterReader{rules: builtInRules(t), cl: producer, teams: []*team{{follower: follower, admin: adm}}, logProblem: func(text string) { t.Error(text) }}
		reader.rebuildModel(t.Context())
		reader.readTeam(t.Context(), reader.teams[0])
		reader.readGroups(t.Context())
		m := reader.latest.Load()
		require.Len(t, m.Groups, 3)
		for _, g := range m.Groups {
			assert.Equal(t, g.Name, g.Type)
			assert.Equal(t, "Stable", g.State, g.Name)
			assert.Equal(t, []int{2, 1}, []int{g.Members, g.Reporting}, g.Name)
			assert.Equal(t, g.Name+"-silent", g.Unreported[0].ClientID)
			assert.NotEmpty(t, g.Unreported[0].Hosts)
		}
		assert.Equal(t, int64(9), m.Groups[0].Lag)
	})
}

func TestTheReaderNoticesASetupOnABrokerWithTheRPCs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		broker, err := fakebroker.New(fakebroker.Listen(network.Listen), fakebroker.DynamicConfigs())
		require.NoError(t, err)
		defer broker.Close()
		opts := []kgo.Opt{kgo.SeedBrokers(broker.Addrs()...), kgo.Dialer(network.DialContext)}
		cl, err := kgo.NewClient(opts...)
		require.NoError(t, err)
		defer cl.Close()
		adm, err := admin.New(cl)
		require.NoError(t, err)
		follower := adm.Follow()
		defer follower.Close()
		reader := &clusterReader{rules: builtInRules(t), teams: []*team{{follower: follower, admin: adm}}, logProblem: func(string) {}}
		reader.readTeam(t.Context(), reader.teams[0])
		require.True(t, reader.latest.Load().NeedsSetup())

		_, err = adm.Setup(t.Context(), admin.Setup{})
		require.NoError(t, err)
		app, err := client.New(opts)
		require.NoError(t, err)
		defer app.Close()
		require.NoError(t, app.Ping(t.Context()))
		for range 2 {
			time.Sleep(readInterval)
			reader.readTeam(t.Context(), reader.teams[0])
		}
		assert.Empty(t, reader.latest.Load().Problems)
		assert.Equal(t, 1, reader.latest.Load().ClientCount)
	})
}

func TestTheReaderFollowsRecreatedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, kafka := newCluster(t)
		require.NoError(t, open(kgo.WithHooks(client.NewReporter())).Ping(t.Context()))
		time.Sleep(time.Minute)
		follower := adm.Follow()
		defer follower.Close()
		problems := 0
		reader := &clusterReader{rules: builtInRules(t), teams: []*team{{follower: follower, admin: adm}}, logProblem: func(string) { problems++ }}
		reader.rebuildModel(t.Context())
		read := func() *model {
			reader.readTeam(t.Context(), reader.teams[0])
			return reader.latest.Load()
		}
		require.Equal(t, 1, read().ClientCount)

		_, err := kafka.DeleteTopics(t.Context(), "_kcfg_clients", "_kcfg_dynamic_configs")
		require.NoError(t, err)
		read()
		m := read()
		assert.Contains(t, m.Problems[0], "_kcfg_clients")
		assert.Equal(t, 1, m.ClientCount, "the last known state is kept")
		assert.Equal(t, 1, problems, "the problem is logged once")

		_, err = adm.Setup(t.Context(), admin.Setup{Interval: 5 * time.Minute})
		require.NoError(t, err)
		time.Sleep(6 * time.Minute) // a client that found no topics checks again after one interval
		m = read()
		assert.Empty(t, m.Problems)
		assert.Equal(t, []int{1, 0}, []int{m.ClientCount, m.Silent})
	})
}

func TestHarmfulSettingsOfBothTopicsAreShownUntilSetupRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, kafka := newCluster(t)
		var logged []string
		reader := &clusterReader{rules: builtInRules(t), cl: open(), teams: []*team{{admin: adm}}, logProblem: func(text string) { logged = append(logged, text) }}
		read := func() string {
			reader.readTopicConfigs(t.Context())
			reader.rebuildModel(t.Context())
			return get(t, newHandler(reader), "/groups").Body.String()
		}
		_, err := kafka.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("2")}}, "_kcfg_clients")
		require.NoError(t, err)
		deletes := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}
		_, err = kafka.AlterTopicConfigs(t.Context(), deletes, "_kcfg_dynamic_configs")
		require.NoError(t, err)
		for range 2 {
			assert.Regexp(t, "_kcfg_dynamic_configs has cleanup.policy=delete.*kcfg setup", read())
			assert.Regexp(t, "_kcfg_clients has min.insync.replicas=2.*kcfg alter --topic=_kcfg_clients", read())
		}
		_, err = adm.Setup(t.Context(), admin.Setup{})
		require.NoError(t, err)
		assert.NotRegexp(t, "kcfg setup|kcfg alter --topic=_kcfg_clients", read())
		assert.Len(t, logged, 2)
	})
}
