//go:build synctests

package cli

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

var (
	agreeSeeds = flag.Uint64("agree.seeds", 1, "run this `number` of random change sequences")
	agreeSteps = flag.Int("agree.steps", 5, "make this `number` of changes in each sequence")
)

// Each step makes a change, checks the views while no client can poll, and checks them again after all
// clients have applied the change.
const (
	frozenFor  = 6 * time.Second // longer than the web UI's refresh
	stepLength = 80 * time.Second
)

func TestCommandsAPIAndMetricsAgreeWithTheRequestsAtTheBroker(t *testing.T) {
	for seed := range *agreeSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := &consistencyTest{
					liveFleet: newLiveFleet(t),
					rand:      rand.New(rand.NewPCG(seed, 1)),
					setFor:    make(map[string]dynconfig.Entity),
					trialEnds: make(map[int]bool),
				}
				moved := 0
				// A short sequence may consist of trials that select no client.
				for a.steps < *agreeSteps || moved == 0 && a.steps < 14 {
					if a.step() {
						moved++
					}
					require.False(t, t.Failed())
				}
				assert.Positive(t, moved, "steps that changed a request")
			})
		})
	}
}

// consistencyTest makes random changes and checks that the commands, the HTTP API and the metrics agree with
// the requests that the broker receives.
type consistencyTest struct {
	*liveFleet

	rand      *rand.Rand
	suspended bool
	// Each numeric value is set only once, so a request shows which override won.
	setFor    map[string]dynconfig.Entity
	steps     int
	trialEnds map[int]bool // steps in which a trial may end
}

// step runs one step and reports whether the clients' requests changed.
func (a *consistencyTest) step() bool {
	end := time.Now().Add(stepLength)
	a.steps++
	before := a.requestValues()

	a.frozen.Store(true)
	a.randomChange()
	time.Sleep(frozenFor)
	codeWhileFrozen, _ := a.check()
	a.frozen.Store(false)

	time.Sleep(time.Until(end))
	code, applied := a.check()
	assert.Equal(a, exitOK, code, "status after all clients have followed")
	want := make(map[dynconfig.Target]int)
	for field, value := range a.requestValues() {
		if entity, ok := a.setFor[value]; ok {
			want[dynconfig.Target{Entity: entity, Key: field.key}]++
		}
	}
	maps.DeleteFunc(applied, func(t dynconfig.Target, n int) bool { return n == 0 || t.Key == dynconfig.Acks })
	assert.Equal(a, want, applied, "clients per override")

	moved := !maps.Equal(before, a.requestValues())
	if moved && !a.trialEnds[a.steps] {
		assert.Equal(a, exitTimedOut, codeWhileFrozen, "status before the clients have followed")
	}
	return moved
}

func (a *consistencyTest) randomChange() {
	user := dynconfig.User("alice")
	change := admin.Alteration{Entity: []dynconfig.Entity{user, user.Client("orders"), user.Client("billing")}[a.rand.IntN(3)]}
	key := []string{dynconfig.Acks, dynconfig.FetchMinBytes, dynconfig.SessionTimeout}[a.rand.IntN(3)]
	value := []string{"1", "all"}[a.rand.IntN(2)]
	if key != dynconfig.Acks {
		value = strconv.Itoa(50_000 + a.steps)
		a.setFor[value] = change.Entity
	}
	change.Set = map[string]string{key: value}
	stored, err := a.admin.Overrides(a.Context())
	require.NoError(a, err)

	switch n := a.rand.IntN(10); {
	case n == 0 || a.suspended && n < 5:
		a.suspended = !a.suspended
		a.Log("suspended:", a.suspended)
		require.NoError(a, a.admin.Suspend(a.Context(), admin.Change{}, a.suspended))
		return
	case n == 1:
		a.Log("undo:", a.run("undo", "--yes").code) // there may be nothing to undo
		return
	case n < 4 && len(stored.All) > 0:
		o := stored.All[a.rand.IntN(len(stored.All))]
		change = admin.Alteration{Entity: o.Entity, Delete: []string{o.Key}}
	case n < 6:
		change.Percent = 50
	case n < 7:
		change.Until = time.Now().Add(2*stepLength + 2*frozenFor)
		a.trialEnds[a.steps+2] = true
	}
	_, err = a.admin.AlterOverrides(a.Context(), admin.Change{}, change)
	a.Logf("%+v: %v", change, err) // a trial may be refused while another one runs
}

