package admin_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

const (
	reportsTopic   = "_kcfg_clients"
	overridesTopic = "_kcfg_dynamic_configs"
)

func adminOf(t *testing.T, cl *kgo.Client, opts ...admin.Option) *admin.Client {
	t.Helper()
	a, err := admin.New(cl, opts...)
	require.NoError(t, err)
	return a
}

func TestNewRefusesInvalidOptions(t *testing.T) {
	_, err := admin.New(nil)
	require.ErrorContains(t, err, "got nil")
	_, err = admin.New(testcluster.New(t).PlainClient(), admin.Transport(9))
	require.ErrorContains(t, err, "Transport(9)")
}

func TestAGrantGivesEachRoleOnlyItsPermissions(t *testing.T) {
	c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "pw"),
		kfake.User("PLAIN", "app", "pw"), kfake.User("PLAIN", "ops", "pw"))
	as := func(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: "pw"}.AsMechanism()) }
	a := adminOf(t, c.PlainClient(as("admin")))
	_, err := a.Setup(t.Context(), admin.Setup{})
	require.NoError(t, err)
	_, err = a.GrantACLs(t.Context(), false, admin.ACLPlan{Applications: []string{"app"}, Operators: []string{"User:ops"}, IfNoACL: admin.DenyIfNoACL})
	require.NoError(t, err)

	app, err := client.New(c.Opts(as("app"), kgo.ClientID("orders")))
	require.NoError(t, err)
	defer app.Close()
	require.NoError(t, app.Refresh(t.Context()))

	ops := adminOf(t, c.PlainClient(as("ops")))
	reports, err := ops.Reports(t.Context())
	require.NoError(t, err)
	require.Len(t, reports.Clients, 1)
	assert.Equal(t, "app", reports.Clients[0].User)

	set := admin.Alteration{Entity: dynconfig.User("app"), Set: map[string]string{dynconfig.FetchMinBytes: "2"}}
	_, err = ops.AlterOverrides(t.Context(), admin.Change{}, set)
	require.NoError(t, err)
	overrides, err := ops.Overrides(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "ops", overrides.All[0].By, "the user of the connection")

	set.Set[dynconfig.FetchMinBytes] = "3"
	_, err = adminOf(t, app.Client).AlterOverrides(t.Context(), admin.Change{}, set)
	assertDenied(t, err, "Write", "transactional id "+overridesTopic)
	_, err = adminOf(t, app.Client).Reports(t.Context())
	assertDenied(t, err, "Read", "topic "+reportsTopic)
}

func assertDenied(t *testing.T, err error, operation, resource string) {
	t.Helper()
	var authErr *cfgerrors.AuthorizationError
	require.ErrorAs(t, err, &authErr)
	assert.Equal(t, operation, authErr.Operation)
	assert.Equal(t, resource, authErr.Resource)
}
