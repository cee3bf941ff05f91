package admin_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// rpcCluster returns a cluster that supports the RPCs and has no topics, and a client for it.
func rpcCluster(t *testing.T, kopt kgo.Opt, opts ...fakebroker.Option) (*fakebroker.Cluster, *kgo.Client) {
	t.Helper()
	c, err := fakebroker.New(append(opts, fakebroker.DynamicConfigs())...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kopt)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return c, cl
}

func TestOverridesAreReadAndAlteredOverTheRPCs(t *testing.T) {
	c, cl := rpcCluster(t, kgo.ClientID("ops"))
	a := adminOf(t, cl)
	change := set(orders, dynconfig.Acks, "-1", dynconfig.FetchMinBytes, "5")
	out, err := a.AlterOverrides(t.Context(), admin.Change{ValidateOnly: true}, change, set(alice, dynconfig.Acks, "x"))
	require.ErrorIs(t, err, kerr.InvalidConfig)
	require.NoError(t, out[0].Err)
	assert.Empty(t, c.ClientConfigs())

	_, err = a.AlterOverrides(t.Context(), admin.Change{}, change, set(alice, dynconfig.Acks, "1"))
	require.NoError(t, err)
	assert.Equal(t, map[dynconfig.Entity]map[string]string{orders: {"acks": "all", "fetch.min.bytes": "5"}, alice: {"acks": "1"}}, c.ClientConfigs())
	assert.Equal(t, []string{`user "alice" acks=1`, `user "alice", client id "orders" acks=all`, `user "alice", client id "orders" fetch.min.bytes=5`}, permanentOverrides(t, a))

	_, err = a.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{Entity: orders, Delete: []string{"acks", "fetch.min.bytes"}})
	require.NoError(t, err)
	assert.Equal(t, []string{`user "alice" acks=1`}, permanentOverrides(t, a))
}

func TestRPCTransportListsSupportedKeysButNotClients(t *testing.T) {
	c, cl := rpcCluster(t, kgo.ClientID("ops"))
	app, err := client.New([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.ClientID("orders")}, client.AcceptOverrides(dynconfig.Acks))
	require.NoError(t, err)
	defer app.Close()
	require.NoError(t, app.Refresh(t.Context()))

	a := adminOf(t, cl)
	got, err := a.Supported(t.Context())
	require.NoError(t, err)
	require.Len(t, got, 1)
	for _, keys := range got[dynconfig.User("ANONYMOUS").Client("orders")] {
		assert.Equal(t, []string{dynconfig.Acks}, keys)
	}
	assert.Empty(t, permanentOverrides(t, a), "supported.configs is not an override")

	_, err = a.Reports(t.Context())
	require.ErrorIs(t, err, cfgerrors.ErrUnsupported)
	require.ErrorContains(t, err, "the RPC transport cannot list clients")
}

func TestRPCTransportNamesTheMissingPermission(t *testing.T) {
	for missing, granted := range map[string][]kfake.ACL{
		"DescribeConfigs": {},
		"AlterConfigs":    {{Principal: "User:ops", Resource: kmsg.ACLResourceTypeCluster, Operation: kmsg.ACLOperationDescribeConfigs}},
	} {
		_, cl := rpcCluster(t, kgo.SASL(plain.Auth{User: "ops", Pass: "pw"}.AsMechanism()),
			fakebroker.SASL(fakebroker.User{Mechanism: "PLAIN", Name: "ops", Password: "pw"}), fakebroker.Grants(granted...))
		_, err := adminOf(t, cl).AlterOverrides(t.Context(), admin.Change{}, set(alice, dynconfig.Acks, "1"))
		assertDenied(t, err, missing, "cluster")
	}
}

func TestRPCTransportSupportsOnlyPermanentOverrides(t *testing.T) {
	_, cl := rpcCluster(t, kgo.ClientID("ops"))
	a := adminOf(t, cl)
	trial := set(alice, dynconfig.Acks, "1")
	trial.Percent = 10
	for what, f := range map[string]func() error{
		"has no trials": func() error { _, err := a.AlterOverrides(t.Context(), admin.Change{}, trial); return err },
		"no history":    func() error { _, err := a.History(t.Context()); return err },
		"or history":    func() error { _, err := a.Undo(t.Context(), admin.Change{}, 1); return err },
		"no trials":     func() error { _, err := a.Confirm(t.Context(), admin.Change{}, alice); return err },
		"no suspension": func() error { return a.Suspend(t.Context(), admin.Change{}, true) },
	} {
		err := f()
		require.ErrorIs(t, err, cfgerrors.ErrUnsupported)
		require.ErrorContains(t, err, what)
	}
	assert.Empty(t, permanentOverrides(t, a))
}

// refuseOrders is a broker policy that refuses every change for the entity orders.
type refuseOrders struct{}

func (refuseOrders) Validate(_ context.Context, a fakebroker.Alteration) error {
	if a.Entity == orders {
		return kerr.PolicyViolation
	}
	return nil
}

func TestSetOverridesWritesNothingIfTheBrokerRefusesOneEntity(t *testing.T) {
	c, cl := rpcCluster(t, kgo.ClientID("ops"), fakebroker.Alterations(refuseOrders{}))
	all := dynconfig.Setting{Standing: new("all")}
	_, err := adminOf(t, cl).SetOverrides(t.Context(), admin.Change{},
		dynconfig.Override{Entity: alice, Key: dynconfig.Acks, Setting: all}, dynconfig.Override{Entity: orders, Key: dynconfig.Acks, Setting: all})
	require.ErrorIs(t, err, kerr.PolicyViolation)
	assert.Empty(t, c.ClientConfigs())
}
