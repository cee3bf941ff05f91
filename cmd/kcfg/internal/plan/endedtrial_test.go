package plan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAValueIsRefusedIfItsTrialHadLostClientsWhenItEnded(t *testing.T) {
	const (
		passes, waits = "passes", "waits"
		refused       = `has lost 1 of 1 client: orders on a ended without a last report.*try it again, and confirm it while that trial runs`
		week          = 7 * 24 * 60
	)
	var (
		canary, expiring = step{tried: "1", percent: 50}, step{tried: "1", percent: 50, until: 10}
		killed           = pod{rank: 20, started: -9, last: 3, end: "killed", host: "a"}
		neighbors        []pod
	)
	for i := range 10 {
		neighbors = append(neighbors, pod{rank: 60 + i, started: -9, last: 60})
	}
	for name, tt := range map[string]struct {
		now   float64
		steps []step
		pods  []pod
		want  string
	}{
		"it expired":                 {60, []step{expiring}, []pod{killed}, refused},
		"it was ended":               {60, []step{canary, {at: 10}}, []pod{killed}, refused},
		"another value replaced it":  {60, []step{canary, {at: 10, value: "all"}}, []pod{killed}, refused},
		"a later trial had no loss":  {60, []step{expiring, {at: 20, tried: "1", percent: 50, until: 30}}, []pod{killed}, refused},
		"the value was forced since": {60, []step{expiring, {at: 20, value: "1"}, {at: 30}}, []pod{killed}, refused},
		"a week ago":                 {week, []step{expiring}, []pod{killed}, refused},
		"a restart":                  {60, []step{expiring}, []pod{{rank: 20, started: -9, last: 3, end: "closed", host: "a"}, {rank: 90, started: 4, last: 60, host: "a"}}, "was restarted"},
		"later clients are no cure":  {60, []step{expiring}, append(slices.Repeat([]pod{{rank: 30, started: 11, last: 60}}, 10), killed), refused},
		"it may have been killed":    {4.5, []step{canary, {at: 4}}, []pod{{rank: 20, started: -9, last: 3, host: "a"}, {rank: 90, started: 3.5, last: 4, host: "a"}}, waits},

		"over eight days ago":           {week + 24*60 + 10, []step{expiring}, []pod{killed}, passes},
		"it was confirmed":              {60, []step{canary, {at: 10, value: "1"}, {at: 20}}, []pod{killed}, passes},
		"a later trial was confirmed":   {60, []step{expiring, {at: 20, tried: "1"}, {at: 30, value: "1"}, {at: 40}}, []pod{killed}, passes},
		"it had another value":          {60, []step{{tried: "all", until: 10}}, []pod{killed}, passes},
		"it was widened after the loss": {60, []step{canary, {at: 6, tried: "1", until: 10}}, append(neighbors, killed), passes},
		"a kill after its end":          {60, []step{expiring}, []pod{{rank: 20, started: -9, last: 11, end: "killed"}}, passes},
		"a restart after its end":       {60, []step{expiring}, []pod{{rank: 20, started: -9, last: 9, end: "closed", host: "a"}, {rank: 90, started: 11, last: 60, host: "a"}}, passes},
		"a later trial selects the killed client": {
			60, []step{canary, {at: 10, tried: "all", until: 20}}, []pod{{rank: 90, started: -9, last: 9.5, end: "killed"}}, passes,
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, history := past(tt.now, tt.steps, tt.pods)
			change := cluster.All[0]
			change.Before, change.Setting = change.Setting, dynconfig.Setting{Standing: new("1")}
			check := func(forced ...string) Plan {
				p := Plan{changed: []dynconfig.Override{change}}
				p.CheckEndedTrials(cluster, p.EndedTrials(cluster, history), nil, history, forced)
				return p
			}
			p := check()
			assert.Equal(t, tt.want == waits, p.MustWait != "", p.MustWait)
			assert.Empty(t, check(silentClient).MustWait)
			if tt.want == passes || tt.want == waits {
				assert.Empty(t, p.Findings)
				return
			}
			require.Len(t, p.Findings, 1)
			assert.Equal(t, silentClient, p.Findings[0].Guard)
			assert.Regexp(t, tt.want, p.Findings[0].Text)
			assert.NotContains(t, p.Findings[0].Text, "kcfg undo")

			p.IsUndo = true
			assert.Empty(t, p.EndedTrials(cluster, history), "an undo has no guard")
		})
	}
}

