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

var (
	historySeeds = flag.Uint64("history.seeds", 1, "run this `number` of random histories")
	historyFrom  = flag.Uint64("history.from", 0, "the first seed")
)

// overrideKey identifies an override.
type overrideKey struct {
	entity dynconfig.Entity
	key    string
}

// modelSetting is the expected state of one override. An empty value stands for the configured value.
type modelSetting struct {
	permanent string
	hasTrial  bool
	trial     string
	percent   int
	until     time.Time
}

func (s modelSetting) running() bool {
	return s.hasTrial && (s.until.IsZero() || time.Now().Before(s.until))
}

// model makes random changes to a cluster, and tracks the values that its clients should use.
type model struct {
	*testcluster.Cluster
	rand       *rand.Rand
	clients    []*client.Client
	settings   map[overrideKey]modelSetting
	before     []map[overrideKey]modelSetting // by change number, a copy of settings from before the change
	unconfirms []string                       // the reasons of the changes that have undone a confirmation
	suspended  bool
	log        string
}

// configuredValues are the values of a client without overrides.
var configuredValues = map[string]string{dynconfig.FetchMinBytes: "1", dynconfig.FetchMaxWait: "5000"}

func (m *model) startClient() *client.Client {
	cl := m.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.ConsumeTopics("orders")})
	go testcluster.Poll(cl.Client)
	return cl
}

// want returns the value that should be effective for a client now.
func (m *model) want(cl *client.Client, key string) string {
	for _, e := range []dynconfig.Entity{anonymousUser.Client("orders"), anonymousUser} {
		s := m.settings[overrideKey{e, key}]
		if s.running() && (&dynconfig.Trial{Percent: s.percent}).Covers(cl.Status().Instance) {
			return cmp.Or(s.trial, configuredValues[key])
		}
		if s.permanent != "" {
			return s.permanent
		}
	}
	return configuredValues[key]
}

