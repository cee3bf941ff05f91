//go:build synctests

package client_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestKeysThatTheApplicationAddsArePushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		cl := c.newClient([]kgo.Opt{kgo.ShareGroup("g"), kgo.ConsumeTopics("orders")}, client.PushKeys("bootstrap.servers"),
			client.ExtraConfig("max.poll.interval.ms", "300000", sensitive.Int), client.ExtraConfig("orders.release", "1.4", sensitive.String))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Second)
		got := c.lastPush()
		assert.Len(t, got, 6+3, "a share consumer has six default keys")
		assert.Contains(t, got, "bootstrap.servers")
		assert.Equal(t, "300000", got["max.poll.interval.ms"])
		assert.Equal(t, "1.4", got["orders.release"])
	})
}

func TestWithKindAdminPushesAdminKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		cl := c.newClient(nil, client.WithKind(pushconfig.Admin))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, "20", c.lastPush()["retries"])
		assert.NotContains(t, c.lastPush(), "acks")
	})
}

type customBalancer struct{ kgo.GroupBalancer }

func TestWithheldKeyIsLoggedOnceWithoutItsValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		var log bytes.Buffer
		cl := c.newClient([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.Balancers(customBalancer{kgo.RangeBalancer()})},
			client.ExtraConfig("db.password", "hunter2", sensitive.String), client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelWarn, nil)))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(15 * minute)
		cl.Close()
		assert.Equal(t, 1, strings.Count(log.String(), "db.password"), log.String())
		assert.NotContains(t, log.String(), "hunter2")
		assert.NotContains(t, c.lastPush(), "db.password")
		assert.Equal(t, 1, strings.Count(log.String(), "partition.assignment.strategy"), log.String())
		assert.NotContains(t, c.lastPush(), "partition.assignment.strategy")
	})
}

func TestClientWithPushDisabledAppliesOverrides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		c.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: "acks", Value: "1"})
		cl := c.newClient([]kgo.Opt{kgo.DisableIdempotentWrite()}, mayLowerAcks, client.DisableConfigsPush())
		for range 10 {
			require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
			time.Sleep(5 * minute)
		}
		assert.Zero(t, c.Count(fakebroker.AnyNode, client.DefaultProtocol().PushConfigKey))
		o, _ := cl.Status().Override("acks")
		assert.Equal(t, "1", o.InForce)
	})
}

func TestCustomProtocolWorksOnlyIfTheBrokerUsesItToo(t *testing.T) {
	customProtocol := client.DefaultProtocol()
	customProtocol.DescribeClientConfigsKey = 1000
	customProtocol.AlterClientConfigsKey = 1001
	customProtocol.PushConfigKey = 1002
	customProtocol.Feature = "client.configs"
	for _, p := range []client.Protocol{customProtocol, client.DefaultProtocol()} {
		synctest.Test(t, func(t *testing.T) {
			c := newReferenceCluster(t, fakebroker.Protocol(customProtocol))
			cl := c.newClient(nil, client.WithProtocol(p))
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(time.Second)
			assert.Equal(t, p == customProtocol, len(c.Pushes()) == 1)
		})
	}
}

func TestAPushIsTriedAgainAtAnotherBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().PushConfigKey}, Nodes: []int32{0, 1}, Count: -1, Close: fakebroker.CloseOnReceipt})
		for range 5 {
			require.NoError(t, c.newClient(nil).Ping(t.Context()))
		}
		time.Sleep(time.Hour)
		assert.Len(t, c.Pushes(), 5)
	})
}

func TestAPushIsRetriedAsLongAsTheClientRetriesItsOwnRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		key := client.DefaultProtocol().PushConfigKey
		c.Script(fakebroker.Fault{Keys: []int16{key}, Code: kerr.RequestTimedOut.Code, Count: -1})
		cl := c.newClient([]kgo.Opt{kgo.RetryTimeout(10 * time.Second), kgo.MetadataMaxAge(10 * minute)})
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(11 * time.Second)
		tries := c.Count(fakebroker.AnyNode, key)
		assert.Greater(t, tries, 3)
		time.Sleep(4 * minute)
		assert.Equal(t, tries, c.Count(fakebroker.AnyNode, key), "the next attempt is an interval later")
		c.ClearScript()
		time.Sleep(7 * minute)
		assert.Len(t, c.Pushes(), 1)
	})
}