func TestTrialsThatEndedAtDifferentTimesEachCostOnlyTheirOwnClients(t *testing.T) {
	allocations := func(users int) float64 {
		pods := make([]pod, 1000)
		for i := range pods {
			pods[i] = pod{rank: 90, started: -9, last: 60, host: fmt.Sprint("host", i)}
		}
		cluster, history := past(60, []step{{tried: "1", percent: 50, until: 10}}, pods)
		trials := make([]dynconfig.Override, users)
		for i := range trials {
			o := history[0].Overrides[0]
			o.Entity, o.Trial = dynconfig.User(fmt.Sprint("user", i)), new(*o.Trial)
			o.Trial.Until = o.Trial.Until.Add(time.Duration(i) * time.Second)
			trials[i] = o
		}
		for i := range cluster.Clients {
			cluster.Clients[i].User = trials[i%users].Entity.User()
		}
		return testing.AllocsPerRun(1, func() { (&Plan{changed: trials}).CheckEndedTrials(cluster, trials, nil, history, nil) })
	}
	assert.Less(t, allocations(50), 10*allocations(1))
}

func TestALostTrialAlsoStopsItsValueForTheUserOrClientIDOfTheSameClients(t *testing.T) {
	user := dynconfig.User("alice")
	orders, other := user.Client("orders"), user.Client("other")
	expired := step{tried: "1", percent: 50, until: 10}
	for name, tt := range map[string]struct {
		tried, set dynconfig.Entity
		step       step
		want       string
	}{
		"for its user":                  {orders, user, expired, "try it again"},
		"for its user while it runs":    {orders, user, step{tried: "1", percent: 50}, "kcfg undo 1"},
		"for the client ID that it hit": {user, orders, expired, "try it again"},
		"for another of its client IDs": {user, other, expired, ""},
		"for another client ID":         {orders, other, expired, ""},
		"for another user":              {orders, dynconfig.User("bob"), expired, ""},
		"for its user, but masked":      {orders, user, step{value: "all", tried: "1", percent: 50, until: 10}, ""},
	} {
		cluster, history := past(60, []step{tt.step}, []pod{{rank: 20, started: -9, last: 3, end: "killed", lacksValue: true}})
		cluster.All[0].Entity, history[0].Overrides[0].Entity = tt.tried, tt.tried
		p := Plan{changed: []dynconfig.Override{{Entity: tt.set, Key: dynconfig.Acks, Setting: dynconfig.Setting{Standing: new("1")}}}}
		assert.Equal(t, tt.want != "", p.CheckEndedTrials(cluster, p.EndedTrials(cluster, history), nil, history, nil), name)
		assert.Contains(t, fmt.Sprint(p.Findings), tt.want, name)
	}
}

// acksChange changes an entity's permanent acks. "" stands for no override.
func acksChange(e dynconfig.Entity, from, to string) dynconfig.Override {
	o := dynconfig.Override{Entity: e, Key: dynconfig.Acks}
	if from != "" {
		o.Before.Standing = &from
	}
	if to != "" {
		o.Standing = &to
	}
	return o
}

// objectionsTo returns what the earlier trials say against some changes.
func objectionsTo(cluster *Cluster, history []dynconfig.Event, changed ...dynconfig.Override) Findings {
	p := Plan{changed: changed}
	p.CheckEndedTrials(cluster, p.EndedTrials(cluster, history), nil, history, nil)
	return p.Findings
}

