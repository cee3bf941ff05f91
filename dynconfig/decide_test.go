package dynconfig_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

var (
	now    = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	alice  = dynconfig.User("alice")
	orders = alice.Client("orders")
)

// newReport returns the report of a group member that also produces, without idempotence, and accepts the
// default keys. Each of configs is key=value, and an empty value removes the key.
func newReport(configs ...string) *pushconfig.Report {
	all := map[string]string{
		"acks": "all", "enable.idempotence": "false", "session.timeout.ms": "45000", "heartbeat.interval.ms": "3000",
		"fetch.min.bytes": "1", "fetch.max.wait.ms": "5000", "group.protocol": "classic",
	}
	for _, c := range configs {
		key, value, _ := strings.Cut(c, "=")
		all[key] = value
		if value == "" {
			delete(all, key)
		}
	}
	r := &pushconfig.Report{
		User: "alice", ClientID: "orders", Instance: "i-1", Group: "g", Kind: pushconfig.Producer | pushconfig.Consumer, Accepts: dynconfig.Keys(),
		Limits: pushconfig.Limits{MinAcks: "1", MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1_800_000, MaxFetchWaitMillis: 14_000},
	}
	for key, value := range all {
		clean, _ := sensitive.Filter(sensitive.Entry{Key: key, Value: value, Type: sensitive.String})
		r.Configs = append(r.Configs, clean...)
	}
	return r
}

// reportWith returns the result of newReport, modified by change.
func reportWith(change func(*pushconfig.Report)) *pushconfig.Report {
	r := newReport()
	change(r)
	return r
}

// permanent returns an override with a permanent value and, optionally, the previous permanent value.
func permanent(e dynconfig.Entity, key, value string, fallback ...string) dynconfig.Override {
	o := dynconfig.Override{Entity: e, Key: key, Setting: dynconfig.Setting{Standing: &value}}
	if len(fallback) > 0 {
		o.Fallback = &fallback[0]
	}
	return o
}

func withTrial(o dynconfig.Override, t dynconfig.Trial) dynconfig.Override {
	o.Trial = &t
	return o
}

func formatValues(d dynconfig.Decision) string {
	var out []string
	for _, key := range dynconfig.Keys() {
		if n, ok := d.Values[key]; ok {
			out = append(out, key+"="+dynconfig.Text(key, n))
		}
	}
	return strings.Join(out, " ")
}