func TestPermanentlyRejectedPushIsRetriedHourly(t *testing.T) {
	const unknownCode = 12345
	for _, code := range []int16{cfgerrors.CodeConfigTooLarge, cfgerrors.CodeResourceIdentifierTooLarge, kerr.InvalidConfig.Code, unknownCode} {
		synctest.Test(t, func(t *testing.T) {
			c := newReferenceCluster(t)
			key := client.DefaultProtocol().PushConfigKey
			c.Script(fakebroker.Fault{Keys: []int16{key}, Code: code, Count: -1})
			cl := c.newClient(nil)
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(time.Second)
			for pushes := 1; pushes <= 4; pushes++ {
				require.Equal(t, pushes, c.Count(fakebroker.AnyNode, key), "%d", code)
				var pause time.Duration
				for ; c.Count(fakebroker.AnyNode, key) == pushes && pause < 2*time.Hour; pause += minute {
					time.Sleep(minute)
				}
				assert.InDelta(t, 82.5, pause.Minutes(), 8.5, "%d: 75 to 90 minutes, measured in whole minutes", code)
			}
			assert.Error(t, cl.Refresh(t.Context()), "Refresh returns the error")
		})
	}
}

func TestAnOverrideRepeatsARejectedPushOnlyOnceItHasChangedAValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		key := client.DefaultProtocol().PushConfigKey
		c.Script(fakebroker.Fault{Keys: []int16{key}, Code: kerr.InvalidConfig.Code, Count: -1})
		operator := adminOf(t, newKgoClient(t, c.opts()))
		cl := c.newClient(append(leaderAckProducer(), kgo.MetadataMaxAge(minute)))
		produce := func() {
			require.NoError(t, cl.ProduceSync(t.Context(), new(kgo.Record)).FirstErr())
			time.Sleep(3 * time.Second)
		}
		produce()
		pushes := 1
		for _, step := range []struct {
			acks         string
			changesValue bool
		}{{"0", false}, {"1", false}, {"all", true}, {"0", false}, {"1", true}} { // the client refuses 0
			_, err := operator.AlterOverrides(t.Context(), admin.Change{}, setAlteration(dynconfig.User("ANONYMOUS"), dynconfig.Acks, step.acks))
			require.NoError(t, err)
			time.Sleep(3 * minute)
			require.Equal(t, step.acks, cl.Status().Overrides[0].Value)
			require.Equal(t, pushes, c.Count(fakebroker.AnyNode, key), "before a request with acks=%s", step.acks)
			produce()
			if step.changesValue {
				pushes++
			}
			require.Equal(t, pushes, c.Count(fakebroker.AnyNode, key), "after a request with acks=%s", step.acks)
		}
	})
}

func TestThePausesBetweenPushesGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().PushConfigKey}, Code: kerr.RequestTimedOut.Code, Count: -1})
		require.NoError(t, c.newClient([]kgo.Opt{kgo.RetryTimeout(minute)}).Ping(t.Context()))
		var pushTimes []time.Time
		for range 6000 {
			time.Sleep(10 * time.Millisecond)
			if c.Count(fakebroker.AnyNode, client.DefaultProtocol().PushConfigKey) > len(pushTimes) {
				pushTimes = append(pushTimes, time.Now())
			}
		}
		require.Greater(t, len(pushTimes), 9)
		// The pauses double from kgo's default minimum backoff to its default maximum, in seconds.
		for i, want := range []float64{0.25, 0.5, 1, 2, 4, 5, 5} {
			assert.InEpsilon(t, want, pushTimes[i+1].Sub(pushTimes[i]).Seconds(), 0.25, "pause %d", i+1)
		}
	})
}