func TestALostTrialStopsAPlanOnlyIfTheLostClientsWouldGetItsValue(t *testing.T) {
	type changes = []dynconfig.Override
	var (
		user          = dynconfig.User("alice")
		orders, other = user.Client("orders"), user.Client("other")
		unrelated     = dynconfig.Override{Entity: orders, Key: dynconfig.FetchMinBytes, Setting: dynconfig.Setting{Standing: new("1")}}
	)
	for name, tt := range map[string]struct {
		tried     dynconfig.Entity
		own       string  // the permanent value of tried
		stored    changes // besides tried
		changed   changes
		isStopped bool
	}{
		"the user's value":                      {orders, "", nil, changes{acksChange(user, "", "1")}, true},
		"the user's value, with an exemption":   {orders, "", nil, changes{acksChange(user, "", "1"), acksChange(orders, "", "all")}, false},
		"an exemption from the user's trial":    {user, "", nil, changes{acksChange(user, "", "1"), acksChange(orders, "", "all")}, false},
		"an exemption for the survivors":        {user, "", nil, changes{acksChange(user, "", "1"), acksChange(other, "", "all")}, true},
		"the user's value, without exemption":   {orders, "all", nil, changes{acksChange(user, "", "1"), acksChange(orders, "all", "")}, true},
		"a removal that uncovers the value":     {orders, "all", changes{acksChange(user, "", "1")}, changes{acksChange(orders, "all", "")}, true},
		"a removal that uncovers another value": {orders, "all", changes{acksChange(user, "", "0")}, changes{acksChange(orders, "all", "")}, false},
		"the value that it already inherits":    {orders, "", changes{acksChange(user, "", "1")}, changes{acksChange(orders, "", "1")}, false},
		"the survivors, and another key":        {user, "", nil, changes{acksChange(other, "", "1"), unrelated}, false},
		"the survivors, and another value":      {user, "", nil, changes{acksChange(other, "", "1"), acksChange(orders, "", "all")}, false},
	} {
		cluster, history := past(60, []step{{value: tt.own, tried: "1", percent: 50, until: 10}}, []pod{
			{rank: 20, started: -9, last: 3, end: "killed", lacksValue: true}, {rank: 30, started: -9, last: 60, lacksValue: true},
		})
		cluster.Clients[1].ClientID = "other"
		cluster.All[0].Entity, history[0].Overrides[0].Entity = tt.tried, tt.tried
		cluster.All = append(cluster.All, tt.stored...)
		assert.Equal(t, tt.isStopped, len(objectionsTo(cluster, history, tt.changed...)) > 0, name)
	}
}

func TestTheTrialOfAUserHasTheSameVerdictForEachOfItsClientIDs(t *testing.T) {
	for survivors, want := range map[int]string{9: "has lost 1 of 10 clients", 10: ""} {
		pods := []pod{{rank: 20, started: -9, last: 3, end: "killed"}}
		for i := range survivors {
			pods = append(pods, pod{rank: 21 + i, started: -9, last: 60})
		}
		cluster, history := past(60, []step{{tried: "1", percent: 50}}, pods)
		for i := range survivors {
			cluster.Clients[1+i].ClientID = "other"
		}
		findings := objectionsTo(cluster, history, acksChange(dynconfig.User("alice").Client("orders"), "", "1"))
		assert.Equal(t, cluster.Losses(cluster.All, nil, history)[0].IsCertain, len(findings) > 0, survivors)
		assert.Equal(t, want != "", len(findings) > 0, survivors)
		assert.Contains(t, fmt.Sprint(findings), want)
	}
}

func TestAConfirmationClearsTheEarlierTrialsOfItsValue(t *testing.T) {
	user := dynconfig.User("alice")
	orders := user.Client("orders")
	retried, confirmed := step{at: 20, tried: "1"}, step{at: 30, value: "1"}
	for name, tt := range map[string]struct {
		lost, retried, set dynconfig.Entity
		outcome            step
		isStopped          bool
	}{
		"for the user":                 {orders, user, user, confirmed, false},
		"for the client ID":            {user, orders, orders, confirmed, false},
		"while the next trial starts":  {user, user, user, step{at: 30, value: "1", tried: "all"}, false},
		"no confirmation":              {orders, user, user, step{at: 30}, true},
		"only for another client ID":   {user, user.Client("other"), user, confirmed, true},
		"for the user, set for the ID": {orders, user, orders, confirmed, true}, // the client ID may have had its own value then
	} {
		cluster, history := past(60, []step{{tried: "1", percent: 50, until: 10}, retried, tt.outcome, {at: 40, value: "all"}},
			[]pod{{rank: 20, started: -9, last: 3, end: "killed", lacksValue: true}})
		cluster.All[0].Entity = tt.retried
		for i := range 3 {
			history[i].Overrides[0].Entity = tt.retried
		}
		history[3].Overrides[0].Entity = tt.lost
		change := acksChange(tt.set, orEmpty(cluster.Stored(dynconfig.Target{Entity: tt.set, Key: dynconfig.Acks}).Standing), "1")
		assert.Equal(t, tt.isStopped, len(objectionsTo(cluster, history, change)) > 0, name)
	}
}

