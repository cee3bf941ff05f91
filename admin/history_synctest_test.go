//go:build synctests

package admin_test

import (
	"errors"
	"fmt"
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

func valueOrDash(v *string) string {
	if v == nil {
		return "-"
	}
	return *v
}

// formatOverrides formats an entity's current overrides, for example as "acks=1 trial=all 10% ".
func formatOverrides(t *testing.T, c *testcluster.Cluster, user dynconfig.Entity) (out string) {
	t.Helper()
	all, err := c.Admin.Overrides(t.Context())
	require.NoError(t, err)
	for _, o := range all.All {
		if o.Entity != user {
			continue
		}
		out += fmt.Sprintf("%s=%s ", o.Key, valueOrDash(o.Standing))
		if o.Trial != nil {
			out += fmt.Sprintf("trial=%s %d%% ", valueOrDash(o.Trial.Value), o.Trial.Percent)
		}
	}
	return out
}

func TestUndoRevertsAChangeUnlessANewerChangeConflicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var ids []int64 // change IDs, oldest first
		recordID := func(_ []admin.Altered, err error) {
			t.Helper()
			require.NoError(t, err)
			h, err := c.Admin.History(t.Context())
			require.NoError(t, err)
			ids = append(ids, h[0].ID)
		}
		alter := func(a admin.Alteration) {
			t.Helper()
			a.Entity = alice
			recordID(c.Admin.AlterOverrides(t.Context(), admin.Change{By: "bob"}, a))
		}
		undo := func(change int, want string) {
			t.Helper()
			recordID(c.Admin.Undo(t.Context(), admin.Change{By: "carol"}, ids[change]))
			assert.Equal(t, want, formatOverrides(t, c, alice))
		}
		assertUndoConflicts := func(change, newer int) {
			t.Helper()
			_, err := c.Admin.Undo(t.Context(), admin.Change{}, ids[change])
			conflict, ok := errors.AsType[*cfgerrors.ConflictError](err)
			require.True(t, ok, "%v", err)
			assert.Equal(t, ids[newer], conflict.Change)
		}
		alter(set(alice, "acks", "1", "fetch.min.bytes", "5"))                      // 0
		alter(admin.Alteration{Set: map[string]string{"acks": "all"}, Percent: 10}) // 1
		alter(admin.Alteration{Delete: []string{"acks"}})                           // 2
		assertUndoConflicts(0, 2)                                                   // change 2 is newer and affects one of the same keys
		assertUndoConflicts(1, 2)
		undo(2, "acks=1 trial=all 10% fetch.min.bytes=5 ")                                                   // 3: undoes a removal
		undo(1, "acks=1 fetch.min.bytes=5 ")                                                                 // 4: undoes a trial
		undo(0, "")                                                                                          // 5: undoes several keys
		undo(5, "acks=1 fetch.min.bytes=5 ")                                                                 // 6: undoes an undo
		alter(admin.Alteration{Delete: []string{"acks"}})                                                    // 7
		alter(admin.Alteration{Set: map[string]string{"acks": "1"}})                                         // 8: restores the value, but is not an undo
		alter(admin.Alteration{Set: map[string]string{"fetch.min.bytes": "6"}, Until: time.Now().Add(99e9)}) // 9: a trial of 99 seconds
		assertUndoConflicts(0, 8)
		time.Sleep(2 * minute)
		assert.Equal(t, "acks=1 fetch.min.bytes=5 ", formatOverrides(t, c, alice), "a trial that ended is not listed")

		h, err := c.Admin.History(t.Context())
		require.NoError(t, err)
		require.Len(t, h, len(ids)+1)
		undone := ""
		for i, e := range h[:len(ids)] {
			assert.Equal(t, ids[len(ids)-1-i], e.ID)
			assert.Contains(t, []string{"bob", "carol"}, e.By)
			if e.Undone {
				undone += fmt.Sprint(len(ids)-1-i, " ")
			}
		}
		assert.Equal(t, "9 5 4 3 2 1 0 ", undone, "9 has ended, and 7 is not an undo")
		assert.NotNil(t, h[len(ids)].Header, "the setup")

		_, err = c.Admin.Undo(t.Context(), admin.Change{}, h[len(ids)].ID)
		require.ErrorContains(t, err, "cannot be undone")
		_, err = c.Admin.Undo(t.Context(), admin.Change{}, 4711)
		require.ErrorContains(t, err, "change 4711 not found")

		undo(9, "acks=1 fetch.min.bytes=5 ")                                                                   // 10: writes nothing, because the trial has expired
		alter(admin.Alteration{Set: map[string]string{"fetch.max.wait.ms": "7"}})                              // 11
		alter(admin.Alteration{Set: map[string]string{"fetch.max.wait.ms": "8"}, Until: time.Now().Add(99e9)}) // 12: a trial of 99 seconds
		time.Sleep(2 * minute)
		undo(11, "acks=1 fetch.min.bytes=5 ") // the expired trial does not conflict
	})
}
