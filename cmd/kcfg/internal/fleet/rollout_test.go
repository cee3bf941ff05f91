package fleet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// consumersWith returns one consumerReport for each argument.
func consumersWith(reported ...string) (out []admin.ClientReport) {
	for _, text := range reported {
		out = append(out, *consumerReport(text))
	}
	return out
}

func TestRolloutCountsEachClientOnce(t *testing.T) {
	reports := consumersWith("user 5 applied 5", "user 5 applied 5", "", "", "", "user 5 refused 1", "user 5 refused 1", "user 5 pending 1", "", "")
	reports[2].At = changeTime.Add(30 * time.Second)
	reports[3].At = changeTime
	reports[4].PollProblem = "no Read ACL"
	for _, i := range []int{5, 6, 7} {
		reports[i].At = changeTime.Add(time.Hour)
	}
	reports[5].Overrides[0].Reason = "first"
	reports[6].Overrides[0].Reason = "second"
	reports[8].Silent = true
	reports[9].User = "bob"
	reports[9].Silent = true
	scope := scopeOf(nil, minBytes(alice, "5"))
	clients := scope.Clients(reports, nil)

	rollouts := scope.Rollouts(clients)
	require.Len(t, rollouts, 1)
	r := rollouts[0]
	assert.Equal(t, 9, r.Clients)
	assert.Zero(t, r.InTrial)
	assert.Equal(t, map[pushconfig.State]int{"applied": 2, "failing": 0, "pending": 3, "refused": 2, "not applicable": 0, "idle": 1, "silent": 1}, r.States)
	assert.Equal(t, map[string]int{"applied": 2, "pending": 3, "refused": 2, "idle": 1, "silent": 1}, CountStates(clients))
	assert.Equal(t, []Count{{"1", 5}, {"5", 3}}, r.Effective(), "without the silent client")
	assert.Equal(t, changeTime.Add(90*time.Second), r.LastPoll)
	assert.Contains(t, r.PollProblem, "no Read ACL")
	assert.Equal(t, "first", r.Refusal)
	assert.Equal(t, map[string]int{
		"pending": 2, "pending: " + r.PollProblem: 1, "refused: first": 1, "refused: second": 1, "idle: " + clients[7].Keys[0].Reason: 1, "silent": 1,
	}, r.Reasons)
}

func TestRolloutListsARemovedOverrideWhileALiveClientUsesIt(t *testing.T) {
	for name, tt := range map[string]struct {
		reported string
		silent   bool
		want     int
	}{
		"in use":  {"user 9 applied 9", false, 1},
		"silent":  {"user 9 applied 9", true, 0},
		"refused": {"user 9 refused 1", false, 0},
		"dropped": {"", false, 0},
	} {
		scope := scopeOf(nil, dynconfig.Override{Entity: alice, Key: dynconfig.FetchMinBytes, Setting: dynconfig.Setting{
			Trial: &dynconfig.Trial{Value: new("9"), Until: changeTime},
		}})
		reports := consumersWith(tt.reported)
		reports[0].Silent = tt.silent
		rollouts := scope.Rollouts(scope.Clients(reports, nil))
		assert.Len(t, rollouts, tt.want, name)
		for _, r := range rollouts {
			assert.True(t, r.Removed(), name)
		}
	}
}

func TestRolloutOfCountsTheClientsThatAChangeMoves(t *testing.T) {
	removal := dynconfig.Override{Entity: orders, Key: dynconfig.FetchMinBytes}
	inherited := scopeOf(nil, minBytes(alice, "5"))
	both := scopeOf(nil, minBytes(alice, "5"), minBytes(orders, "7"))
	for name, tt := range map[string]struct {
		scope                    *Scope
		change                   dynconfig.Override
		user, clientID, reported string
		want                     pushconfig.State // "" if the client does not count
	}{
		"set":                      {both, minBytes(orders, "7"), "alice", "orders", "", "pending"},
		"removed for the user":     {scopeOf(nil), dynconfig.Override{Entity: alice, Key: removal.Key}, "alice", "orders", "", "applied"},
		"leaves for a client ID":   {both, minBytes(alice, "5"), "alice", "orders", "user 4 applied 4", "pending"},
		"masked and pending":       {both, minBytes(alice, "5"), "alice", "orders", "client-id 6 applied 6", ""},
		"masked":                   {both, minBytes(alice, "5"), "alice", "orders", "client-id 7 applied 7", ""},
		"still uses the removed":   {scopeOf(nil), removal, "alice", "orders", "client-id 7 applied 7", "pending"},
		"back at its own value":    {scopeOf(nil), removal, "alice", "orders", "", "applied"},
		"about to inherit":         {inherited, removal, "alice", "orders", "client-id 7 applied 7", "pending"},
		"has inherited":            {inherited, removal, "alice", "orders", "user 5 applied 5", "applied"},
		"cannot inherit":           {inherited, removal, "alice", "orders", "user 5 refused 1", ""},
		"another ID":               {scopeOf(nil), removal, "alice", "audit", "", ""},
		"another ID, also pending": {inherited, removal, "alice", "audit", "user 4 applied 4", ""},
		"another user":             {scopeOf(nil), removal, "bob", "orders", "", ""},
	} {
		r := consumerReport(tt.reported)
		r.User = tt.user
		r.ClientID = tt.clientID
		r.At = changeTime.Add(time.Hour)
		got := tt.scope.RolloutsOf([]dynconfig.Override{tt.change}, []*Client{tt.scope.Client(r, nil)})[0]
		if tt.want == "" {
			assert.Zero(t, got.Clients, name)
		} else {
			assert.Equal(t, 1, got.States[tt.want], name)
		}
	}
}