func TestARejectedPushIsAWarningWithTheBrokersMessage(t *testing.T) {
	for code, name := range map[int16]string{kerr.InvalidConfig.Code: "INVALID_CONFIG", cfgerrors.CodeConfigTooLarge: "CONFIG_TOO_LARGE"} {
		synctest.Test(t, func(t *testing.T) {
			c := newReferenceCluster(t)
			c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().PushConfigKey}, Code: code, Message: "see the wiki", Count: -1})
			var log bytes.Buffer
			cl := c.newClient(nil, client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelInfo, nil)))
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(3 * time.Hour)
			cl.Close()
			assert.Regexp(t, `^\[WARN\] .*`+name+`.*see the wiki.*\n$`, log.String())
		})
	}
}

func TestPushKeysLogsAnOmittedKeyOnceWithTheReason(t *testing.T) {
	for key, reason := range map[string]string{"sasl.jaas.config": "sasl", "fetch.min.bytes": "of kind producer", "send.buffer.bytes": "no value"} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			cl := newReferenceCluster(t).newClient(nil, client.PushKeys(key, "bootstrap.servers"), client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelWarn, nil)))
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(20 * minute)
			cl.Close()
			assert.Regexp(t, `^\[WARN\] .*key: `+key+`, reason: .*`+reason+`.*\n$`, log.String())
		})
	}
}

func TestAClientThatMovesToAnotherClusterPushesThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := newReferenceCluster(t)
		second := newReferenceCluster(t, fakebroker.Listen(first.net.Listen), fakebroker.KfakeOpts(kfake.ClusterID("second")))
		cl := first.newClient([]kgo.Opt{kgo.MetadataMaxAge(minute)})
		require.NoError(t, cl.Refresh(t.Context()))
		require.NoError(t, cl.UpdateSeedBrokers(second.Addrs()...))
		first.Close()
		time.Sleep(10 * minute)
		assert.Len(t, second.Pushes(), 1)
	})
}

func TestARejectedPushRedactsOnlyTheTextOfTheApplicationsOwnKeys(t *testing.T) {
	const advice = "billing must set enable.idempotence=true, acks=all and partition.assignment.strategy=sticky, and use 1 replica"
	tooLarge := client.DefaultProtocol().ConfigTooLargeCode
	for _, tt := range []struct {
		code          int16
		message, want string
	}{
		{kerr.InvalidConfig.Code, advice, advice},
		{tooLarge, "250 bytes, but the limit is 250", "250 bytes, but the limit is 250"}, // retry.backoff.ms is also 250
		{kerr.InvalidConfig.Code, "app.workers=3, app.debug=true, app.trace=false", "app.workers=3, app.debug=true, app.trace=false"},
		{kerr.InvalidConfig.Code, "tulip is not a region, and 4711 is not a code", "[redacted] is not a region, and [redacted] is not a code"},
		{tooLarge, "no room for app.zones=east,west", "no room for app.zones=[redacted]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newReferenceCluster(t)
			c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().PushConfigKey}, Code: tt.code, Message: tt.message})
			var log bytes.Buffer
			cl := c.newClient([]kgo.Opt{kgo.ClientID("billing")}, client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelWarn, nil)),
				client.ExtraConfig("partition.assignment.strategy", "sticky", sensitive.List),
				client.ExtraConfig("app.workers", "3", sensitive.Int),
				client.ExtraConfig("app.debug", "true", sensitive.String),
				client.ExtraConfig("app.trace", "false", sensitive.String),
				client.ExtraConfig("app.region", "tulip", sensitive.String),
				client.ExtraConfig("app.code", "4711", sensitive.String),
				client.ExtraConfig("app.zones", "east,west", sensitive.List))
			require.ErrorContains(t, cl.Refresh(t.Context()), tt.want)
			cl.Close()
			assert.Contains(t, log.String(), tt.want)
		})
	}
}
