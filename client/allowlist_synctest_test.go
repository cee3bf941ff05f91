//go:build synctests

package client_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// syncOnce runs a client for one sync and returns its stored report and its status.
func syncOnce(c *testcluster.Cluster, kopts []kgo.Opt, opts ...client.Option) (*pushconfig.Report, client.Status) {
	c.T.Helper()
	cl, err := client.New(c.Opts(kopts...), opts...)
	require.NoError(c.T, err)
	defer cl.Close()
	require.NoError(c.T, cl.Refresh(c.T.Context()))
	all, err := c.Admin.Reports(c.T.Context())
	require.NoError(c.T, err)
	require.Len(c.T, all.Clients, 1)
	return &all.Clients[0].Report, cl.Status()
}

func TestAnAllowListLimitsBothTransports(t *testing.T) {
	for name, test := range map[string]struct{ list, accept, want []string }{
		"empty": {},
		"strict": {
			list: []string{"linger.ms", "bootstrap.servers", "app.release", "app.password"},
			want: []string{"linger.ms", "bootstrap.servers", "app.release"},
		},
		"accepts acks": {accept: []string{"acks"}, want: []string{"acks", "enable.idempotence"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opts := []client.Option{
					client.PushOnlyKeys(test.list...),
					client.AcceptOverrides(test.accept...),
					client.ExtraConfig("app.release", "1.4", sensitive.String),
					client.ExtraConfig("app.password", "secret", sensitive.String),
				}
				report, _ := syncOnce(testcluster.New(t).Setup(admin.Setup{}), nil, opts...)
				var keys []string
				for _, config := range report.Configs {
					keys = append(keys, config.Entry().Key)
				}
				assert.ElementsMatch(t, test.want, keys)
				assert.True(t, report.Partial)

				broker := newReferenceCluster(t)
				require.NoError(t, broker.newClient(nil, opts...).Refresh(t.Context()))
				if test.want == nil {
					assert.Empty(t, broker.Pushes())
					return
				}
				assert.ElementsMatch(t, test.want, slices.Collect(maps.Keys(broker.lastPush())))
			})
		})
	}
}

func TestAReporterSendsOnlyListedKeysAndLogsAddedKeysOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := newReferenceCluster(t)
		var log bytes.Buffer
		reporter := client.NewReporter(client.PushOnlyKeys("acks"), client.PushKeys("bootstrap.servers"),
			client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelWarn, nil)))
		cl, err := kgo.NewClient(broker.opts(kgo.WithHooks(reporter))...)
		require.NoError(t, err)
		assert.NoError(t, cl.Ping(t.Context()))
		time.Sleep(20 * time.Minute)
		cl.Close()
		assert.Equal(t, map[string]string{"acks": "all"}, broker.lastPush())
		assert.Equal(t, 1, strings.Count(log.String(), "not listed"))
	})
}

func TestAnAllowListRejectsAMisspelledKey(t *testing.T) {
	_, err := client.NewPlugin(nil, client.PushOnlyKeys("lingr.ms"))
	assert.ErrorContains(t, err, `PushOnlyKeys("lingr.ms")`)
}

