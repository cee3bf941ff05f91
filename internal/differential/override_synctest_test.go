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

// target identifies an override. An empty clientID means all clients of the user.
type target struct{ user, clientID, key string }

func (r *run) setOverride(to target, value int, until time.Time) {
	if r.mode == overridden {
		r.overrides[to] = value
		r.everSet[to] = append(r.everSet[to], value)
	}
	r.alterOverride(to, admin.Alteration{Set: map[string]string{to.key: formatValue(to.key, value)}, Until: until})
}

// alterOverride changes an override in the first cluster, in the modes that have an operator.
func (r *run) alterOverride(to target, a admin.Alteration) {
	if r.mode != overridden && r.mode != withReporter {
		return
	}
	a.Entity = dynconfig.User(to.user)
	if to.clientID != "" {
		a.Entity = a.Entity.Client(to.clientID)
	}
	firstCluster := r.clusters[0]
	firstCluster.setDown(false, firstCluster.Addrs()...)
	r.withAdmin(firstCluster, func(adm *admin.Client) {
		out, err := adm.AlterOverrides(r.t.Context(), admin.Change{}, a)
		require.NoError(r.t, err)
		require.NoError(r.t, out[0].Err)
	})
}

// replaceOverrides replaces the subject's overrides in one change.
func (r *run) replaceOverrides(before, after values) {
	change := admin.Alteration{Set: map[string]string{}}
	for key, value := range after {
		change.Set[key] = formatValue(key, value)
	}
	for key := range before {
		if _, kept := after[key]; !kept {
			change.Delete = append(change.Delete, key)
		}
	}
	if !maps.Equal(before, after) {
		r.alterOverride(target{user: r.user(), clientID: subjectID}, change)
	}
}

func formatValue(key string, value int) string { return dynconfig.Text(key, int32(value)) }

// desiredValue returns a client's override for a key and true, or its configured value and false.
func (r *run) desiredValue(a *app, key string) (int, bool) {
	for _, id := range []string{a.id, ""} {
		if value, ok := r.overrides[target{r.user(), id, key}]; ok && r.clusterIndex == 0 {
			return value, true
		}
	}
	return a.configured[key], false
}

// mustApply reports whether a client must apply a value. It does not call dynconfig.Decide, which is under
// test.
func (s *situation) mustApply(c config, key string, value int) bool {
	switch key {
	case dynconfig.Acks:
		return value == c.configured[key] || c.producer == "plain" && c.configured[key] != 0
	case dynconfig.SessionTimeout:
		return s.isClassicGroup() && c.producer != "transactional" && value != excessiveSessionTimeout && value > c.configured[dynconfig.HeartbeatInterval]
	case dynconfig.HeartbeatInterval:
		return s.isClassicGroup() && value <= c.configured[key]
	case dynconfig.CompressionType:
		return value != 0 || c.configured[key] == 0
	case dynconfig.FetchMaxBytes, dynconfig.MaxPartitionFetchBytes:
		return value <= c.configured[key]
	case dynconfig.FetchMaxWait:
		const halfOverheadMillis = 5000 // half of kgo.RequestTimeoutOverhead
		return s.kind != share && value != 0 && value <= c.configured[key]+halfOverheadMillis
	}
	return s.kind != share && value != 0
}

// allowedValues returns the values that a client's requests may carry while the client settles.
func (r *run) allowedValues(c config, key string) (values []int) {
	for _, user := range r.users() {
		values = slices.Concat(values, r.everSet[target{user, c.id, key}], r.everSet[target{user, "", key}])
	}
	return append(slices.DeleteFunc(values, func(v int) bool { return !r.mustApply(c, key, v) }), c.configured[key])
}

// checkOverrides checks the request fields that overrides may change, and the override states in each
// client's Status and report.
func (r *run) checkOverrides(where string, st step, o outcome) {
	reports := r.reportedOverrides()
	for id, a := range r.apps {
		where := where + ", client " + id
		require.LessOrEqual(r.t, o.refusedJoins[id], 1, "%s: joins that the coordinator refuses", where)
		r.checkRequests(where, a, st, o)
		r.checkHeartbeats(where, a, o)
		if a.status != nil {
			r.checkStates(where+", Status", a, a.status(), o)
		}
		if reports != nil {
			require.Contains(r.t, reports, id, "%s: reports", where)
			r.checkStates(where+", report", a, client.Status{Overrides: reports[id]}, o)
		}
	}
}

