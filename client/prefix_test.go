package client_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestPublicErrorsHaveOnePrefix(t *testing.T) {
	check := func(_ any, err error) {
		t.Helper()
		require.Error(t, err)
		assert.Regexp(t, `^kcfg: `, err.Error())
		assert.NotRegexp(t, `(?s).(kcfg|client|pushconfig): `, err.Error())
	}
	notSetUp := func(_ any, err error) {
		t.Helper()
		check(nil, err)
		assert.ErrorAs(t, err, new(*cfgerrors.NotSetUpError))
	}
	ctx := t.Context()
	brokers, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer brokers.Close()
	seeds := kgo.SeedBrokers(brokers.ListenAddrs()...)

	long := strings.Repeat("x", 250)
	check(client.New([]kgo.Opt{seeds}, client.Principal("user:a"), client.ExtraConfig("k", "v", sensitive.Int)))
	check(client.New([]kgo.Opt{seeds, kgo.ClientID(long), kgo.Rack(long)}, client.EnforceIdentifierLimits()))
	check(client.New([]kgo.Opt{seeds, kgo.RequiredAcks(kgo.NoAck())}))
	check(dynconfig.Parse("acks", "2"))
	check(dynconfig.UserName("user:a"))
	check(pushconfig.ParseReport(nil))
	check(admin.New(nil))

	failed := make(chan error, 16)
	cl, err := client.New([]kgo.Opt{seeds}, client.WithHooks(client.Hooks{Failed: func(_ context.Context, err error) { failed <- err }}))
	require.NoError(t, err)
	defer cl.Close()
	notSetUp(nil, cl.Refresh(ctx))
	notSetUp(nil, cl.Status().Err)
	notSetUp(nil, <-failed)

	check(admin.New(cl.Client, admin.Principal("user:a"), admin.Transport(9)))
	a, err := admin.New(cl.Client)
	require.NoError(t, err)
	var change admin.Change
	invalid := admin.Alteration{Entity: dynconfig.User("a"), Set: map[string]string{"acks": "2"}}
	notSetUp(a.Reports(ctx))
	notSetUp(a.Overrides(ctx))
	notSetUp(a.History(ctx))
	notSetUp(a.AlterOverrides(ctx, change, invalid, invalid))
	notSetUp(nil, a.Suspend(ctx, change, true))
	follower := a.Follow()
	defer follower.Close()
	_, _, err = follower.Read(ctx)
	notSetUp(nil, err)

	check(a.Setup(ctx, admin.Setup{Interval: 1}))
	_, err = a.Setup(ctx, admin.Setup{})
	require.NoError(t, err)
	check(a.AlterOverrides(ctx, change, invalid))
	check(a.SetOverrides(ctx, change, dynconfig.Override{Key: "acks", Setting: dynconfig.Setting{Standing: new("2")}}))
	check(a.Undo(ctx, change, 999))
	check(a.Confirm(ctx, change, invalid.Entity))
	check(a.Restore(ctx, change, admin.Backup{Cluster: "other"}))

	cl.Close()
	described, err := a.DescribeConfigs(ctx, admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: "t"})
	check(nil, err)
	check(nil, described[0].Err)
	require.ErrorIs(t, err, cfgerrors.ErrClosed)
	check(a.CreateACLs(ctx, []admin.ACL{{}}))
}