func TestDecideSelectsTheEffectiveValues(t *testing.T) {
	one, all := "1", "all"
	configured := (*string)(nil)
	for name, tc := range map[string]struct {
		report    *pushconfig.Report
		overrides []dynconfig.Override
		want      string
		reason    string // a substring of the last state that has a reason
	}{
		"none":                    {nil, nil, "", ""},
		"a user override":         {nil, []dynconfig.Override{permanent(alice, "acks", "1")}, "acks=1", ""},
		"the client ID wins":      {nil, []dynconfig.Override{permanent(alice, "acks", "all"), permanent(orders, "acks", "1")}, "acks=1", ""},
		"key by key":              {nil, []dynconfig.Override{permanent(alice, "fetch.min.bytes", "7"), permanent(orders, "acks", "1")}, "acks=1 fetch.min.bytes=7", ""},
		"other entities":          {nil, []dynconfig.Override{permanent(dynconfig.User("bob"), "acks", "1"), permanent(alice.Client("x"), "acks", "1"), permanent(alice.Client(""), "acks", "1")}, "", ""},
		"the user is not known":   {reportWith(func(r *pushconfig.Report) { r.User = "" }), []dynconfig.Override{permanent(dynconfig.User(""), "acks", "1")}, "", ""},
		"removed":                 {nil, []dynconfig.Override{{Entity: alice, Key: "acks", Before: dynconfig.Setting{Standing: &one}}}, "", ""},
		"a key that is unknown":   {nil, []dynconfig.Override{permanent(alice, "linger.ms", "5"), permanent(alice, "acks", "1")}, "acks=1", "does not support this key"},
		"not a number":            {nil, []dynconfig.Override{permanent(alice, "fetch.min.bytes", "many")}, "", "fetch.min.bytes=many: it must be a number"},
		"a fetch wait of 0":       {nil, []dynconfig.Override{permanent(alice, "fetch.max.wait.ms", "0")}, "", "refused: fetch.max.wait.ms=0 would make the client fetch in a busy loop"},
		"refused, previous value": {nil, []dynconfig.Override{permanent(alice, "acks", "2", "1")}, "acks=1", "acks=2"},
		"refused, user's value":   {nil, []dynconfig.Override{permanent(alice, "acks", "1"), permanent(orders, "acks", "0")}, "acks=1", "client.MinAcks(client.NoAck)"},
		"acks=0, allowed":         {reportWith(func(r *pushconfig.Report) { r.Limits.MinAcks = "0" }), []dynconfig.Override{permanent(alice, "acks", "0")}, "acks=0", ""},
		"acks, idempotent":        {newReport("enable.idempotence=true"), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "kgo.DisableIdempotentWrite"},
		"acks=all, idempotent":    {newReport("enable.idempotence=true"), []dynconfig.Override{permanent(alice, "acks", "-1")}, "acks=all", ""},
		"acks, created with 0":    {newReport("acks=0"), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "created with acks=0"},
		"acks, transactional":     {newReport("transactional.id=t"), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "transactions"},
		"acks, withheld txn ID":   {reportWith(func(r *pushconfig.Report) { r.Limits.Transactional = true }), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "not applicable: transactions need acks=all"},
		"acks, consumer":          {newReport("acks="), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "it does not produce"},
		"a KIP-848 group":         {newReport("session.timeout.ms=", "group.protocol=consumer"), []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "not applicable: the client has no session.timeout.ms: the brokers control it"},
		"in no group": {reportWith(func(r *pushconfig.Report) {
			r.Group = ""
			r.Limits.NoGroup = true
		}),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000"), permanent(alice, "heartbeat.interval.ms", "1000"), permanent(alice, "fetch.min.bytes", "7")},
			"fetch.min.bytes=7", "not applicable: the client has no session.timeout.ms: it is not in a consumer group"},
		"in a share group": {func() *pushconfig.Report { r := newReport("session.timeout.ms="); r.Kind = pushconfig.Share; return r }(),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "not applicable: the client has no session.timeout.ms: the brokers control it"},
		"the fetches of a share group": {reportWith(func(r *pushconfig.Report) { r.Kind = pushconfig.Producer | pushconfig.Share }),
			[]dynconfig.Override{permanent(alice, "acks", "1"), permanent(alice, "fetch.min.bytes", "7"), permanent(alice, "fetch.max.wait.ms", "100")}, "acks=1", "not applicable: fetch overrides are not supported"},
		"in a group whose name is withheld": {reportWith(func(r *pushconfig.Report) { r.Group = "" }), []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "session.timeout.ms=9000", ""},
		"a session, transactional": {reportWith(func(r *pushconfig.Report) { r.Limits.Transactional = true }),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000"), permanent(alice, "heartbeat.interval.ms", "1000")}, "heartbeat.interval.ms=1000", "not applicable: a transactional client must keep"},
		"session and heartbeat": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000"), permanent(alice, "heartbeat.interval.ms", "4000")}, "heartbeat.interval.ms=4000 session.timeout.ms=12000", ""},
		"heartbeat equals session": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000"), permanent(alice, "heartbeat.interval.ms", "12000")}, "",
			"heartbeat.interval.ms=12000 is not below session.timeout.ms=12000; override both keys"},
		"heartbeat above configured session": {nil, []dynconfig.Override{permanent(alice, "heartbeat.interval.ms", "50000")}, "", "is not below session.timeout.ms=45000"},
		"session below configured heartbeat": {newReport("heartbeat.interval.ms=10000"), []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "is not below session.timeout.ms=9000"},
		"an invalid pair falls back": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "20000"), permanent(alice, "heartbeat.interval.ms", "15000", "5000")},
			"heartbeat.interval.ms=5000 session.timeout.ms=20000", "is not below"},
		"the fallback of an invalid pair is refused too": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "5999"), permanent(alice, "heartbeat.interval.ms", "15000", "5000")},
			"heartbeat.interval.ms=5000", "is not below"},
		"a session the brokers refuse": {reportWith(func(r *pushconfig.Report) { r.Limits.RefusedSessionMillis = []int64{7000} }),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "7000")}, "", "group.min.session.timeout.ms"},
		"a key that is not accepted": {reportWith(func(r *pushconfig.Report) { r.Accepts = []string{"acks"} }), []dynconfig.Override{permanent(alice, "fetch.min.bytes", "2")}, "", "client.AcceptOverrides"},
		"a report-only client":       {reportWith(func(r *pushconfig.Report) { r.Accepts = nil }), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "client.New"},

		"a trial wins":                               {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "all"), dynconfig.Trial{Value: &one})}, "acks=1", ""},
		"a trial that ended":                         {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "all"), dynconfig.Trial{Value: &one, Until: now})}, "acks=all", ""},
		"a trial of the configured value":            {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "1"), dynconfig.Trial{Value: configured})}, "", ""},
		"a refused trial":                            {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "1"), dynconfig.Trial{Value: new("0")})}, "acks=1", "acks=0"},
		"a trial of the user loses to the client ID": {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "1"), dynconfig.Trial{Value: &one}), permanent(orders, "acks", all)}, "acks=all", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.report == nil {
				tc.report = newReport()
			}
			d := dynconfig.Decide(tc.report, tc.overrides, now)
			assert.Equal(t, tc.want, formatValues(d))
			reason := ""
			for _, s := range d.States {
				if s.Reason != "" {
					reason = string(s.State) + ": " + s.Reason
					assert.NotEqual(t, pushconfig.Applied, s.State)
				}
			}
			assert.Contains(t, reason, tc.reason)
			assert.Equal(t, tc.reason == "", reason == "", reason)
		})
	}
}

