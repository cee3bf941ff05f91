//go:build synctests

package serve

import (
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
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestPagesTellUnreadTopicsFromMissingAndEmptyOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		fake := kfake.MustCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen))
		defer fake.Close()
		cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.Dialer(network.DialContext))
		require.NoError(t, err)
		defer cl.Close()
		adm, err := admin.New(cl)
		require.NoError(t, err)
		follower := adm.Follow()
		defer follower.Close()
		reader := &clusterReader{rules: builtInRules(t), teams: []*team{{follower: follower, admin: adm}}, logProblem: func(string) {}}
		read := func(path string) string {
			reader.readTeam(t.Context(), reader.teams[0])
			return get(t, newHandler(reader), path).Body.String()
		}
		failReads := func(topic string) kfake.Fault {
			return kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets, kmsg.Fetch}, Topic: topic, Err: kerr.NotLeaderForPartition, Count: -1}
		}
		assert.Contains(t, read("/"), ">kcfg setup</code>")

		_, err = adm.Setup(t.Context(), admin.Setup{ReportsOnly: true})
		require.NoError(t, err)
		fake.Fault(failReads("_kcfg_clients"))
		assert.Contains(t, read("/"), "A broker is down")
		assert.NotContains(t, read("/"), "kcfg setup")

		_, err = adm.Setup(t.Context(), admin.Setup{DropLostOverrides: true})
		require.NoError(t, err)
		fault := fake.Fault(failReads("_kcfg_dynamic_configs"))
		assert.NotContains(t, read("/"), "kcfg setup")
		assert.Contains(t, read("/overrides"), "The overrides are unknown")
		assert.Contains(t, read("/history"), "The history is unknown")

		fault.Remove()
		assert.Contains(t, read("/overrides"), "No overrides are set")
		assert.Contains(t, read("/owners"), "No known application")
	})
}

func TestAReportedOverrideIsNotCalledRemovedWhileTheOverridesAreUnread(t *testing.T) {
	report := admin.ClientReport{At: time.Now(), Report: pushconfig.Report{
		Instance: "1", User: "alice", Kind: pushconfig.Producer,
		Overrides: []pushconfig.Override{{Key: "acks", Entity: "user", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}},
	}}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
	reader.teams[0].update(admin.Reports{Clients: []admin.ClientReport{report}}, admin.Overrides{}, assert.AnError, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	body := get(t, newHandler(reader), "/overrides").Body.String()
	assert.Contains(t, body, "acks=all")
	assert.NotRegexp(t, "Removed or expired|Lost with|kcfg alter", body)
}