func (m *model) check() {
	m.T.Helper()
	for i, cl := range m.clients {
		for key, value := range configuredValues {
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

// alter makes a random change to both the cluster and the model.
func (m *model) alter() {
	a := admin.Alteration{Entity: anonymousUser, Set: make(map[string]string)}
	if m.rand.IntN(2) == 0 {
		a.Entity = anonymousUser.Client("orders")
	}
	if m.rand.IntN(2) == 0 {
		a.Percent = 1 + m.rand.IntN(99)
	}
	if m.rand.IntN(2) == 0 {
		// Trials end at 30 seconds past the minute, so that none ends during a check.
		a.Until = time.Now().Truncate(minute).Add(time.Duration(2+m.rand.IntN(10))*minute + 30*time.Second)
	}
	next := maps.Clone(m.settings)
	wantRefusal := false
	for _, key := range slices.Sorted(maps.Keys(configuredValues)) {
		target := overrideKey{a.Entity, key}
		s := next[target]
		value := strconv.Itoa(5001 + m.rand.IntN(5000)) // above both configured values
		switch m.rand.IntN(3) {
		case 0:
			continue
		case 1:
			a.Delete = append(a.Delete, key)
			value = ""
		case 2:
			a.Set[key] = value
		}
		wantRefusal = wantRefusal || !a.Until.IsZero() && s.running() && s.trial != value
		if a.Percent == 0 && a.Until.IsZero() {
			s = modelSetting{permanent: value}
		} else {
			s = modelSetting{s.permanent, true, value, a.Percent, a.Until}
		}
		next[target] = s
	}
	_, err := m.Admin.AlterOverrides(m.T.Context(), m.recordChange("alter %v", a), a)
	if wantRefusal {
		require.ErrorContains(m.T, err, "would be lost")
		return
	}
	require.NoError(m.T, err, "at %s after%s", time.Now().Format(time.TimeOnly), m.log)
	m.settings = next
}

// recordChange logs a change and saves the settings from before it. The reason of the returned Change is the
// change's number.
func (m *model) recordChange(format string, args ...any) admin.Change {
	m.log += fmt.Sprintf("\n%s %d ", time.Now().Format(time.TimeOnly), len(m.before)) + fmt.Sprintf(format, args...)
	m.before = append(m.before, maps.Clone(m.settings))
	return admin.Change{Reason: strconv.Itoa(len(m.before) - 1)}
}

func (m *model) undo() {
	h, err := m.Admin.History(m.T.Context())
	require.NoError(m.T, err)
	h = slices.DeleteFunc(h, func(e dynconfig.Event) bool { return e.Header != nil })
	if len(h) == 0 {
		return
	}
	e := h[m.rand.IntN(min(len(h), 3))]
	changeNumber, err := strconv.Atoi(e.Reason)
	require.NoError(m.T, err)
	if slices.Contains(m.unconfirms, e.Reason) {
		return // it has several records for one key, and compaction may have kept only the last
	}
	c := m.recordChange("undo %d", changeNumber)
	undone, err := m.Admin.Undo(m.T.Context(), c, e.ID)
	if _, ok := errors.AsType[*cfgerrors.ConflictError](err); ok && e.ID != h[0].ID {
		m.log += ": refused"
		return
	}
	require.NoError(m.T, err, m.log)
	current := maps.Clone(m.settings)
	for _, result := range undone {
		for _, o := range result.Overrides {
			target := overrideKey{o.Entity, o.Key}
			before, after := m.before[changeNumber][target], current[target]
			if !e.IsUndo && before.running() && !after.running() && after.permanent == before.trial && after.permanent != before.permanent {
				before = withoutConfirmedTrial(before, o.Trial)
				m.unconfirms = append(m.unconfirms, c.Reason)
			}
			m.settings[target] = before
		}
	}
}

// withoutConfirmedTrial returns the setting after the undo of a confirmation, which ends the confirmed trial too. A trial
// that it had replaced returns only if compaction has kept that step, so the model takes such a trial from the result.
func withoutConfirmedTrial(confirmed modelSetting, stored *dynconfig.Trial) modelSetting {
	s := modelSetting{permanent: confirmed.permanent}
	if stored == nil {
		return s
	}
	if value := *cmp.Or(stored.Value, new("")); value != confirmed.trial {
		s = modelSetting{s.permanent, true, value, stored.Percent, stored.Until}
	}
	return s
}

func (m *model) confirm() {
	byText := func(a, b overrideKey) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) } // so that a seed fixes the history
	for _, target := range slices.SortedFunc(maps.Keys(m.settings), byText) {
		if s := m.settings[target]; s.running() {
			_, err := m.Admin.Confirm(m.T.Context(), m.recordChange("confirm %v", target), target.entity, target.key)
			require.NoError(m.T, err)
			m.settings[target] = modelSetting{permanent: s.trial}
			return
		}
	}
}

func (m *model) step() {
	switch m.rand.IntN(12) {
	case 0:
		m.suspended = !m.suspended
		require.NoError(m.T, m.Admin.Suspend(m.T.Context(), admin.Change{}, m.suspended))
		m.log += fmt.Sprint("\nsuspended ", m.suspended)
	case 1:
		m.log += "\ncompact"
		m.Compact()
	case 2:
		m.log += "\nrestart"
		i := m.rand.IntN(len(m.clients))
		m.clients[i].Close()
		m.clients[i] = m.startClient()
	case 3:
		m.log += "\nlost connections"
		m.Unreachable.Store(true)
		m.alter()
		time.Sleep(time.Duration(m.rand.IntN(5)) * minute)
		m.Unreachable.Store(false)
	case 4:
		m.log += "\nabandoned change"
		abandonTransaction(m.Cluster, dynconfig.Override{Entity: anonymousUser, Key: dynconfig.FetchMinBytes, Setting: dynconfig.Setting{Standing: new("77")}})
	case 5, 6, 7:
		m.undo()
	case 8:
		m.confirm()
	default:
		m.alter()
	}
}

// After every step of a random history, each client's effective values must match the model.
func TestClientsFollowEveryHistory(t *testing.T) {
	for i := range *historySeeds {
		seed := *historyFrom + i
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &model{
					Cluster:  testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{Interval: minute}),
					rand:     rand.New(rand.NewPCG(seed, 0)),
					settings: make(map[overrideKey]modelSetting),
				}
				for range 2 {
					m.clients = append(m.clients, m.startClient())
				}
				for range 25 {
					time.Sleep(minute)
					m.step()
					// Wait for the next poll, and for the client to check which values its requests carry.
					// Stop at 25 seconds past the minute, when no trial ends.
					time.Sleep(time.Until(time.Now().Add(2*minute + 40*time.Second).Truncate(minute).Add(25 * time.Second)))
					m.check()
					time.Sleep(time.Duration(m.rand.IntN(3)) * minute)
				}
			})
		})
	}
}
