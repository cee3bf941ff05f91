//go:build synctests

package serve

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestTheHistoryShowsWhichChangeEndedATrial(t *testing.T) {
	svc := dynconfig.User("svc")
	permanent := admin.Alteration{Entity: svc, Set: map[string]string{"fetch.min.bytes": "2"}}
	for name, tt := range map[string]struct {
		before   []admin.Alteration
		end      admin.Alteration
		isUndone bool
	}{
		"a removal":           {end: admin.Alteration{Entity: svc, Delete: []string{"fetch.min.bytes"}}},
		"the permanent value": {before: []admin.Alteration{permanent}, end: permanent},
		"an undone ending":    {before: []admin.Alteration{permanent}, end: permanent, isUndone: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			open, adm, _ := newCluster(t)
			trial := admin.Alteration{Entity: svc, Set: map[string]string{"fetch.min.bytes": "3"}, Until: time.Now().Add(2 * time.Minute)}
			for _, a := range append(tt.before, trial, tt.end) {
				_, err := adm.AlterOverrides(t.Context(), admin.Change{}, a)
				require.NoError(t, err)
			}
			if tt.isUndone {
				events, err := adm.History(t.Context())
				require.NoError(t, err)
				_, err = adm.Undo(t.Context(), admin.Change{}, events[0].ID)
				require.NoError(t, err)
			}
			read, _ := runReader(t, open(), adm, "")
			for range 2 { // also after the planned end
				got := read("/history")
				if tt.isUndone {
					assert.Contains(t, got, "undone", name)
					assert.NotContains(t, got, "ended the trial", name)
				} else {
					assert.Contains(t, got, "ended the trial", name)
					assert.NotContains(t, got, "undone", name)
				}
				time.Sleep(2 * time.Minute)
			}
		})
	}
}
