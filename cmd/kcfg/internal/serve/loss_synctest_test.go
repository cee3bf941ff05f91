//go:build synctests

package serve

import (
	"io"
	"strings"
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
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const overridesTopic = "_kcfg_dynamic_configs"

// newReadFunc returns a function that reads the cluster and returns the Overrides page and the metrics.
func newReadFunc(t *testing.T, adm *admin.Client) func() string {
	t.Helper()
	follower := adm.Follow()
	t.Cleanup(follower.Close)
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{follower: follower, admin: adm}}, logProblem: func(string) {}}
	reader.rebuildModel(t.Context())
	h := newHandler(reader)
	return func() string {
		for range 2 { // the first read may only find that the metadata is stale
			reader.readTeam(t.Context(), reader.teams[0])
		}
		return get(t, h, "/overrides").Body.String() + get(t, h, "/metrics").Body.String()
	}
}

func loseTopic(t *testing.T, how string, adm *admin.Client, kafka *kadm.Client) {
	t.Helper()
	if how == "emptied" {
		ends, err := kafka.ListEndOffsets(t.Context(), overridesTopic)
		require.NoError(t, err)
		_, err = kafka.DeleteRecords(t.Context(), ends.Offsets())
		require.NoError(t, err)
		return
	}
	_, err := kafka.DeleteTopic(t.Context(), overridesTopic)
	require.NoError(t, err)
	switch how {
	case "recreated":
		_, err = kafka.CreateTopic(t.Context(), 1, 1, nil, overridesTopic)
	case "set up again":
		_, err = adm.Setup(t.Context(), admin.Setup{DropLostOverrides: true})
	}
	require.NoError(t, err)
}

func TestALostOverridesTopicIsReportedUntilOverridesAreWritten(t *testing.T) {
	for _, how := range []string{"deleted", "emptied", "recreated", "set up again"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				open, adm, kafka := newCluster(t)
				set := admin.Alteration{Entity: dynconfig.User("alice"), Set: map[string]string{"acks": "all"}}
				_, err := adm.AlterOverrides(t.Context(), admin.Change{}, set)
				require.NoError(t, err)
				cl, err := client.New(open(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())).Opts(), client.Principal("alice"))
				require.NoError(t, err)
				defer cl.Close()
				for range 2 {
					require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
					time.Sleep(10 * time.Second)
				}
				read := newReadFunc(t, adm)
				require.Contains(t, read(), `kcfg_overrides_topic_lost{topics_prefix=""} 0`)

				loseTopic(t, how, adm, kafka)
				if how != "set up again" {
					time.Sleep(30 * time.Second)
				}
				for _, got := range []string{read(), newReadFunc(t, adm)()} {
					assert.Contains(t, got, `kcfg_overrides_topic_lost{topics_prefix=""} 1`)
					assert.Contains(t, got, "kcfg restore FILE")
					assert.Contains(t, got, "acks=all")
					assert.NotRegexp(t, "Removed|[Rr]un [^ ]*kcfg setup", got)
				}
				time.Sleep(30 * time.Second)
				assert.Contains(t, read(), "kcfg restore FILE")

				_, err = adm.Setup(t.Context(), admin.Setup{DropLostOverrides: true})
				require.NoError(t, err)
				_, err = adm.AlterOverrides(t.Context(), admin.Change{}, set)
				require.NoError(t, err)
				assert.Contains(t, read(), `kcfg_overrides_topic_lost{topics_prefix=""} 0`)
			})
		})
	}
}

func TestAReportsOnlyClusterHasLostNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, _, _ := newCluster(t)
		adm, err := admin.New(open(), admin.TopicsPrefix("shop."))
		require.NoError(t, err)
		_, err = adm.Setup(t.Context(), admin.Setup{ReportsOnly: true})
		require.NoError(t, err)
		assert.Regexp(t, `kcfg_overrides_topic_lost\{.*\} 0`, newReadFunc(t, adm)())
	})
}

