package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

var (
	alice  = dynconfig.User("alice")
	orders = alice.Client("orders")
)

func set(e dynconfig.Entity, keyValues ...string) admin.Alteration {
	a := admin.Alteration{Entity: e, Set: make(map[string]string)}
	for i := 0; i < len(keyValues); i += 2 {
		a.Set[keyValues[i]] = keyValues[i+1]
	}
	return a
}

// permanentOverrides formats the permanent overrides, for example as: user "alice" acks=all.
func permanentOverrides(t *testing.T, a *admin.Client) (out []string) {
	t.Helper()
	got, err := a.Overrides(t.Context())
	require.NoError(t, err)
	for _, o := range got.All {
		out = append(out, o.Entity.String()+" "+o.Key+"="+*o.Standing)
	}
	return out
}

func TestAlterOverridesWritesOneChangeWithThePreviousSettings(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	writes := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Observe: true, Count: -1})
	by := admin.Change{By: "bob", Reason: "incident 7"}
	out, err := c.Admin.AlterOverrides(t.Context(), by,
		set(orders, dynconfig.Acks, "-1", dynconfig.SessionTimeout, "30000", dynconfig.HeartbeatInterval, "3000"), set(alice, dynconfig.Acks, "1"))
	require.NoError(t, err)
	assert.Equal(t, []dynconfig.Entity{orders, alice}, []dynconfig.Entity{out[0].Entity, out[1].Entity})
	assert.Equal(t, 1, writes.Hits())
	assert.Equal(t, []string{
		`user "alice" acks=1`, `user "alice", client id "orders" acks=all`,
		`user "alice", client id "orders" heartbeat.interval.ms=3000`, `user "alice", client id "orders" session.timeout.ms=30000`,
	}, permanentOverrides(t, c.Admin))

	_, err = c.Admin.AlterOverrides(t.Context(), by, set(alice, dynconfig.Acks, "1"), admin.Alteration{Entity: orders, Delete: []string{dynconfig.FetchMinBytes}})
	require.NoError(t, err)
	assert.Equal(t, 1, writes.Hits(), "nothing changes")

	change := set(orders, dynconfig.Acks, "1")
	change.Delete = []string{dynconfig.SessionTimeout, dynconfig.HeartbeatInterval}
	_, err = c.Admin.AlterOverrides(t.Context(), by, change)
	require.NoError(t, err)
	got, err := c.Admin.Overrides(t.Context())
	require.NoError(t, err)
	require.Len(t, got.All, 2)
	o := got.All[1]
	assert.Equal(t, []string{"1", "all", "bob", "incident 7"}, []string{*o.Standing, *o.Before.Standing, o.By, o.Reason})
	assert.False(t, o.At.IsZero())
}

func TestARefusedAlterationDoesNotStopTheRest(t *testing.T) {
	for name, tt := range map[string]struct {
		bad     []admin.Alteration
		want    string
		wantErr error
	}{
		"value":               {[]admin.Alteration{set(alice, dynconfig.Acks, "2", dynconfig.FetchMinBytes, "1")}, "acks=2: it must be all, 1 or 0", kerr.InvalidConfig},
		"unknown key":         {[]admin.Alteration{set(alice, "linger.ms", "5")}, "linger.ms", kerr.InvalidConfig},
		"unknown key deleted": {[]admin.Alteration{{Entity: alice, Delete: []string{"linger.ms"}}}, "linger.ms", kerr.InvalidConfig},
		"set and deleted":     {[]admin.Alteration{{Entity: alice, Set: map[string]string{"acks": "1"}, Delete: []string{"acks"}}}, "both", kerr.InvalidRequest},
		"an entity twice":     {[]admin.Alteration{set(alice, dynconfig.Acks, "1"), set(alice, dynconfig.FetchMinBytes, "1")}, "more than once", cfgerrors.ErrDuplicateResource},
		"100 percent":         {[]admin.Alteration{{Entity: alice, Percent: 100}}, "use 1 to 99, or 0 for all", kerr.InvalidRequest},
		"an end in the past":  {[]admin.Alteration{{Entity: alice, Until: time.Unix(1, 0)}}, "choose a later time", kerr.InvalidRequest},
		"no user":             {[]admin.Alteration{set(dynconfig.User("").Client("a"), dynconfig.Acks, "1")}, "no user", kerr.InvalidRequest},
		"invalid UTF-8":       {[]admin.Alteration{set(dynconfig.User("\xff"), dynconfig.Acks, "1")}, "not valid UTF-8", nil},
		"a long identifier":   {[]admin.Alteration{set(alice.Client(strings.Repeat("x", 250)), dynconfig.Acks, "1")}, "length 250, limit 249", nil},
		"a large record":      {[]admin.Alteration{set(alice.Client(strings.Repeat("x", 249)), dynconfig.Acks, "1")}, "larger than", kerr.InvalidConfig},
	} {
		t.Run(name, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			a := adminOf(t, c.PlainClient(), admin.EnforceIdentifierLimits())
			change := admin.Change{}
			if name == "a large record" {
				// The reason fits in a record with a short client ID, but not with one of 249 bytes.
				change.Reason = strings.Repeat("x", dynconfig.MaxRecord-300)
			}
			out, err := a.AlterOverrides(t.Context(), change, append(tt.bad, set(orders, dynconfig.Acks, "1"))...)
			require.ErrorContains(t, err, tt.want)
			for i := range tt.bad {
				require.ErrorContains(t, out[i].Err, tt.want)
				if tt.wantErr != nil {
					require.ErrorIs(t, out[i].Err, tt.wantErr)
				}
			}
			require.NoError(t, out[len(tt.bad)].Err)
			assert.Equal(t, []string{`user "alice", client id "orders" acks=1`}, permanentOverrides(t, a))
		})
	}
}

