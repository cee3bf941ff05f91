//go:build synctests

package serve

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestTheHistoryFollowsATrialOfTwoKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, _ := newCluster(t)
		read, _ := runReader(t, open(), adm, "")
		trial := admin.Alteration{Entity: dynconfig.User("svc"), Set: map[string]string{"acks": "all", "compression.type": "zstd"}}
		for _, step := range []struct {
			percent int
			length  time.Duration
		}{{10, time.Minute}, {50, 5 * time.Minute}} {
			trial.Percent, trial.Until = step.percent, time.Now().Add(step.length)
			_, err := adm.AlterOverrides(t.Context(), admin.Change{}, trial)
			require.NoError(t, err)
		}
		time.Sleep(2 * time.Minute)
		got := read("/history")
		assert.Equal(t, 4, strings.Count(got, "also reverts 1 other override ends the whole trial"), got)
		assert.NotRegexp(t, "superseded|ended", got)

		trial.Entity = dynconfig.User("billing")
		for _, trial.Percent = range []int{10, 50} {
			_, err := adm.AlterOverrides(t.Context(), admin.Change{}, trial)
			require.NoError(t, err)
		}
		_, err := adm.Confirm(t.Context(), admin.Change{}, trial.Entity)
		require.NoError(t, err)
		for range 2 { // also after the trial would have ended
			got = read("/history?q=billing")
			assert.Equal(t, 4, strings.Count(got, "superseded by a later change"), got)
			assert.Equal(t, 2, strings.Count(got, "kcfg undo"), got)
			assert.NotContains(t, got, "partly")
			time.Sleep(3 * time.Minute)
		}
	})
}

// The oracle is a preview of each undo, after random changes.
func TestTheHistoryOffersExactlyTheUndosThatWork(t *testing.T) {
	svc := dynconfig.User("svc")
	entities := []dynconfig.Entity{svc, svc.Client("orders"), dynconfig.User("other").Client("mail")}
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			_, adm, _ := newCluster(t)
			random := rand.New(rand.NewPCG(seed, 0))
			for range 16 {
				events, err := adm.History(t.Context())
				require.NoError(t, err)
				entity := entities[random.IntN(len(entities))]
				switch random.IntN(7) { // a refused change is as good as none
				case 0:
					_, _ = adm.Confirm(t.Context(), admin.Change{}, entity)
				case 1:
					_, _ = adm.Undo(t.Context(), admin.Change{}, events[random.IntN(min(3, len(events)))].ID)
				default:
					a := admin.Alteration{Set: map[string]string{"fetch.min.bytes": fmt.Sprint(2 + random.IntN(4)/3)}}
					if random.IntN(4) > 0 {
						a.Percent, a.Until = 1+random.IntN(99), time.Now().Add(150*time.Second)
					}
					var all []admin.Alteration
					for _, a.Entity = range entities {
						if a.Entity == entity || random.IntN(2) == 0 {
							all = append(all, a)
						}
					}
					_, _ = adm.AlterOverrides(t.Context(), admin.Change{}, all...)
				}
				time.Sleep(time.Minute)
				checkUndoCommands(t, adm, seed)
			}
		})
	}
}

func checkUndoCommands(t *testing.T, adm *admin.Client, seed uint64) {
	t.Helper()
	snapshot, err := adm.Snapshot(t.Context())
	require.NoError(t, err)
	events, err := snapshot.History()
	require.NoError(t, err)
	rows := new(team).historyRows(events, adm.Now())
	var table string
	for _, r := range rows {
		if r.Key != "" {
			table += fmt.Sprintln(r.ID, r.Entity, *orNone(r.Before), "->", *orNone(r.After), "|", r.State, r.Undo, r.UndoPart)
		}
	}
	for _, r := range rows {
		if r.Key == "" || strings.HasPrefix(r.State, "undoes") {
			continue
		}
		reverted := func(match func(dynconfig.Target) bool) (n int, hasRow bool) {
			altered, _ := snapshot.Preview(t.Context(), admin.Change{}, admin.UndoPartEdit(r.ID, match))
			for _, a := range altered {
				if a.Err == nil && len(a.Overrides) > 0 {
					n, hasRow = n+1, hasRow || a.Entity == r.Entity
				}
			}
			return n, hasRow
		}
		whole, works := reverted(func(dynconfig.Target) bool { return true })
		part, partWorks := reverted(func(o dynconfig.Target) bool {
			return o.Entity == r.Entity || r.ClientID == nil && o.Entity.User() == r.User
		})
		where := fmt.Sprintf("seed %d, change %d of %s at %s\n%s", seed, r.ID, r.Entity, adm.Now(), table)
		require.Equal(t, works, r.Undo != "", where)
		require.Equal(t, partWorks && part != whole, r.UndoPart != "", where)
		if works {
			require.Equal(t, whole-1, r.Others, where)
		}
		if r.UndoPart != "" {
			require.Equal(t, part-1, r.OthersInPart, where)
			require.Equal(t, r.ClientID != nil, strings.Contains(r.UndoPart, "--client-id"), where)
			require.Contains(t, r.UndoPart, fmt.Sprintf("kcfg undo %d --user %s", r.ID, r.User))
		}
	}
}

func orNone(setting *string) *string {
	if setting == nil {
		return new("none")
	}
	return setting
}

func TestTheHistorySaysThatOnlyAReasonHasChanged(t *testing.T) {
	value, now := dynconfig.Setting{Standing: new("900")}, time.Now()
	expired := dynconfig.Setting{Standing: value.Standing, Trial: &dynconfig.Trial{Value: new("50"), Until: now.Add(-time.Hour)}}
	running := dynconfig.Setting{Standing: value.Standing, Trial: &dynconfig.Trial{Value: new("50"), Until: now.Add(time.Hour)}}
	for name, tt := range map[string]struct {
		before       dynconfig.Setting
		isReasonOnly bool
	}{
		"the same value":         {value, true},
		"after an expired trial": {expired, true},
		"the end of a trial":     {running, false},
	} {
		o := dynconfig.Override{Entity: dynconfig.User("svc"), Key: "fetch.max.wait.ms", Setting: value, Before: tt.before, ReasonEdited: true}
		reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
		reader.teams[0].history = reader.teams[0].historyRows([]dynconfig.Event{{ID: 7, At: now, Overrides: []dynconfig.Override{o}}}, now)
		reader.rebuildModel(t.Context())
		page := get(t, newHandler(reader), "/history").Body.String()
		assert.Equal(t, tt.isReasonOnly, strings.Contains(page, "only the reason changed"), name)
		assert.Equal(t, !tt.isReasonOnly, strings.Contains(page, "&rarr;"), name)
		assert.Contains(t, page, "kcfg undo 7", name)
	}
}