func TestAValueIsUsedUpToItsLimit(t *testing.T) {
	type limits = pushconfig.Limits
	for name, tc := range map[string]struct {
		limits             limits
		key, value, beyond string // value is at the limit, and beyond is just past it
		wantState          string // a substring of the state and reason for beyond
	}{
		"the weakest acks of the application":     {limits{MinAcks: "1"}, "acks", "1", "0", "refused: acks=0 is not allowed by this client; create it with client.MinAcks(client.NoAck)"},
		"the weakest acks are all":                {limits{MinAcks: "all"}, "acks", "all", "1", "refused: acks=1 is not allowed by this client; create it with client.MinAcks(client.LeaderAck)"},
		"the shortest session of the application": {limits{MinSessionTimeoutMillis: 6000}, "session.timeout.ms", "6000", "5999", "refused: session.timeout.ms=5999 is outside this client's allowed range, 6000 to"},
		"the longest session of the application":  {limits{MaxSessionTimeoutMillis: 9000}, "session.timeout.ms", "9000", "9001", "refused: session.timeout.ms=9001 is outside this client's allowed range, 0 to 9000"},
		"a session above the client's heartbeats": {limits{MaxHeartbeatMillis: 3000}, "session.timeout.ms", "3001", "3000", "refused: session.timeout.ms=3000 is too short for this client's heartbeat interval; the minimum is 3001"},
		"the configured heartbeat interval":       {limits{MaxHeartbeatMillis: 3000}, "heartbeat.interval.ms", "3000", "3001", "not applicable: the client sends a heartbeat every 3000 ms"},
		"an older client sends fewer heartbeats":  {limits{}, "heartbeat.interval.ms", "44999", "45000", "refused: heartbeat.interval.ms=45000 is not below session.timeout.ms=45000; override both keys"},
		"ten heartbeats a second":                 {limits{}, "heartbeat.interval.ms", "100", "99", "refused: heartbeat.interval.ms=99 is too short; the minimum is 100"},
		"kgo's shortest wait":                     {limits{}, "fetch.max.wait.ms", "10", "9", "refused: fetch.max.wait.ms=9 would make the client fetch in a busy loop; the minimum is 10"},
		"the longest fetch wait":                  {limits{MaxFetchWaitMillis: 14_000}, "fetch.max.wait.ms", "14000", "14001", "refused: fetch.max.wait.ms=14001 is more than"},
	} {
		r := reportWith(func(r *pushconfig.Report) { r.Limits = tc.limits })
		d := dynconfig.Decide(r, []dynconfig.Override{permanent(alice, tc.key, tc.value)}, now)
		assert.Equal(t, tc.key+"="+tc.value, formatValues(d), name)
		assert.Equal(t, pushconfig.Applied, d.States[0].State, name)
		d = dynconfig.Decide(r, []dynconfig.Override{permanent(alice, tc.key, tc.beyond)}, now)
		assert.Empty(t, d.Values, name)
		assert.Contains(t, string(d.States[0].State)+": "+d.States[0].Reason, tc.wantState, name)
	}
}

func TestStatesListTheOverrideEffectiveAndConfiguredValues(t *testing.T) {
	d := dynconfig.Decide(newReport(), []dynconfig.Override{
		permanent(alice, "acks", "0", "1"), {Entity: orders, Key: "acks"}, // removed
		permanent(alice, "fetch.min.bytes", "5"), permanent(orders, "fetch.min.bytes", "9"),
	}, now)
	assert.Equal(t, []pushconfig.Override{
		{Key: "acks", Entity: "user", Value: "0", State: pushconfig.Refused, InForce: "1", Own: "all", Reason: "acks=0 is not allowed by this client; create it with client.MinAcks(client.NoAck)"},
		{Key: "fetch.min.bytes", Entity: "client-id", Value: "9", State: pushconfig.Applied, InForce: "9", Own: "1"},
	}, d.States)
}