func TestAMetricShowsASuspension(t *testing.T) {
	reader := newSmallReader(t)
	for suspended, want := range map[bool]string{true: "1", false: "0"} {
		reader.teams[0].overrides.Header.Suspended = suspended
		reader.rebuildModel(t.Context())
		assert.Regexp(t, `kcfg_overrides_suspended\{.*\} `+want, get(t, newHandler(reader), "/metrics").Body.String())
	}
}

func TestASnapshotWaitsForClientsToReturnAfterAnOutage(t *testing.T) {
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}, logProblem: func(string) {}}
	reader.rebuildModel(t.Context())
	all := []admin.ClientReport{newReport("1", "a", pushconfig.Producer, nil), newReport("2", "b", pushconfig.Producer, nil)}
	now := time.Now()
	complete := func(clients int, err error) bool {
		reader.teams[0].update(admin.Reports{Clients: all[:clients]}, admin.Overrides{}, err, reader.rules, now)
		reader.rebuildModel(t.Context())
		return reader.latest.Load().complete
	}
	assert.False(t, complete(0, nil))
	assert.True(t, complete(2, nil))
	assert.False(t, complete(1, io.EOF))
	assert.False(t, complete(1, nil))
	assert.True(t, complete(2, nil))
	now = now.Add(2 * time.Hour)
	assert.True(t, complete(1, nil))
}

func TestASuspensionIsShownWithoutTheReportsTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, adm, kafka := newCluster(t)
		read := newReadFunc(t, adm)
		read()
		_, err := kafka.DeleteTopic(t.Context(), "_kcfg_clients")
		require.NoError(t, err)
		require.NoError(t, adm.Suspend(t.Context(), admin.Change{}, true))
		for _, got := range []string{read(), newReadFunc(t, adm)()} {
			assert.Contains(t, got, `kcfg_overrides_suspended{topics_prefix=""} 1`)
			assert.Contains(t, got, "Overrides are suspended:")
		}
		require.NoError(t, adm.Suspend(t.Context(), admin.Change{}, false))
		assert.Contains(t, read(), `kcfg_overrides_suspended{topics_prefix=""} 0`)
	})
}

func TestOverridesAreShownBeforeAnyReportCouldBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, adm, kafka := newCluster(t)
		_, err := adm.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{Entity: dynconfig.User("alice"), Set: map[string]string{dynconfig.Acks: "all"}})
		require.NoError(t, err)
		_, err = kafka.DeleteTopic(t.Context(), "_kcfg_clients")
		require.NoError(t, err)
		read := newReadFunc(t, adm)
		got := read()
		assert.Contains(t, got, "alice")
		assert.Contains(t, got, "acks=all")
		assert.NotContains(t, got, "--delete acks", "a client may need it")
	})
}

func TestALossIsShownWhileAnOverrideIsMissingForADayAtMost(t *testing.T) {
	const isLost = `kcfg_overrides_topic_lost{topics_prefix=""} 1`
	for _, end := range []string{"set again", "a day passes"} {
		for _, readsInBetween := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				_, adm, kafka := newCluster(t)
				alter := func(a admin.Alteration) {
					_, err := adm.AlterOverrides(t.Context(), admin.Change{}, a)
					require.NoError(t, err)
				}
				acks := func(user string) admin.Alteration {
					return admin.Alteration{Entity: dynconfig.User(user), Set: map[string]string{"acks": "all"}}
				}
				for _, user := range []string{"alice", "bob", "removed"} {
					alter(acks(user))
				}
				read := newReadFunc(t, adm)
				read()
				alter(admin.Alteration{Entity: dynconfig.User("removed"), Delete: []string{"acks"}})
				require.NotContains(t, read(), isLost)

				loseTopic(t, "set up again", adm, kafka)
				if readsInBetween {
					require.Contains(t, read(), isLost)
				}
				alter(acks("carol"))
				assert.Contains(t, read(), "still lacks 2 overrides")
				alter(acks("alice"))
				got := read()
				assert.Contains(t, got, isLost)
				assert.Regexp(t, "still lacks 1 override.\n<ul><li><code>acks=all</code> for user bob</li></ul>", got)
				assert.Contains(t, got, "<small>user carol</small>", "a new override is listed")
				assert.Contains(t, got, "kcfg apply FILE")
				assert.NotRegexp(t, "Lost with|kcfg restore", got)

				if end == "set again" {
					alter(acks("bob"))
				} else {
					time.Sleep(24*time.Hour - time.Minute)
					assert.Contains(t, read(), isLost)
					time.Sleep(time.Minute)
				}
				assert.NotContains(t, read(), isLost)
			})
		}
	}
}