func TestAKeyThatIsDeletedTwiceIsRemovedOnce(t *testing.T) {
	a := testcluster.New(t).Setup(admin.Setup{}).Admin
	_, err := a.AlterOverrides(t.Context(), admin.Change{}, set(alice, dynconfig.Acks, "1", dynconfig.FetchMinBytes, "2"))
	require.NoError(t, err)
	out, err := a.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{Entity: alice, Delete: []string{"acks", "fetch.min.bytes", "acks"}})
	require.NoError(t, err)
	assert.Len(t, out[0].Overrides, 2)
	history, err := a.History(t.Context())
	require.NoError(t, err)
	assert.Len(t, history[0].Overrides, 2)
}

func TestValidateOnlyChecksWithoutWriting(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	out, err := c.Admin.AlterOverrides(t.Context(), admin.Change{ValidateOnly: true},
		set(orders, dynconfig.Acks, "1"), admin.Alteration{Entity: alice, Delete: []string{"linger.ms"}})
	require.ErrorIs(t, err, kerr.InvalidConfig)
	require.NoError(t, out[0].Err)
	assert.Empty(t, permanentOverrides(t, c.Admin))
}

func TestACanceledCallFailsEveryAlteration(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out, err := c.Admin.AlterOverrides(ctx, admin.Change{}, set(orders, dynconfig.Acks, "1"), set(alice, dynconfig.Acks, "1"))
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, out[0].Err, context.Canceled)
	require.ErrorIs(t, out[1].Err, context.Canceled)
}

// policy refuses changes that set key to value, and records every request.
type policy struct {
	key, value string
	requests   []admin.PolicyRequest
}

func (p *policy) Validate(_ context.Context, r admin.PolicyRequest) error {
	p.requests = append(p.requests, r)
	for _, op := range r.Ops {
		if op.Name == p.key && op.Value != nil && *op.Value == p.value {
			return errors.New(p.value + " is against the rules")
		}
	}
	return nil
}

func TestPolicyChecksOverridesAndShowsTheirValues(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	p := &policy{key: dynconfig.FetchMinBytes, value: "12345"}
	a := adminOf(t, c.PlainClient(), admin.CheckAlterations(p))
	change := set(orders, dynconfig.Acks, "1")
	change.Delete = []string{dynconfig.FetchMaxWait}
	_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{}, set(orders, dynconfig.FetchMaxWait, "7"))
	require.NoError(t, err)
	out, err := a.AlterOverrides(t.Context(), admin.Change{}, set(alice, p.key, p.value), change)
	require.ErrorContains(t, err, "12345 is against the rules")
	require.ErrorIs(t, out[0].Err, kerr.PolicyViolation)
	require.NoError(t, out[1].Err)
	assert.Equal(t, admin.PolicyRequest{Entity: orders, Ops: []kadm.AlterConfig{
		{Op: kadm.DeleteConfig, Name: dynconfig.FetchMaxWait}, {Op: kadm.SetConfig, Name: dynconfig.Acks, Value: new("1")},
	}}, p.requests[1])
	assert.Equal(t, []string{`user "alice", client id "orders" acks=1`}, permanentOverrides(t, a))
}

func TestUndoRollsBackTheEntitiesThatThePolicyAllows(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	p := &policy{key: dynconfig.FetchMinBytes, value: "12345"}
	_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{}, set(alice, p.key, p.value))
	require.NoError(t, err)
	_, err = c.Admin.AlterOverrides(t.Context(), admin.Change{}, set(alice, p.key, "7"), set(orders, dynconfig.Acks, "1"))
	require.NoError(t, err)
	history, err := c.Admin.History(t.Context())
	require.NoError(t, err)
	_, err = adminOf(t, c.PlainClient(), admin.CheckAlterations(p)).Undo(t.Context(), admin.Change{}, history[0].ID)
	require.ErrorIs(t, err, kerr.PolicyViolation)
	assert.Equal(t, []string{`user "alice" fetch.min.bytes=7`}, permanentOverrides(t, c.Admin))
}

func TestSetOverridesWritesNothingIfOneOverrideIsTooLarge(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	good := dynconfig.Override{Entity: alice, Key: dynconfig.Acks, Setting: dynconfig.Setting{Standing: new("all")}}
	large := good
	large.Entity = orders
	large.Reason = strings.Repeat("x", dynconfig.MaxRecord)
	_, err := c.Admin.SetOverrides(t.Context(), admin.Change{}, good, large)
	require.ErrorIs(t, err, kerr.InvalidConfig)
	assert.Empty(t, permanentOverrides(t, c.Admin))
	_, err = c.Admin.SetOverrides(t.Context(), admin.Change{}, good)
	require.NoError(t, err)
	assert.Len(t, permanentOverrides(t, c.Admin), 1)
}