func (r *run) checkRequests(where string, a *app, st step, o outcome) {
	for _, key := range dynconfig.Keys() {
		sent := slices.Collect(maps.Keys(o.settings[setting{a.id, key}]))
		want, isSet := r.desiredValue(a, key)
		valueIsKnown := !isSet || r.mustApply(a.config, key, want) // otherwise, the client may fall back to an earlier override
		mustBeSent := len(sent) > 0
		if mustBeSent {
			require.Subset(r.t, r.allowedValues(a.config, key), sent, "%s: %s", where, key)
		}
		if key == dynconfig.SessionTimeout {
			// Only a change of the override forces a rejoin, and only on brokers that read the new value.
			mustBeSent = mustBeSent || st.key == key && r.isClassicGroup() && r.version >= "3.2" && a.wantSession != 0 && a.wantSession != want
			a.wantSession = 0
			if valueIsKnown {
				a.wantSession = want
			}
		}
		if valueIsKnown && mustBeSent {
			require.Equal(r.t, want, o.carried[setting{a.id, key}], "%s: %s", where, key)
		}
	}
}

// checkHeartbeats checks the number of heartbeats in the last window. An override sends its heartbeats in
// addition to kgo's.
func (r *run) checkHeartbeats(where string, a *app, o outcome) {
	const key = dynconfig.HeartbeatInterval
	want, isSet := r.desiredValue(a, key)
	if !r.mustApply(a.config, key, want) {
		return
	}
	n := len(slices.DeleteFunc(o.heartbeats[a.id], func(at time.Time) bool { return time.Since(at) > window }))
	minCount := int(window.Milliseconds()) / want
	maxCount := int(window.Milliseconds()) / a.configured[key]
	if isSet {
		maxCount += minCount
	}
	require.True(r.t, minCount-1 <= n && n <= maxCount+2, "%s: %d heartbeats, want %d to %d", where, n, minCount, maxCount)
}

// checkStates checks that a status lists the client's overrides and the values that its requests carry.
func (r *run) checkStates(where string, a *app, s client.Status, o outcome) {
	for _, key := range dynconfig.Keys() {
		state, _ := s.Override(key)
		where := fmt.Sprintf("%s: %s is %+v", where, key, state)
		carried, sent := o.carried[setting{a.id, key}]
		if key == dynconfig.SessionTimeout && r.version < "3.2" {
			carried = o.firstSession[a.id] // these brokers ignore the timeout of later joins
		}
		if sent {
			require.Equal(r.t, formatValue(key, carried), cmp.Or(state.InForce, formatValue(key, a.configured[key])), where)
		}
		if strings.HasPrefix(key, "fetch.") && o.assignments[a.id] == "0 partitions" {
			continue // the client sends no fetches, so a new value stays pending
		}
		want, isSet := r.desiredValue(a, key)
		if !isSet {
			require.Empty(r.t, state.Value, where)
			require.Equal(r.t, sent && carried != want, state.State != "", where)
			continue
		}
		require.Equal(r.t, formatValue(key, want), state.Value, where)
		require.Equal(r.t, r.mustApply(a.config, key, want) && (!sent || carried == want), state.State == pushconfig.Applied, where)
		if key != dynconfig.SessionTimeout || r.version >= "3.2" {
			require.NotEqual(r.t, pushconfig.Pending, state.State, where)
		}
	}
}

// reportedOverrides returns the overrides in each client's latest report, by client ID. It returns nil if
// there are no reports to read.
func (r *run) reportedOverrides() map[string][]pushconfig.Override {
	if r.mode == bare || r.mode == bareAgain || r.transport != "topics" || r.cluster().allowReports != nil {
		return nil
	}
	byID := map[string][]pushconfig.Override{}
	r.withAdmin(r.cluster(), func(adm *admin.Client) {
		all, err := adm.Reports(r.t.Context())
		require.NoError(r.t, err)
		slices.SortFunc(all.Clients, func(x, y admin.ClientReport) int { return x.At.Compare(y.At) })
		for _, report := range all.Clients {
			byID[report.ClientID] = report.Overrides
		}
	})
	return byID
}
