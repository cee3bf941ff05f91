//go:build synctests

package kcfgtest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const reportsTopic, overridesTopic = "_kcfg_clients", "_kcfg_dynamic_configs"

// newLeaderAckProducer creates a producer with acks=1 and the client ID "orders". Its logger keeps warnings out of slog.
func newLeaderAckProducer(t *testing.T, opts []kgo.Opt) *client.Client {
	t.Helper()
	cl, err := client.New(append(opts, kgo.ClientID("orders"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(),
		kgo.WithLogger(kgo.BasicLogger(t.Output(), kgo.LogLevelError, nil))))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// acksOfFirstRecord starts a producer with acks=1, and returns the acks that its first record has carried.
func acksOfFirstRecord(t *testing.T, c *kcfgtest.Cluster) string {
	t.Helper()
	cl := newLeaderAckProducer(t, c.Opts())
	defer cl.Close()
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	if o, ok := cl.Status().Override("acks"); ok {
		assert.Equal(t, pushconfig.Applied, o.State)
	}
	return cl.Status().Effective["acks"]
}

func TestDenyReplacesTheDeniedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kcfgtest.New(t, kcfgtest.Interval(time.Hour))
		running := newLeaderAckProducer(t, c.Opts())
		require.NoError(t, running.Refresh(t.Context()))
		for _, tt := range []struct {
			topics  []string
			canPoll bool
		}{
			{[]string{reportsTopic, overridesTopic}, false},
			{[]string{reportsTopic}, true},
			{[]string{overridesTopic}, false},
		} {
			c.Deny(tt.topics...)
			time.Sleep(time.Second) // Refresh is limited while syncs fail
			for _, cl := range []*client.Client{running, newLeaderAckProducer(t, c.Opts())} {
				denied, ok := errors.AsType[*cfgerrors.AuthorizationError](cl.Refresh(t.Context()))
				require.True(t, ok, tt.topics)
				assert.Equal(t, "topic "+tt.topics[0], denied.Resource)
				assert.Equal(t, tt.canPoll, cl.Status().PollErr == nil, tt.topics)
				assert.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			}
		}
		assert.Contains(t, c.Report(running.Client).PollProblem, "Read on topic "+overridesTopic)
		c.Deny()
		assert.NoError(t, running.Refresh(t.Context()))
	})
}

func TestACallThatCannotWorkWithDenyFailsTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPanickingCluster(t)
		cl := newLeaderAckProducer(t, c.Opts())
		assert.Panics(t, func() { c.Deny("") })
		c.Deny(reportsTopic, overridesTopic)
		assert.Panics(t, func() { c.Report(cl.Client) })
		assert.Panics(t, func() { c.Override(cl.Client, "acks", "all") })
		assert.Panics(t, func() { c.Store(dynconfig.User("ANONYMOUS"), "acks", "all") })
		c.Deny()
		assert.Equal(t, "all", c.Override(cl.Client, "acks", "all").Value)
	})
}

func TestAClusterThatIsNotSetUpStaysSoUntilTheTestNeedsItsTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kcfgtest.New(t, kcfgtest.NotSetUp())
		cl := newLeaderAckProducer(t, c.Opts())
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		time.Sleep(time.Minute)
		err := cl.Refresh(t.Context())
		require.ErrorAs(t, err, new(*cfgerrors.NotSetUpError))
		assert.NotErrorAs(t, err, new(*cfgerrors.AuthorizationError))

		assert.Equal(t, "orders", c.Report(cl.Client).ClientID)
		assert.NoError(t, cl.Status().Err)
	})
}

func TestStoreGovernsTheFirstRecordOfALaterClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kcfgtest.New(t)
		user := dynconfig.User("ANONYMOUS")
		c.Store(user.Client("billing"), "acks", "all")
		assert.Equal(t, "1", acksOfFirstRecord(t, c))
		c.Store(user.Client("orders"), "acks", "all")
		assert.Equal(t, "all", acksOfFirstRecord(t, c))
		c.Store(user.Client("orders"), "acks", "")
		assert.Equal(t, "1", acksOfFirstRecord(t, c))
	})
}

func TestAnOverrideOutlastsTheDefaultRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kcfgtest.New(t)
		c.Store(dynconfig.User("ANONYMOUS"), "acks", "all")
		time.Sleep(32 * 24 * time.Hour)
		assert.Equal(t, "all", acksOfFirstRecord(t, c))
	})
}

func TestWrongCredentialsGetKafkasError(t *testing.T) {
	withEachKit(t, "each mechanism", func(t *testing.T, kit testKit) {
		kit.AddUser("orders", password)
		for _, m := range append(mechanisms("orders", "wrong"), mechanisms("nobody", password)...) {
			cl := newLeaderAckProducer(t, kit.Opts(kgo.SASL(m)))
			assert.ErrorIs(t, cl.Ping(t.Context()), kerr.SaslAuthenticationFailed, m.Name())
			assert.ErrorAs(t, cl.Refresh(t.Context()), new(*cfgerrors.AuthorizationError), m.Name())
		}
		for _, m := range mechanisms("orders", password) {
			assert.NoError(t, newLeaderAckProducer(t, kit.Opts(kgo.SASL(m))).Refresh(t.Context()), m.Name())
		}
	})
}
