//go:build synctests

package admin_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// withCluster runs a subtest in virtual time on a cluster that is set up.
func withCluster(t *testing.T, name string, test func(*testcluster.Cluster)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(testcluster.New(t).Setup(admin.Setup{})) })
	})
}

func readOverrides(c *testcluster.Cluster) admin.Overrides {
	c.T.Helper()
	stored, err := c.Admin.Overrides(c.T.Context())
	require.NoError(c.T, err)
	return stored
}

// interruption is a policy that alters overrides once. A policy runs after a change has read the overrides and
// before it writes.
type interruption struct {
	cluster *testcluster.Cluster
	pending []admin.Alteration
}

func (i *interruption) Validate(context.Context, admin.PolicyRequest) error {
	i.cluster.Alter(i.pending...)
	i.pending = nil
	return nil
}

func TestSeenDetectsChangesForTheSameKeyAndClients(t *testing.T) {
	for name, tt := range map[string]struct {
		theirs, ours admin.Alteration
		conflicts    bool
	}{
		"same entity":       {set(orders, "acks", "1"), set(orders, "acks", "all"), true},
		"their whole user":  {set(alice, "acks", "1"), set(orders, "acks", "all"), true},
		"our whole user":    {set(orders, "acks", "1"), set(alice, "acks", "all"), true},
		"paired key":        {set(alice, "heartbeat.interval.ms", "9000"), set(alice, "session.timeout.ms", "9000"), true},
		"another client ID": {set(alice.Client("audit"), "acks", "1"), set(orders, "acks", "all"), false},
		"another user":      {set(dynconfig.User("bob"), "acks", "1"), set(orders, "acks", "all"), false},
		"another key":       {set(orders, "fetch.min.bytes", "2"), set(orders, "acks", "all"), false},
	} {
		withCluster(t, name, func(c *testcluster.Cluster) {
			t := c.T
			a := adminOf(t, c.PlainClient(), admin.CheckAlterations(&interruption{c, []admin.Alteration{tt.theirs}}))
			_, err := a.AlterOverrides(t.Context(), admin.Change{Seen: readOverrides(c).Seen}, tt.ours)
			if tt.conflicts {
				require.ErrorAs(t, err, new(*cfgerrors.ConflictError))
				assert.Len(t, readOverrides(c).All, 1)
			} else {
				require.NoError(t, err)
				assert.Len(t, readOverrides(c).All, 2)
			}
		})
	}
	withCluster(t, "suspension", func(c *testcluster.Cluster) {
		t := c.T
		seen := readOverrides(c).Seen
		require.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{}, true))
		_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{Seen: seen}, set(alice, "acks", "1"))
		require.ErrorAs(t, err, new(*cfgerrors.ConflictError))
	})
	withCluster(t, "without Seen, the change builds on theirs", func(c *testcluster.Cluster) {
		t := c.T
		a := adminOf(t, c.PlainClient(), admin.CheckAlterations(&interruption{c, []admin.Alteration{set(alice, "acks", "1")}}))
		_, err := a.AlterOverrides(t.Context(), admin.Change{}, set(alice, "acks", "all"))
		require.NoError(t, err)
		assert.Equal(t, dynconfig.Setting{Standing: new("all"), Fallback: new("1")}, readOverrides(c).All[0].Setting)
	})
}

func TestAConflictNamesTheLatestChange(t *testing.T) {
	withCluster(t, "of two", func(c *testcluster.Cluster) {
		t := c.T
		seen := readOverrides(c).Seen
		c.Alter(set(alice, "acks", "1"))
		latest := readOverrides(c).Seen
		c.Alter(set(orders, "acks", "1"), set(orders, "fetch.min.bytes", "2"))
		_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{Seen: seen}, set(orders, "acks", "all"))
		var conflict *cfgerrors.ConflictError
		require.ErrorAs(t, err, &conflict)
		assert.Equal(t, latest, conflict.Change)
	})
}

func TestConfirmEndsOnlyTheSelectedTrials(t *testing.T) {
	for name, tt := range map[string]struct {
		entity dynconfig.Entity
		keys   []string
		want   int
	}{
		"user":      {alice, nil, 2},
		"client ID": {orders, nil, 2},
		"one key":   {orders, []string{"acks"}, 1},
	} {
		withCluster(t, name, func(c *testcluster.Cluster) {
			t := c.T
			for _, e := range []dynconfig.Entity{alice, orders, alice.Client(""), dynconfig.User("bob").Client("orders")} {
				trial := set(e, "acks", "1", "fetch.min.bytes", "2")
				trial.Percent = 50
				c.Alter(trial)
			}
			_, err := c.Admin.Confirm(t.Context(), admin.Change{}, tt.entity, tt.keys...)
			require.NoError(t, err)
			confirmed := 0
			for _, o := range readOverrides(c).All {
				if o.Trial == nil {
					confirmed++
					assert.Equal(t, tt.entity, o.Entity)
				}
			}
			assert.Equal(t, tt.want, confirmed)
		})
	}
}

