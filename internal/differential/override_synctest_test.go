//go:build synctests

package differential_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// target is a key of a user's clients, or of those with one client id.
type target struct{ user, clientID, key string }

func (r *run) set(to target, value int, until time.Time) {
	if r.mode == overridden {
		r.overrides[to], r.everSet[to] = value, append(r.everSet[to], value)
	}
	r.alter(to, admin.Alteration{Set: map[string]string{to.key: text(to.key, value)}, Until: until})
}

// alter changes an override in the first cluster, in the modes that have an operator.
func (r *run) alter(to target, a admin.Alteration) {
	if r.mode != overridden && r.mode != withReporter {
		return
	}
	if a.Entity = dynconfig.User(to.user); to.clientID != "" {
		a.Entity = a.Entity.Client(to.clientID)
	}
	first := r.clusters[0]
	first.setDown(false, first.Addrs()...)
	r.operate(first, func(adm *admin.Client) {
		out, err := adm.AlterOverrides(r.t.Context(), admin.Change{}, a)
		require.NoError(r.t, err)
		require.NoError(r.t, out[0].Err)
	})
}

func text(key string, value int) string { return dynconfig.Text(key, int32(value)) }

// wanted returns the override of a key for a client, or its own value and false.
func (r *run) wanted(a *app, key string) (int, bool) {
	for _, id := range []string{a.id, ""} {
		if value, ok := r.overrides[target{r.user(), id, key}]; ok && r.clusterIndex == 0 {
			return value, true
		}
	}
	return a.own[key], false
}

// usable reports whether a client has to apply a value. It does not ask dynconfig.Decide, which
// is under test.
func (s *situation) usable(c config, key string, value int) bool {
	switch key {
	case dynconfig.Acks:
		return value == c.own[key] || c.producer == "plain" && c.own[key] != 0
	case dynconfig.SessionTimeout:
		return s.classic() && c.producer != "transactional" && value != tooLong && value > c.own[dynconfig.HeartbeatInterval]
	case dynconfig.HeartbeatInterval:
		return s.classic() && value <= c.own[key]
	case dynconfig.CompressionType:
		return value != 0 || c.own[key] == 0
	case dynconfig.FetchMaxBytes, dynconfig.MaxPartitionFetchBytes:
		return value <= c.own[key]
	case dynconfig.FetchMaxWait:
		const halfOverhead = 5000 // of kgo.RequestTimeoutOverhead
		return s.kind != share && value != 0 && value <= c.own[key]+halfOverhead
	}
	return s.kind != share && value != 0
}

// allowed returns the values that a client may carry while it comes to rest.
func (r *run) allowed(c config, key string) (values []int) {
	for _, user := range r.users() {
		values = slices.Concat(values, r.everSet[target{user, c.id, key}], r.everSet[target{user, "", key}])
	}
	return append(slices.DeleteFunc(values, func(v int) bool { return !r.usable(c, key, v) }), c.own[key])
}

// checkOverrides checks the fields that overrides may change, and what the clients say of them.
func (r *run) checkOverrides(where string, st step, o outcome) {
	reports := r.reports()
	for id, a := range r.apps {
		where := where + ", client " + id
		require.LessOrEqual(r.t, o.refused[id], 1, "%s: joins that the coordinator refuses", where)
		r.checkRequests(where, a, st, o)
		r.checkHeartbeats(where, a, o)
		if a.status != nil {
			r.checkStates(where+", Status", a, a.status(), o)
		}
		if a.mayReport && reports != nil {
			require.Contains(r.t, reports, id, "%s: reports", where)
			r.checkStates(where+", report", a, client.Status{Overrides: reports[id]}, o)
		}
	}
}

func (r *run) checkRequests(where string, a *app, st step, o outcome) {
	for _, key := range dynconfig.Keys() {
		sent := slices.Collect(maps.Keys(o.settings[setting{a.id, key}]))
		want, isSet := r.wanted(a, key)
		known := !isSet || r.usable(a.config, key, want) // else an earlier override may stand in
		due := len(sent) > 0
		if due {
			require.Subset(r.t, r.allowed(a.config, key), sent, "%s: %s", where, key)
		}
		if key == dynconfig.SessionTimeout {
			// Only an operator's change forces a join, and only where brokers read the new value.
			due = due || st.key == key && r.classic() && r.version >= "3.2" && a.wantSession != 0 && a.wantSession != want
			if a.wantSession = 0; known {
				a.wantSession = want
			}
		}
		if known && due {
			require.Equal(r.t, want, o.carried[setting{a.id, key}], "%s: %s", where, key)
		}
	}
}

// checkHeartbeats counts those of the last window. An override adds its own to those of kgo.
func (r *run) checkHeartbeats(where string, a *app, o outcome) {
	const key = dynconfig.HeartbeatInterval
	want, isSet := r.wanted(a, key)
	if !r.usable(a.config, key, want) {
		return
	}
	n := len(slices.DeleteFunc(o.beats[a.id], func(at time.Time) bool { return time.Since(at) > window }))
	least, most := int(window.Milliseconds())/want, int(window.Milliseconds())/a.own[key]
	if isSet {
		most += least
	}
	require.True(r.t, least-1 <= n && n <= most+2, "%s: %d heartbeats, want %d to %d", where, n, least, most)
}

// checkStates checks that a client tells its overrides, and the values that its requests carry.
func (r *run) checkStates(where string, a *app, s client.Status, o outcome) {
	for _, key := range dynconfig.Keys() {
		state, _ := s.Override(key)
		where := fmt.Sprintf("%s: %s is %+v", where, key, state)
		carried, sent := o.carried[setting{a.id, key}]
		if sent {
			require.Equal(r.t, text(key, carried), cmp.Or(state.InForce, text(key, a.own[key])), where)
		}
		if strings.HasPrefix(key, "fetch.") && o.assignments[a.id] == "0 partitions" {
			continue // it fetches nothing, and a new value stays pending
		}
		want, isSet := r.wanted(a, key)
		if !isSet {
			require.Empty(r.t, state.Value, where)
			require.Equal(r.t, sent && carried != want, state.State != "", where)
			continue
		}
		require.Equal(r.t, text(key, want), state.Value, where)
		require.Equal(r.t, r.usable(a.config, key, want) && (!sent || carried == want), state.State == pushconfig.Applied, where)
		if key != dynconfig.SessionTimeout || !r.classic() {
			require.NotEqual(r.t, pushconfig.Pending, state.State, where)
		}
	}
}

// reports returns the overrides in the report of each client, nil if there are no reports to read.
func (r *run) reports() map[string][]pushconfig.Override {
	if r.mode == bare || r.mode == bareAgain || r.transport != "topics" || r.cluster().allowReports != nil {
		return nil
	}
	byID := map[string][]pushconfig.Override{}
	r.operate(r.cluster(), func(adm *admin.Client) {
		all, err := adm.Reports(r.t.Context())
		require.NoError(r.t, err)
		slices.SortFunc(all.Clients, func(x, y admin.ClientReport) int { return x.At.Compare(y.At) })
		for _, report := range all.Clients {
			byID[report.ClientID] = report.Overrides
		}
	})
	return byID
}