func TestADecisionIsValidUntilTheNextTrialEnds(t *testing.T) {
	one := "1"
	until := func(d time.Duration) dynconfig.Trial { return dynconfig.Trial{Value: &one, Until: now.Add(d)} }
	all := []dynconfig.Override{
		withTrial(permanent(alice, "acks", "all"), until(time.Hour)),
		withTrial(permanent(alice, "fetch.min.bytes", "2"), until(time.Minute)),
		withTrial(permanent(alice, "fetch.max.wait.ms", "20"), until(-time.Minute)),
		withTrial(permanent(dynconfig.User("bob"), "acks", "all"), until(time.Second)),
		withTrial(dynconfig.Override{Entity: alice, Key: "session.timeout.ms"}, dynconfig.Trial{Until: now.Add(time.Hour)}),
		withTrial(dynconfig.Override{Entity: alice, Key: "heartbeat.interval.ms"}, dynconfig.Trial{}),
	}
	d := dynconfig.Decide(newReport(), all, now)
	assert.Equal(t, now.Add(time.Minute), d.Next)
	assert.Equal(t, "acks=1 fetch.max.wait.ms=20 fetch.min.bytes=1", formatValues(d))
	d = dynconfig.Decide(newReport(), all, d.Next)
	assert.Equal(t, "acks=1 fetch.max.wait.ms=20 fetch.min.bytes=2", formatValues(d))
	d = dynconfig.Decide(newReport(), all, now.Add(time.Hour))
	assert.Zero(t, d.Next)
	assert.Equal(t, "acks=all fetch.max.wait.ms=20 fetch.min.bytes=2", formatValues(d))

	d = dynconfig.Decide(newReport(), all, time.Time{})
	assert.Equal(t, "acks=all fetch.max.wait.ms=20 fetch.min.bytes=2", formatValues(d), "without a clock no trial with an end runs")
}

func TestATrialThatIsConfirmedJustBeforeItsEndStays(t *testing.T) {
	end := now.Add(time.Millisecond)
	running := withTrial(permanent(alice, "acks", "all"), dynconfig.Trial{Value: new("1"), Until: end})
	d := dynconfig.Decide(newReport(), []dynconfig.Override{running}, now)
	assert.Equal(t, "acks=1", formatValues(d))
	assert.Equal(t, end, d.Next)
	confirmed := permanent(alice, "acks", "1", "all")
	confirmed.Before = running.Setting
	for _, at := range []time.Time{now, end} {
		d = dynconfig.Decide(newReport(), []dynconfig.Override{confirmed}, at)
		assert.Equal(t, "acks=1", formatValues(d))
		assert.Zero(t, d.Next)
	}
}

func TestAHigherPercentageKeepsTheClientsOfALowerOne(t *testing.T) {
	covered := make(map[int]int)
	for i := range 1000 {
		name := "client-" + strconv.Itoa(i)
		wasCovered := false
		for percent := 1; percent <= 100; percent++ {
			isCovered := (&dynconfig.Trial{Percent: percent}).Covers(name)
			require.True(t, isCovered || !wasCovered)
			wasCovered = isCovered
			if isCovered {
				covered[percent]++
			}
		}
		require.True(t, (&dynconfig.Trial{}).Covers(name), "0 percent means all clients")
	}
	assert.InDelta(t, 100, covered[10], 30)
	assert.InDelta(t, 500, covered[50], 50)
	assert.Equal(t, 1000, covered[100])
	assert.False(t, (&dynconfig.Trial{Percent: 88}).Covers("orders"), "the name hashes to 88")
	assert.True(t, (&dynconfig.Trial{Percent: 89}).Covers("orders"))
}

func TestAllMembersOfAGroupHaveTheSameSessionTimeout(t *testing.T) {
	all := []dynconfig.Override{withTrial(dynconfig.Override{Entity: alice, Key: "session.timeout.ms"}, dynconfig.Trial{Value: new("9000"), Percent: 50})}
	groups := make(map[string]int)
	for g := range 50 {
		r := newReport()
		r.Group = "group-" + strconv.Itoa(g)
		want := formatValues(dynconfig.Decide(r, all, now))
		groups[want]++
		for i := range 5 {
			r.Instance = strconv.Itoa(i)
			require.Equal(t, want, formatValues(dynconfig.Decide(r, all, now)))
		}
	}
	assert.Len(t, groups, 2, "half of the groups have the trial")
}