func TestTrialLimitsAreExact(t *testing.T) {
	withCluster(t, "percentage", func(c *testcluster.Cluster) {
		t := c.T
		for percent, valid := range map[int]bool{-1: false, 1: true, 99: true, 100: false} {
			trial := set(alice, "acks", "1")
			trial.Percent = percent
			_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{ValidateOnly: true}, trial)
			assert.Equal(t, valid, err == nil, "%d: %v", percent, err)
		}
	})
	withCluster(t, "end", func(c *testcluster.Cluster) {
		t := c.T
		trial := set(alice, "acks", "1")
		trial.Until = time.Now().Add(time.Hour).Truncate(time.Second)
		c.Alter(trial)
		confirm := func() error {
			_, err := c.Admin.ConfirmFunc(t.Context(), admin.Change{ValidateOnly: true}, func(dynconfig.Target) bool { return true })
			return err
		}
		time.Sleep(time.Until(trial.Until) - time.Second)
		require.NoError(t, confirm())
		time.Sleep(time.Until(trial.Until))
		require.ErrorContains(t, confirm(), "has expired")
		assert.Empty(t, readOverrides(c).All)
		_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{}, trial)
		require.ErrorContains(t, err, "in the past")
	})
}

func TestRestoreNeverEndsASuspension(t *testing.T) {
	saved := &admin.Suspension{By: "backup", At: time.Unix(1, 0)}
	for name, tt := range map[string]struct {
		suspended bool
		backup    *admin.Suspension
		wantBy    string // "" if the overrides are enabled
	}{
		"none":           {false, nil, ""},
		"in the topic":   {true, nil, "topic"},
		"in the backup":  {false, saved, "backup"},
		"in both":        {true, saved, "topic"},
		"without a time": {false, new(admin.Suspension), "restore"},
	} {
		withCluster(t, name, func(c *testcluster.Cluster) {
			t := c.T
			require.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{By: "topic"}, tt.suspended))
			_, err := c.Admin.Restore(t.Context(), admin.Change{By: "restore"}, admin.Backup{Cluster: readOverrides(c).Header.Cluster, Suspension: tt.backup})
			require.NoError(t, err)
			stored := readOverrides(c)
			require.Equal(t, tt.wantBy != "", stored.Header.Suspended)
			if tt.wantBy != "" {
				assert.Equal(t, tt.wantBy, stored.Suspension.By)
				assert.Equal(t, tt.wantBy, stored.Header.By)
			}
		})
	}
}

func TestRestoreWritesOnlyToAnEmptyTopicOfItsCluster(t *testing.T) {
	backupOf := func(c *testcluster.Cluster) admin.Backup {
		return admin.Backup{Cluster: readOverrides(c).Header.Cluster, Overrides: []dynconfig.Override{
			{Entity: alice, Key: "acks", Reason: "INC-1", Setting: dynconfig.Setting{Standing: new("-1")}},
			{Entity: orders, Key: "acks", Setting: dynconfig.Setting{Trial: &dynconfig.Trial{Value: new("1"), Until: time.Now().Add(-time.Second)}}},
		}}
	}
	withCluster(t, "empty", func(c *testcluster.Cluster) {
		t := c.T
		_, err := c.Admin.Restore(t.Context(), admin.Change{ValidateOnly: true}, backupOf(c))
		require.NoError(t, err)
		assert.Empty(t, readOverrides(c).All)
		_, err = c.Admin.Restore(t.Context(), admin.Change{Reason: "lost topic"}, backupOf(c))
		require.NoError(t, err)
		require.Equal(t, []string{`user "alice" acks=all`}, permanentOverrides(t, c.Admin))
		assert.Equal(t, "INC-1", readOverrides(c).All[0].Reason)
	})
	withCluster(t, "another cluster", func(c *testcluster.Cluster) {
		t := c.T
		backup := backupOf(c)
		backup.Cluster = "staging"
		_, err := c.Admin.Restore(t.Context(), admin.Change{}, backup)
		require.ErrorContains(t, err, `from cluster "staging"`)
	})
	withCluster(t, "changed during the restore", func(c *testcluster.Cluster) {
		t := c.T
		a := adminOf(t, c.PlainClient(), admin.CheckAlterations(&interruption{c, []admin.Alteration{set(alice, "acks", "1")}}))
		_, err := a.Restore(t.Context(), admin.Change{}, backupOf(c))
		require.ErrorIs(t, err, admin.ErrHasOverrides)
		assert.Equal(t, []string{`user "alice" acks=1`}, permanentOverrides(t, c.Admin))
	})
}