func TestAnAllowListChangesNoDecisionAndLeaksNoValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var overrides []dynconfig.Override
		for key, value := range map[string]string{
			"acks": "1", "session.timeout.ms": "20000", "heartbeat.interval.ms": "1000",
			"fetch.min.bytes": "5", "fetch.max.wait.ms": "90000",
		} {
			c.Override(key, value)
			override := dynconfig.Override{Entity: dynconfig.User("ANONYMOUS"), Key: key}
			override.Standing = &value
			overrides = append(overrides, override)
		}
		kopts := []kgo.Opt{kgo.ConsumerGroup("billing")}
		producer := client.WithKind(pushconfig.Producer)
		for _, key := range dynconfig.AllKeys() {
			full, fullStatus := syncOnce(c, kopts, producer, client.AcceptOverrides(key))
			partial, status := syncOnce(c, kopts, producer, client.AcceptOverrides(key), client.PushOnlyKeys())
			assert.Equal(t, fullStatus.Overrides, status.Overrides, key)

			required := dynconfig.RequiredKeys(key)
			want := dynconfig.Decide(full, overrides, time.Now())
			require.Len(t, partial.Overrides, len(overrides))
			for i, state := range partial.Overrides {
				if !slices.Contains(required, state.Key) {
					assert.Empty(t, state.Own+state.InForce, state.Key)
					want.States[i].Own = ""
					want.States[i].InForce = ""
				}
			}
			assert.Equal(t, want, dynconfig.Decide(partial, overrides, time.Now()), key)
			assert.Equal(t, slices.Contains(required, dynconfig.HeartbeatInterval), partial.Limits.MaxHeartbeatMillis > 0, key)
			assert.Equal(t, key == dynconfig.FetchMaxWait, partial.Limits.MaxFetchWaitMillis > 0, key)
		}
	})
}

func TestAReportGivesTheReasonForEachWithheldName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "postgres://app:hunter2@db/orders"
		c := testcluster.New(t).Setup(admin.Setup{})
		report, _ := syncOnce(c, []kgo.Opt{kgo.ClientID(name), kgo.ConsumerGroup(name)}, client.Principal(name))
		reason := sensitive.CheckValue(name).String()
		assert.Equal(t, pushconfig.Withheld{ClientID: reason, Group: reason, User: reason}, report.Withheld)
		encoded, err := json.Marshal(report)
		require.NoError(t, err)
		assert.Contains(t, string(encoded), `"withheld":{"clientId":`)
		assert.NotContains(t, string(encoded), "hunter2")
	})
}

func TestReportKeepsNamesThatResembleAnAssignment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "key-service:pod-7"
		c := testcluster.New(t).Setup(admin.Setup{})
		sent, _ := syncOnce(c, []kgo.Opt{kgo.ClientID(name), kgo.ConsumerGroup(name)}, client.Principal(name), client.ApplicationName(name),
			client.ExtraConfig("otlp.headers", name, sensitive.String))
		encoded, err := json.Marshal(sent)
		require.NoError(t, err)
		report, err := pushconfig.ParseReport(encoded)
		require.NoError(t, err)
		groupID, _ := report.Config("group.id")
		for _, got := range []string{report.ClientID, report.Group, report.User, report.ApplicationName, groupID} {
			assert.Equal(t, name, got)
		}
		assert.NotContains(t, string(encoded), "otlp.headers")
	})
}

func TestAllowListIsInheritedFromAnotherHook(t *testing.T) {
	list := client.PushOnlyKeys("linger.ms", "bootstrap.servers")
	reporter := kgo.WithHooks(client.NewReporter(list))
	plugin, err := client.NewPlugin(nil, list)
	require.NoError(t, err)
	acceptNone := client.AcceptOverrides()
	listed := []string{"bootstrap.servers", "linger.ms"}
	for name, test := range map[string]struct {
		kopts []kgo.Opt
		opts  []client.Option
		want  []string
	}{
		"Reporter":     {[]kgo.Opt{reporter}, []client.Option{acceptNone}, listed},
		"Plugin":       {[]kgo.Opt{kgo.WithHooks(plugin)}, []client.Option{acceptNone}, listed},
		"Plugin.Opts":  {plugin.Opts(), []client.Option{acceptNone}, listed},
		"own list":     {[]kgo.Opt{reporter}, []client.Option{acceptNone, client.PushOnlyKeys("acks")}, []string{"acks"}},
		"accepts acks": {[]kgo.Opt{reporter}, []client.Option{client.AcceptOverrides("acks")}, append(listed, "acks", "enable.idempotence")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				report, _ := syncOnce(testcluster.New(t).Setup(admin.Setup{}), test.kopts, test.opts...)
				var keys []string
				for _, config := range report.Configs {
					keys = append(keys, config.Entry().Key)
				}
				assert.ElementsMatch(t, test.want, keys)
				assert.True(t, report.Partial)
			})
		})
	}
}