func TestATrialIsJudgedWithTheOverridesOfItsTime(t *testing.T) {
	user := dynconfig.User("alice")
	orders := user.Client("orders")
	for survivors, isStopped := range map[int]bool{0: true, 19: false} {
		for _, lacksValue := range []bool{true, false} {
			pods := []pod{{rank: 20, started: -9, last: 3, end: "killed", lacksValue: lacksValue}}
			for i := range survivors {
				pods = append(pods, pod{rank: 21 + i, started: -9, last: 60})
			}
			cluster, history := past(60, []step{{tried: "1", percent: 50, until: 10}, {at: 20, value: "1"}}, pods)
			exemption := acksChange(orders, "", "all")
			exemption.At = history[0].At
			cluster.All, history[0].Overrides = append(cluster.All, exemption), append(history[0].Overrides, exemption)
			findings := objectionsTo(cluster, history, acksChange(orders, "all", ""))
			assert.Equal(t, isStopped, len(findings) > 0, "%d survivors, lacks the value: %v", survivors, lacksValue)
		}
	}
}

func TestAClientIDsOwnValueAlsoProtectsALostClientThatWithholdsItsID(t *testing.T) {
	user := dynconfig.User("alice")
	for own, isStopped := range map[string]bool{"all": false, "": true} {
		cluster, history := past(60, []step{{value: own, tried: "1", percent: 50, until: 10}}, []pod{{rank: 20, started: -9, last: 3, end: "killed"}})
		cluster.All[0].Entity, history[0].Overrides[0].Entity = user.Client("orders"), user.Client("orders")
		r := &cluster.Clients[0]
		r.ClientID, r.Withheld.ClientID, r.Overrides[0].Entity = "", "looks like a secret", "client-id"
		assert.Equal(t, isStopped, len(objectionsTo(cluster, history, acksChange(user, "", "1"))) > 0, own)
	}
}

func TestAValueWaitsIfOnlyAClientThatMayBeLostWouldGetIt(t *testing.T) {
	cluster, history := past(10, []step{{tried: "1", percent: 50}}, []pod{
		{rank: 20, started: -9, last: 3, end: "killed", host: "z"},
		{rank: 30, started: -9, last: 9, host: "a"},
		{rank: 90, started: 9.5, last: 10, host: "a"},
	})
	cluster.Clients[1].ClientID, cluster.Clients[2].ClientID = "other", "other"
	p := Plan{changed: []dynconfig.Override{acksChange(dynconfig.User("alice").Client("other"), "", "1")}}
	assert.False(t, p.CheckEndedTrials(cluster, p.EndedTrials(cluster, history), nil, history, nil))
	assert.Contains(t, p.MustWait, "may have lost other on a")
}

func TestALostTrialOfARemovalStopsOnlyThatRemoval(t *testing.T) {
	user := dynconfig.User("alice")
	orders := user.Client("orders")
	for removed, isStopped := range map[dynconfig.Entity]bool{orders: true, user: false} {
		cluster, history := past(60, []step{{value: "all", tried: "1", percent: 50, until: 10}},
			[]pod{{rank: 20, started: -9, last: 3, end: "killed", lacksValue: true}})
		tried := &history[0].Overrides[0]
		cluster.All[0].Entity, tried.Entity, tried.Trial.Value = orders, orders, nil
		cluster.All = append(cluster.All, acksChange(user, "", "1"))
		change := acksChange(removed, *cluster.Stored(dynconfig.Target{Entity: removed, Key: dynconfig.Acks}).Standing, "")
		assert.Equal(t, isStopped, len((&Plan{changed: []dynconfig.Override{change}}).EndedTrials(cluster, history)) > 0, removed)
		assert.Equal(t, isStopped, len(objectionsTo(cluster, history, change)) > 0, removed)
	}
}