func TestALostTrialIsMissingOnlyUntilItsEndOrARestore(t *testing.T) {
	now := time.Now()
	permanent := newOverride(dynconfig.User("alice"), "acks", "all")
	trial := dynconfig.Override{Entity: dynconfig.User("bob"), Key: "acks", Setting: dynconfig.Setting{Trial: &dynconfig.Trial{Until: now.Add(time.Hour)}}}
	both := []dynconfig.Override{permanent, trial}
	assert.Equal(t, both, missingOverrides(both, []dynconfig.Event{{At: now}}, now))
	assert.Equal(t, both[:1], missingOverrides(both, []dynconfig.Event{{At: now}}, now.Add(2*time.Hour)))
	assert.Equal(t, both[:1], missingOverrides(both, []dynconfig.Event{{At: now, Restored: true}}, now))
}

// The embedded broker keeps its topics in memory, and answers over the RPCs without them.
func TestABrokerThatHasLostBothTopicsGetsOneBanner(t *testing.T) {
	for name, opts := range map[string][]fakebroker.Option{"with the RPCs": {fakebroker.DynamicConfigs()}, "like Kafka": nil} {
		synctest.Test(t, func(t *testing.T) {
			var network kfake.VirtualNetwork
			start := func() *fakebroker.Cluster {
				broker, err := fakebroker.New(append(opts, fakebroker.Listen(network.Listen), fakebroker.Ports(9092))...)
				require.NoError(t, err)
				t.Cleanup(broker.Close)
				return broker
			}
			broker := start()
			cl, err := kgo.NewClient(kgo.SeedBrokers(broker.Addrs()...), kgo.Dialer(network.DialContext))
			require.NoError(t, err)
			defer cl.Close()
			adm, err := admin.New(cl)
			require.NoError(t, err)
			setUp := func() {
				_, err := adm.Setup(t.Context(), admin.Setup{DropLostOverrides: true})
				require.NoError(t, err)
				trial := admin.Alteration{Entity: dynconfig.User("alice"), Set: map[string]string{"acks": "all"}, Percent: 50}
				_, err = adm.AlterOverrides(t.Context(), admin.Change{}, trial)
				require.NoError(t, err)
			}
			follower := adm.Follow()
			defer follower.Close()
			reader := &clusterReader{rules: builtInRules(t), teams: []*team{{follower: follower, admin: adm}}, logProblem: func(string) {}}
			read := func() string {
				for range 2 { // the first read may only find that its connection is closed
					reader.readTeam(t.Context(), reader.teams[0])
				}
				return get(t, newHandler(reader), "/overrides").Body.String()
			}
			require.Contains(t, read(), "kcfg setup", name)
			require.NotContains(t, read(), "Overrides are lost", name)
			setUp()
			require.Contains(t, read(), "Trial running", name)

			broker.Close()
			reader.groupsProblem = reader.groupsProblem.afterRead(io.EOF, "the groups", time.Now()) // until their next read
			start()
			got := read()
			assert.Equal(t, 1, strings.Count(got, `class="note`), name)
			assert.Regexp(t, "(?s)_kcfg_clients is missing.*was deleted.*On Kafka, running clients keep.*kcfg restore FILE.*Showing data from", got, name)
			assert.NotContains(t, got, "kcfg setup", name)

			setUp()
			assert.NotRegexp(t, "Overrides are lost|is missing", read(), name)
		})
	}
}