// check compares all views with the requests and with each other. It returns the exit code of
// "kcfg status", and how many clients have applied each override.
func (a *consistencyTest) check() (code int, applied map[dynconfig.Target]int) {
	a.checkSearches()
	code, counts := a.statusCounts()
	var page struct {
		Rows []struct {
			User, Key string
			ClientID  *string
			Clients   map[string]int
		}
	}
	a.decode(a.get("/api/overrides"), &page)
	metrics := a.get("/metrics")
	fromAPI := make(map[dynconfig.Target]stateCounts)
	applied = make(map[dynconfig.Target]int)
	for _, row := range page.Rows {
		target := dynconfig.Target{Entity: dynconfig.User(row.User), Key: row.Key}
		if row.ClientID != nil {
			target.Entity = target.Entity.Client(*row.ClientID)
		}
		if n := (stateCounts{row.Clients["applied"], row.Clients["pending"]}); n != (stateCounts{}) {
			fromAPI[target] = n
		}
		applied[target] = row.Clients["applied"]
		id, _ := target.Entity.ClientID()
		for _, state := range []string{"applied", "pending"} {
			assert.Contains(a, metrics, fmt.Sprintf("kcfg_overrides{client_id=%q,key=%q,state=%q,user=%q} %d\n", id, row.Key, state, row.User, row.Clients[state]))
		}
	}
	assert.Equal(a, counts, fromAPI, "status and /api/overrides")
	return code, applied
}

type stateCounts struct{ applied, pending int }

func (a *consistencyTest) statusCounts() (code int, counts map[dynconfig.Target]stateCounts) {
	var status struct {
		Overrides []struct {
			Entity  []struct{ Name string }
			Key     string
			Applied int
			Others  map[string]int
		}
	}
	r := a.run("status", "-o", "json")
	a.decode(r.out, &status)
	counts = make(map[dynconfig.Target]stateCounts)
	for _, o := range status.Overrides {
		target := dynconfig.Target{Entity: dynconfig.User(o.Entity[0].Name), Key: o.Key}
		if len(o.Entity) > 1 {
			target.Entity = target.Entity.Client(o.Entity[1].Name)
		}
		n := stateCounts{applied: o.Applied}
		for state, clients := range o.Others {
			if strings.HasPrefix(state, "pending") {
				n.pending += clients
			}
		}
		if n != (stateCounts{}) {
			counts[target] = n
		}
	}
	return r.code, counts
}

// checkSearches checks that a search for each value in the requests finds exactly the clients that sent the
// value.
func (a *consistencyTest) checkSearches() {
	type found struct{ Software string }
	want := make(map[string][]found)
	for field, value := range a.requestValues() {
		if field.key == dynconfig.Acks {
			value = strconv.Quote(value)
		}
		search := field.key + " == " + value
		want[search] = append(want[search], found{field.software})
	}
	for search, clients := range want {
		var command struct{ Clients []found }
		a.decode(a.mustRun("clients", "--where", search, "-o", "json"), &command)
		assert.ElementsMatch(a, clients, command.Clients, "clients --where %s", search)
		var page struct{ Rows []found }
		a.decode(a.get("/api/clients?q="+url.QueryEscape(search)), &page)
		assert.ElementsMatch(a, clients, page.Rows, "/api/clients for %s", search)
	}
}

func (a *consistencyTest) decode(text string, into any) {
	require.NoError(a, json.Unmarshal([]byte(text), into), text)
}
