//go:build synctests

package admin_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

var historySeeds = flag.Uint64("history.seeds", 1, "run this `number` of random histories")

// place is what an override is set for.
type place struct {
	entity dynconfig.Entity
	key    string
}

// wanted is what the model says of a place. Its values are text, "" for the client's own.
type wanted struct {
	standing string
	tried    bool // there is a trial
	trial    string
	percent  int
	until    time.Time
}

func (w wanted) running() bool {
	return w.tried && (w.until.IsZero() || time.Now().Before(w.until))
}

// model is a random history, and what clients have to do about it.
type model struct {
	*testcluster.Cluster
	r         *rand.Rand
	clients   []*client.Client
	set       map[place]wanted
	before    []map[place]wanted // of each change: all that was set
	suspended bool
	log       string
}

// own are the values of a client without overrides.
var own = map[string]string{dynconfig.FetchMinBytes: "1", dynconfig.FetchMaxWait: "5000"}

func (m *model) start() *client.Client {
	cl := m.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.ConsumeTopics("orders")})
	go testcluster.Poll(cl.Client)
	return cl
}

// want returns the value that a client has to have now.
func (m *model) want(cl *client.Client, key string) string {
	for _, e := range []dynconfig.Entity{everyone.Client("orders"), everyone} {
		w := m.set[place{e, key}]
		if w.running() && (&dynconfig.Trial{Percent: w.percent}).Covers(cl.Status().Instance) {
			return cmp.Or(w.trial, own[key])
		}
		if w.standing != "" {
			return w.standing
		}
	}
	return own[key]
}

func (m *model) check() {
	m.T.Helper()
	for i, cl := range m.clients {
		for key, value := range own {
			want := value
			if !m.suspended {
				want = m.want(cl, key)
			}
			got := value
			if o, ok := cl.Status().Override(key); ok {
				got = o.InForce
			}
			require.Equal(m.T, want, got, "%s of client %d at %s after%s\n%+v", key, i, time.Now().Format(time.TimeOnly), m.log, cl.Status())
		}
	}
}

// alter makes a random change, and notes what stood before it.
func (m *model) alter() {
	a := admin.Alteration{Entity: everyone, Set: make(map[string]string)}
	if m.r.IntN(2) == 0 {
		a.Entity = everyone.Client("orders")
	}
	if m.r.IntN(2) == 0 {
		a.Percent = 1 + m.r.IntN(99)
	}
	if m.r.IntN(2) == 0 {
		a.Until = time.Now().Truncate(minute).Add(time.Duration(2+m.r.IntN(10))*minute + 30*time.Second)
	}
	next, refused := maps.Clone(m.set), false
	for key := range own {
		p := place{a.Entity, key}
		w, value := next[p], strconv.Itoa(5001+m.r.IntN(5000))
		switch m.r.IntN(3) {
		case 0:
			continue
		case 1:
			a.Delete, value = append(a.Delete, key), ""
		case 2:
			a.Set[key] = value
		}
		refused = refused || !a.Until.IsZero() && w.running() && w.trial != value
		if a.Percent == 0 && a.Until.IsZero() {
			w = wanted{standing: value}
		} else {
			w = wanted{w.standing, true, value, a.Percent, a.Until}
		}
		next[p] = w
	}
	_, err := m.Admin.AlterOverrides(m.T.Context(), m.note("alter %v", a), a)
	if refused {
		require.ErrorContains(m.T, err, "would be lost")
		return
	}
	require.NoError(m.T, err)
	m.set = next
}

// note returns a change whose reason is its number.
func (m *model) note(format string, args ...any) admin.Change {
	m.log += fmt.Sprintf("\n%s %d ", time.Now().Format(time.TimeOnly), len(m.before)) + fmt.Sprintf(format, args...)
	m.before = append(m.before, maps.Clone(m.set))
	return admin.Change{Reason: strconv.Itoa(len(m.before) - 1)}
}

func (m *model) undo() {
	h, err := m.Admin.History(m.T.Context())
	require.NoError(m.T, err)
	h = slices.DeleteFunc(h, func(e dynconfig.Event) bool { return e.Header != nil })
	if len(h) == 0 {
		return
	}
	e := h[m.r.IntN(min(len(h), 3))]
	change, err := strconv.Atoi(e.Reason)
	require.NoError(m.T, err)
	c := m.note("undo %d", change)
	undone, err := m.Admin.Undo(m.T.Context(), c, e.ID)
	if _, ok := errors.AsType[*cfgerrors.ConflictError](err); ok && e.ID != h[0].ID {
		m.log += ": refused"
		return
	}
	require.NoError(m.T, err, m.log)
	for _, one := range undone {
		for _, o := range one.Overrides {
			p := place{o.Entity, o.Key}
			m.set[p] = m.before[change][p]
		}
	}
}

func (m *model) confirm() {
	for p, w := range m.set {
		if w.running() {
			_, err := m.Admin.Confirm(m.T.Context(), m.note("confirm %v", p), p.entity, p.key)
			require.NoError(m.T, err)
			m.set[p] = wanted{standing: w.trial}
			return
		}
	}
}

func (m *model) step() {
	switch m.r.IntN(12) {
	case 0:
		m.suspended = !m.suspended
		require.NoError(m.T, m.Admin.Suspend(m.T.Context(), admin.Change{}, m.suspended))
		m.log += fmt.Sprint("\nsuspended ", m.suspended)
	case 1:
		m.log += "\ncompact"
		m.Compact()
	case 2:
		m.log += "\nrestart"
		i := m.r.IntN(len(m.clients))
		m.clients[i].Close()
		m.clients[i] = m.start()
	case 3:
		m.log += "\nlost connections"
		m.Unreachable.Store(true)
		m.alter()
		time.Sleep(time.Duration(m.r.IntN(5)) * minute)
		m.Unreachable.Store(false)
	case 4:
		m.log += "\nabandoned change"
		abandonTransaction(m.Cluster, dynconfig.Override{Entity: everyone, Key: dynconfig.FetchMinBytes, Setting: dynconfig.Setting{Standing: new("77")}})
	case 5, 6, 7:
		m.undo()
	case 8:
		m.confirm()
	default:
		m.alter()
	}
}

// After every step of a random history each client has what the topic says for it at that
// time, and nothing else.
func TestClientsFollowEveryHistory(t *testing.T) {
	for seed := range *historySeeds {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &model{Cluster: testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{Interval: minute}), r: rand.New(rand.NewPCG(seed, 0)), set: make(map[place]wanted)}
				for range 2 {
					m.clients = append(m.clients, m.start())
				}
				for range 25 {
					time.Sleep(minute)
					m.step()
					// An interval, and the next look at what requests carry. No trial ends at :25.
					time.Sleep(time.Until(time.Now().Add(2*minute + 40*time.Second).Truncate(minute).Add(25 * time.Second)))
					m.check()
					time.Sleep(time.Duration(m.r.IntN(3)) * minute)
				}
			})
		})
	}
}
