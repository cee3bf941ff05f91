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

// report returns what a client with a group tells that accepts everything and produces
// without idempotence.
func report(configs ...string) *pushconfig.Report {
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

// with returns report with a change.
func with(change func(*pushconfig.Report)) *pushconfig.Report {
	r := report()
	change(r)
	return r
}

// set is a standing value, with the one before it.
func set(e dynconfig.Entity, key, value string, before ...string) dynconfig.Override {
	o := dynconfig.Override{Entity: e, Key: key, Setting: dynconfig.Setting{Standing: &value}}
	if len(before) > 0 {
		o.Fallback = &before[0]
	}
	return o
}

func trial(o dynconfig.Override, t dynconfig.Trial) dynconfig.Override {
	o.Trial = &t
	return o
}

func values(d dynconfig.Decision) string {
	var out []string
	for _, key := range dynconfig.Keys() {
		if n, ok := d.Values[key]; ok {
			out = append(out, key+"="+dynconfig.Text(key, n))
		}
	}
	return strings.Join(out, " ")
}

func TestOverridesOfAClient(t *testing.T) {
	one, all, own := "1", "all", (*string)(nil)
	for name, tc := range map[string]struct {
		report    *pushconfig.Report
		overrides []dynconfig.Override
		want      string
		reason    string // part of it, of the first state that has one
	}{
		"none":                   {nil, nil, "", ""},
		"of the user":            {nil, []dynconfig.Override{set(alice, "acks", "1")}, "acks=1", ""},
		"the client id wins":     {nil, []dynconfig.Override{set(alice, "acks", "all"), set(orders, "acks", "1")}, "acks=1", ""},
		"key by key":             {nil, []dynconfig.Override{set(alice, "fetch.min.bytes", "7"), set(orders, "acks", "1")}, "acks=1 fetch.min.bytes=7", ""},
		"of others":              {nil, []dynconfig.Override{set(dynconfig.User("bob"), "acks", "1"), set(alice.Client("x"), "acks", "1"), set(alice.Client(""), "acks", "1")}, "", ""},
		"the user is not known":  {with(func(r *pushconfig.Report) { r.User = "" }), []dynconfig.Override{set(dynconfig.User(""), "acks", "1")}, "", ""},
		"removed":                {nil, []dynconfig.Override{{Entity: alice, Key: "acks", Before: dynconfig.Setting{Standing: &one}}}, "", ""},
		"a key that is unknown":  {nil, []dynconfig.Override{set(alice, "linger.ms", "5"), set(alice, "acks", "1")}, "acks=1", "does not support this key"},
		"no number":              {nil, []dynconfig.Override{set(alice, "fetch.min.bytes", "many")}, "", "fetch.min.bytes=many: it must be a number"},
		"no wait":                {nil, []dynconfig.Override{set(alice, "fetch.max.wait.ms", "0")}, "", "refused: fetch.max.wait.ms=0 would make the client fetch in a busy loop"},
		"refused, A stays":       {nil, []dynconfig.Override{set(alice, "acks", "2", "1")}, "acks=1", "acks=2"},
		"refused, the user's":    {nil, []dynconfig.Override{set(alice, "acks", "1"), set(orders, "acks", "0")}, "acks=1", "client.MinAcks(client.NoAck)"},
		"acks=0, allowed":        {with(func(r *pushconfig.Report) { r.Limits.MinAcks = "0" }), []dynconfig.Override{set(alice, "acks", "0")}, "acks=0", ""},
		"acks, idempotent":       {report("enable.idempotence=true"), []dynconfig.Override{set(alice, "acks", "1")}, "", "kgo.DisableIdempotentWrite"},
		"acks=all, idempotent":   {report("enable.idempotence=true"), []dynconfig.Override{set(alice, "acks", "-1")}, "acks=all", ""},
		"acks, made with 0":      {report("acks=0"), []dynconfig.Override{set(alice, "acks", "1")}, "", "created with acks=0"},
		"acks, transactional":    {report("transactional.id=t"), []dynconfig.Override{set(alice, "acks", "1")}, "", "transactions"},
		"acks, an id held back":  {with(func(r *pushconfig.Report) { r.Limits.Transactional = true }), []dynconfig.Override{set(alice, "acks", "1")}, "", "not applicable: transactions need acks=all"},
		"acks, consumer":         {report("acks="), []dynconfig.Override{set(alice, "acks", "1")}, "", "it does not produce"},
		"a group of the brokers": {report("session.timeout.ms=", "group.protocol=consumer"), []dynconfig.Override{set(alice, "session.timeout.ms", "9000")}, "", "not applicable: the client has no session.timeout.ms: the brokers control it"},
		"in no group": {with(func(r *pushconfig.Report) { r.Group, r.Limits.NoGroup = "", true }),
			[]dynconfig.Override{set(alice, "session.timeout.ms", "9000"), set(alice, "heartbeat.interval.ms", "1000"), set(alice, "fetch.min.bytes", "7")},
			"fetch.min.bytes=7", "not applicable: the client has no session.timeout.ms: it is not in a consumer group"},
		"in a share group": {func() *pushconfig.Report { r := report("session.timeout.ms="); r.Kind = pushconfig.Share; return r }(),
			[]dynconfig.Override{set(alice, "session.timeout.ms", "9000")}, "", "not applicable: the client has no session.timeout.ms: the brokers control it"},
		"the fetches of a share group": {with(func(r *pushconfig.Report) { r.Kind = pushconfig.Producer | pushconfig.Share }),
			[]dynconfig.Override{set(alice, "acks", "1"), set(alice, "fetch.min.bytes", "7"), set(alice, "fetch.max.wait.ms", "100")}, "acks=1", "not applicable: fetch overrides are not supported"},
		"in a group whose name is held back": {with(func(r *pushconfig.Report) { r.Group = "" }), []dynconfig.Override{set(alice, "session.timeout.ms", "9000")}, "session.timeout.ms=9000", ""},
		"a session, transactional": {with(func(r *pushconfig.Report) { r.Limits.Transactional = true }),
			[]dynconfig.Override{set(alice, "session.timeout.ms", "9000"), set(alice, "heartbeat.interval.ms", "1000")}, "heartbeat.interval.ms=1000", "not applicable: a transactional client must keep"},
		"a pair": {nil, []dynconfig.Override{set(alice, "session.timeout.ms", "12000"), set(alice, "heartbeat.interval.ms", "4000")}, "heartbeat.interval.ms=4000 session.timeout.ms=12000", ""},
		"a pair that does not go": {nil, []dynconfig.Override{set(alice, "session.timeout.ms", "12000"), set(alice, "heartbeat.interval.ms", "12000")}, "",
			"heartbeat.interval.ms=12000 is not below session.timeout.ms=12000; override both keys"},
		"a heartbeat above the own session": {nil, []dynconfig.Override{set(alice, "heartbeat.interval.ms", "50000")}, "", "is not below session.timeout.ms=45000"},
		"a session below the own heartbeat": {report("heartbeat.interval.ms=10000"), []dynconfig.Override{set(alice, "session.timeout.ms", "9000")}, "", "is not below session.timeout.ms=9000"},
		"a bad pair leaves the one before": {nil, []dynconfig.Override{set(alice, "session.timeout.ms", "12000", "20000"), set(alice, "heartbeat.interval.ms", "15000", "5000")},
			"heartbeat.interval.ms=5000 session.timeout.ms=20000", "is not below"},
		"the value behind a refused pair is refused too": {nil, []dynconfig.Override{set(alice, "session.timeout.ms", "12000", "5999"), set(alice, "heartbeat.interval.ms", "15000", "5000")},
			"heartbeat.interval.ms=5000", "is not below"},
		"a session the brokers refuse": {with(func(r *pushconfig.Report) { r.Limits.RefusedSessionMillis = []int64{7000} }),
			[]dynconfig.Override{set(alice, "session.timeout.ms", "7000")}, "", "group.min.session.timeout.ms"},
		"a key that is not wanted": {with(func(r *pushconfig.Report) { r.Accepts = []string{"acks"} }), []dynconfig.Override{set(alice, "fetch.min.bytes", "2")}, "", "client.AcceptOverrides"},
		"a client that reports":    {with(func(r *pushconfig.Report) { r.Accepts = nil }), []dynconfig.Override{set(alice, "acks", "1")}, "", "client.New"},

		"a trial wins":                               {nil, []dynconfig.Override{trial(set(alice, "acks", "all"), dynconfig.Trial{Value: &one})}, "acks=1", ""},
		"a trial that ended":                         {nil, []dynconfig.Override{trial(set(alice, "acks", "all"), dynconfig.Trial{Value: &one, Until: now})}, "acks=all", ""},
		"a trial of own values":                      {nil, []dynconfig.Override{trial(set(alice, "acks", "1"), dynconfig.Trial{Value: own})}, "", ""},
		"a refused trial":                            {nil, []dynconfig.Override{trial(set(alice, "acks", "1"), dynconfig.Trial{Value: new("0")})}, "acks=1", "acks=0"},
		"a trial of the user loses to the client id": {nil, []dynconfig.Override{trial(set(alice, "acks", "1"), dynconfig.Trial{Value: &one}), set(orders, "acks", all)}, "acks=all", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.report == nil {
				tc.report = report()
			}
			d := dynconfig.Decide(tc.report, tc.overrides, now)
			assert.Equal(t, tc.want, values(d))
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
		limits                 limits
		key, value, beyond, is string // what the value beyond the limit is, and a part of the reason
	}{
		"the weakest acks of the application":       {limits{MinAcks: "1"}, "acks", "1", "0", "refused: acks=0 is not allowed by this client; create it with client.MinAcks(client.NoAck)"},
		"the weakest acks are all":                  {limits{MinAcks: "all"}, "acks", "all", "1", "refused: acks=1 is not allowed by this client; create it with client.MinAcks(client.LeaderAck)"},
		"the shortest session of the application":   {limits{MinSessionTimeoutMillis: 6000}, "session.timeout.ms", "6000", "5999", "refused: session.timeout.ms=5999 is outside this client's allowed range, 6000 to"},
		"the longest session of the application":    {limits{MaxSessionTimeoutMillis: 9000}, "session.timeout.ms", "9000", "9001", "refused: session.timeout.ms=9001 is outside this client's allowed range, 0 to 9000"},
		"a session above the client's heartbeats":   {limits{MaxHeartbeatMillis: 3000}, "session.timeout.ms", "3001", "3000", "refused: session.timeout.ms=3000 is too short for this client's heartbeat interval; the minimum is 3001"},
		"as few heartbeats as the client's own":     {limits{MaxHeartbeatMillis: 3000}, "heartbeat.interval.ms", "3000", "3001", "not applicable: the client sends a heartbeat every 3000 ms"},
		"an older client sends fewer heartbeats":    {limits{}, "heartbeat.interval.ms", "44999", "45000", "refused: heartbeat.interval.ms=45000 is not below session.timeout.ms=45000; override both keys"},
		"ten heartbeats a second":                   {limits{}, "heartbeat.interval.ms", "100", "99", "refused: heartbeat.interval.ms=99 is too short; the minimum is 100"},
		"kgo's shortest wait":                       {limits{}, "fetch.max.wait.ms", "10", "9", "refused: fetch.max.wait.ms=9 would make the client fetch in a busy loop; the minimum is 10"},
		"as long as the client waits for an answer": {limits{MaxFetchWaitMillis: 14_000}, "fetch.max.wait.ms", "14000", "14001", "refused: fetch.max.wait.ms=14001 is more than"},
	} {
		r := with(func(r *pushconfig.Report) { r.Limits = tc.limits })
		d := dynconfig.Decide(r, []dynconfig.Override{set(alice, tc.key, tc.value)}, now)
		assert.Equal(t, tc.key+"="+tc.value, values(d), name)
		assert.Equal(t, pushconfig.Applied, d.States[0].State, name)
		d = dynconfig.Decide(r, []dynconfig.Override{set(alice, tc.key, tc.beyond)}, now)
		assert.Empty(t, d.Values, name)
		assert.Contains(t, string(d.States[0].State)+": "+d.States[0].Reason, tc.is, name)
	}
}

func TestAStateSaysWhatIsSetInForceAndOwn(t *testing.T) {
	d := dynconfig.Decide(report(), []dynconfig.Override{
		set(alice, "acks", "0", "1"), {Entity: orders, Key: "acks"}, // removed
		set(alice, "fetch.min.bytes", "5"), set(orders, "fetch.min.bytes", "9"),
	}, now)
	assert.Equal(t, []pushconfig.Override{
		{Key: "acks", Entity: "user", Value: "0", State: pushconfig.Refused, InForce: "1", Own: "all", Reason: "acks=0 is not allowed by this client; create it with client.MinAcks(client.NoAck)"},
		{Key: "fetch.min.bytes", Entity: "client-id", Value: "9", State: pushconfig.Applied, InForce: "9", Own: "1"},
	}, d.States)
}

func TestADecisionHoldsUntilTheNextTrialEnds(t *testing.T) {
	one := "1"
	until := func(d time.Duration) dynconfig.Trial { return dynconfig.Trial{Value: &one, Until: now.Add(d)} }
	all := []dynconfig.Override{
		trial(set(alice, "acks", "all"), until(time.Hour)),
		trial(set(alice, "fetch.min.bytes", "2"), until(time.Minute)),
		trial(set(alice, "fetch.max.wait.ms", "20"), until(-time.Minute)),
		trial(set(dynconfig.User("bob"), "acks", "all"), until(time.Second)),
		trial(dynconfig.Override{Entity: alice, Key: "session.timeout.ms"}, dynconfig.Trial{Until: now.Add(time.Hour)}),
		trial(dynconfig.Override{Entity: alice, Key: "heartbeat.interval.ms"}, dynconfig.Trial{}),
	}
	d := dynconfig.Decide(report(), all, now)
	assert.Equal(t, now.Add(time.Minute), d.Next)
	assert.Equal(t, "acks=1 fetch.max.wait.ms=20 fetch.min.bytes=1", values(d))
	d = dynconfig.Decide(report(), all, d.Next)
	assert.Equal(t, "acks=1 fetch.max.wait.ms=20 fetch.min.bytes=2", values(d))
	d = dynconfig.Decide(report(), all, now.Add(time.Hour))
	assert.Zero(t, d.Next)
	assert.Equal(t, "acks=all fetch.max.wait.ms=20 fetch.min.bytes=2", values(d))

	d = dynconfig.Decide(report(), all, time.Time{})
	assert.Equal(t, "acks=all fetch.max.wait.ms=20 fetch.min.bytes=2", values(d), "without a clock no trial with an end runs")
}

func TestATrialThatIsConfirmedJustBeforeItsEndStays(t *testing.T) {
	end := now.Add(time.Millisecond)
	running := trial(set(alice, "acks", "all"), dynconfig.Trial{Value: new("1"), Until: end})
	d := dynconfig.Decide(report(), []dynconfig.Override{running}, now)
	assert.Equal(t, "acks=1", values(d))
	assert.Equal(t, end, d.Next)
	confirmed := set(alice, "acks", "1", "all")
	confirmed.Before = running.Setting
	for _, at := range []time.Time{now, end} {
		d = dynconfig.Decide(report(), []dynconfig.Override{confirmed}, at)
		assert.Equal(t, "acks=1", values(d))
		assert.Zero(t, d.Next)
	}
}

func TestAHigherPercentageKeepsTheClientsOfALowerOne(t *testing.T) {
	covered := make(map[int]int)
	for i := range 1000 {
		name := "client-" + strconv.Itoa(i)
		before := false
		for percent := 1; percent <= 100; percent++ {
			c := (&dynconfig.Trial{Percent: percent}).Covers(name)
			require.True(t, c || !before)
			before = c
			if c {
				covered[percent]++
			}
		}
		require.True(t, (&dynconfig.Trial{}).Covers(name), "0 stands for all")
	}
	assert.InDelta(t, 100, covered[10], 30)
	assert.InDelta(t, 500, covered[50], 50)
	assert.Equal(t, 1000, covered[100])
	assert.False(t, (&dynconfig.Trial{Percent: 88}).Covers("orders"), "its number is 88")
	assert.True(t, (&dynconfig.Trial{Percent: 89}).Covers("orders"))
}

func TestAllMembersOfAGroupHaveTheSameSessionTimeout(t *testing.T) {
	all := []dynconfig.Override{trial(dynconfig.Override{Entity: alice, Key: "session.timeout.ms"}, dynconfig.Trial{Value: new("9000"), Percent: 50})}
	groups := make(map[string]int)
	for g := range 50 {
		r := report()
		r.Group = "group-" + strconv.Itoa(g)
		want := values(dynconfig.Decide(r, all, now))
		groups[want]++
		for i := range 5 {
			r.Instance = strconv.Itoa(i)
			require.Equal(t, want, values(dynconfig.Decide(r, all, now)))
		}
	}
	assert.Len(t, groups, 2, "half of the groups have the trial")
}
