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
)

// aCluster returns what opens clients of a cluster that is set up, and two that are open.
func aCluster(t *testing.T) (open func(...kgo.Opt) *kgo.Client, adm *admin.Client, kafka *kadm.Client) {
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
	own := open()
	adm, err = admin.New(own)
	require.NoError(t, err)
	_, err = adm.Setup(t.Context(), admin.Setup{Interval: 5 * time.Second})
	require.NoError(t, err)
	return open, adm, kadm.NewClient(own)
}

// TestGroupsOfEveryTypeAreCovered has a group of each type with one member that reports and one
// that does not.
func TestGroupsOfEveryTypeAreCovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, kafka := aCluster(t)
		own := open()
		for range 10 {
			require.NoError(t, own.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr())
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
		time.Sleep(time.Minute)
		follower := adm.Follow()
		defer follower.Close()
		f := &feed{rules: builtIn(t), cl: own, teams: []*team{{follower: follower, admin: adm}}, problem: func(text string) { t.Error(text) }}
		f.build(t.Context())
		f.readTopics(t.Context(), f.teams[0])
		f.readGroups(t.Context())
		now := f.fleet.Load()
		require.Len(t, now.Groups, 3)
		for _, g := range now.Groups {
			assert.Equal(t, g.Name, g.Type)
			assert.Equal(t, "Stable", g.State, g.Name)
			assert.Equal(t, []int{2, 1}, []int{g.Members, g.Reporting}, g.Name)
			assert.Equal(t, g.Name+"-silent", g.Missing[0].ClientID)
			assert.NotEmpty(t, g.Missing[0].Hosts)
		}
		assert.Equal(t, int64(9), now.Groups[0].Lag)
	})
}

func TestTopicsThatAreMadeAgainAreFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, kafka := aCluster(t)
		require.NoError(t, open(kgo.WithHooks(client.NewReporter())).Ping(t.Context()))
		time.Sleep(time.Minute)
		follower := adm.Follow()
		defer follower.Close()
		problems := 0
		f := &feed{rules: builtIn(t), teams: []*team{{follower: follower, admin: adm}}, problem: func(string) { problems++ }}
		f.build(t.Context())
		look := func() *model {
			f.readTopics(t.Context(), f.teams[0])
			return f.fleet.Load()
		}
		require.Equal(t, 1, look().Reports)

		_, err := kafka.DeleteTopics(t.Context(), "_kcfg_clients", "_kcfg_dynamic_configs")
		require.NoError(t, err)
		look()
		now := look()
		assert.Contains(t, now.Problems[0], "_kcfg_clients")
		assert.Equal(t, 1, now.Reports, "the last state stays")
		assert.Equal(t, 1, problems, "one line in the log")

		_, err = adm.Setup(t.Context(), admin.Setup{Interval: 5 * time.Minute})
		require.NoError(t, err)
		time.Sleep(2 * time.Hour) // a client without topics looks once an hour
		now = look()
		assert.Empty(t, now.Problems)
		assert.Equal(t, []int{1, 0}, []int{now.Reports, now.Silent})
	})
}