func TestReportsOverridesIgnoresSilentClientsAndRemovals(t *testing.T) {
	reports := consumersWith("", "user 5 applied 5")
	assert.True(t, ReportsOverrides(reports))
	reports[1].Silent = true
	assert.False(t, ReportsOverrides(reports))
	reports[1].Silent = false
	reports[1].Overrides[0].Value = ""
	assert.False(t, ReportsOverrides(reports))
}

func TestHistoryOffersUndoOnlyWithoutALaterChangeOfTheKey(t *testing.T) {
	one := []dynconfig.Override{minBytes(alice, "5")}
	other := []dynconfig.Override{minBytes(orders, "5")}
	both := []dynconfig.Override{other[0], one[0]}
	for name, tt := range map[string]struct {
		events []dynconfig.Event // newest first
		want   []bool
	}{
		"same key":         {[]dynconfig.Event{{Overrides: one}, {Overrides: one}}, []bool{true, false}},
		"another entity":   {[]dynconfig.Event{{Overrides: other}, {Overrides: one}}, []bool{true, true}},
		"one of two keys":  {[]dynconfig.Event{{Overrides: one}, {Overrides: both}}, []bool{true, false, false}},
		"later and undone": {[]dynconfig.Event{{Overrides: one, Undone: true}, {Overrides: one}}, []bool{false, true}},
		"restore":          {[]dynconfig.Event{{Overrides: one, Restored: true}}, []bool{false}},
	} {
		var got []bool
		for _, row := range History(tt.events, changeTime) {
			got = append(got, row.CanUndo)
		}
		assert.Equal(t, tt.want, got, name)
	}
	rows := History([]dynconfig.Event{{Overrides: both}}, changeTime)
	assert.Equal(t, 1, rows[0].Others)
	assert.Equal(t, new("orders"), rows[0].ClientID)
	assert.Nil(t, rows[1].ClientID)
}

func TestHistoryNamesTheCommandThatWroteEachHeader(t *testing.T) {
	var events []dynconfig.Event
	for _, h := range []dynconfig.Header{{}, {Suspended: true}, {Suspended: true}, {}, {Restored: true}} {
		events = append(events, dynconfig.Event{Header: &h}, dynconfig.Event{})
	}
	var got []string
	for _, row := range History(events, changeTime) {
		got = append(got, row.Action)
	}
	assert.Equal(t, []string{"resume", "setup", "suspend", "setup", "restore"}, got)
}

func TestLongestIntervalIsLimitedToWhatTheHistoryAllows(t *testing.T) {
	header := func(interval time.Duration) *dynconfig.Header {
		return &dynconfig.Header{IntervalMillis: interval.Milliseconds()}
	}
	for want, history := range map[time.Duration][]dynconfig.Event{
		time.Minute:      {{Header: header(time.Minute)}},
		10 * time.Minute: {{Header: header(time.Minute)}, {Header: header(10 * time.Minute)}, {Header: header(time.Second)}},
		2 * time.Minute:  {{Header: header(2 * time.Minute), Restored: true}},
		time.Hour:        {{Header: header(2 * time.Hour)}},
	} {
		s := pendingSituation("acks", "all")
		s.report.At, s.report.IntervalMillis = changeTime, time.Hour.Milliseconds()
		longest := func() time.Duration {
			scope := NewScope("", s.stored, history, changeTime)
			return scope.Rollouts([]*Client{scope.Client(s.report, nil)})[0].LongestInterval
		}
		assert.Equal(t, want, longest())

		s.report.Overrides[0].InForce, s.report.Overrides[0].Problem = "all", "NOT_ENOUGH_REPLICAS"
		s.stored.All = nil
		assert.Equal(t, want, longest(), "a failing client waits for its rollback")
	}
}
