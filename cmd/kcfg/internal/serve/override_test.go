package serve

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func builtIn(t testing.TB) *rules.Set {
	t.Helper()
	set, err := rules.Parse("", rules.BuiltIn())
	require.NoError(t, err)
	return set
}

// viewOf returns a client for which overrides are set.
func viewOf(t *testing.T, r admin.ClientReport, all ...dynconfig.Override) *fleet.Client {
	t.Helper()
	tm := new(team)
	tm.update(admin.Reports{Clients: []admin.ClientReport{r}}, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: all}, nil, builtIn(t), time.Now())
	return tm.clients[0]
}

func TestAnOverrideIsPendingUntilTheClientReportsIt(t *testing.T) {
	svc := dynconfig.User("svc")
	reported := func(value, inForce string) []pushconfig.Override {
		return []pushconfig.Override{{Key: "session.timeout.ms", Value: value, State: pushconfig.Applied, InForce: inForce, Own: "45000"}}
	}
	for name, test := range map[string]struct {
		reported []pushconfig.Override
		set      []dynconfig.Override
		want     string // value, state and value in force
	}{
		"new":           {nil, []dynconfig.Override{override(svc, "session.timeout.ms", "60000")}, "60000 pending 45000"},
		"changed":       {reported("50000", "50000"), []dynconfig.Override{override(svc, "session.timeout.ms", "60000")}, "60000 pending 50000"},
		"applied":       {reported("60000", "60000"), []dynconfig.Override{override(svc, "session.timeout.ms", "60000")}, "60000 applied 60000"},
		"removed":       {reported("60000", "60000"), nil, " pending 60000"},
		"refused":       {nil, []dynconfig.Override{override(svc, "session.timeout.ms", "1")}, "1 refused 45000"},
		"of the client": {nil, []dynconfig.Override{override(svc, "session.timeout.ms", "1"), override(svc.Client("billing"), "session.timeout.ms", "60000")}, "60000 pending 45000"},
	} {
		r := report("1", "billing", pushconfig.Consumer, nil)
		r.Overrides = test.reported
		c := viewOf(t, r, test.set...)
		require.Len(t, c.Overrides, 1, name)
		o := c.Overrides[0]
		assert.Equal(t, test.want, fmt.Sprint(o.Value, " ", o.State, " ", o.InForce), name)
		for _, clean := range c.Effective {
			if e := clean.Entry(); e.Key == o.Key {
				assert.Equal(t, o.InForce, e.Value, name)
			}
		}
	}
}

func TestARefusedOverrideComesWithACommandThatWorks(t *testing.T) {
	idempotent, weak := map[string]string{}, map[string]string{"enable.idempotence": "false"}
	for name, test := range map[string]struct {
		kind       pushconfig.Kind
		own        map[string]string
		key, value string
		change     func(*pushconfig.Report)
		want       string
	}{
		"acks that the application does not allow": {pushconfig.Producer, weak, "acks", "0", nil, "--delete acks"},
		"too short a session":                      {pushconfig.Consumer, nil, "session.timeout.ms", "1000", nil, "--set session.timeout.ms=9000"},
		"too long a session":                       {pushconfig.Consumer, nil, "session.timeout.ms", "9999999", nil, "--set session.timeout.ms=1800000"},
		"a heartbeat above the session":            {pushconfig.Consumer, nil, "heartbeat.interval.ms", "50000", nil, "--set heartbeat.interval.ms=15000"},
		"too short a wait":                         {pushconfig.Consumer, nil, "fetch.max.wait.ms", "5", nil, "--set fetch.max.wait.ms=10"},
		"too long a wait": {pushconfig.Consumer, nil, "fetch.max.wait.ms", "20000", func(r *pushconfig.Report) {
			r.Limits.MaxFetchWaitMillis = 14_000
		}, "--set fetch.max.wait.ms=14000"},
		"a key that is not accepted": {pushconfig.Consumer, nil, "fetch.max.wait.ms", "10", func(r *pushconfig.Report) {
			r.Accepts = []string{"acks"}
		}, "--delete fetch.max.wait.ms"},
		"not refused":    {pushconfig.Consumer, nil, "session.timeout.ms", "60000", nil, ""},
		"not applicable": {pushconfig.Producer, idempotent, "acks", "1", nil, ""},
	} {
		r := report("1", "it's", test.kind, test.own)
		if test.change != nil {
			test.change(&r.Report)
		}
		entity := dynconfig.User("svc").Client("it's")
		c := viewOf(t, r, override(entity, test.key, test.value))
		tm := &team{overrides: admin.Overrides{All: []dynconfig.Override{override(entity, test.key, test.value)}}}
		tm.refreshAdvice([]admin.ClientReport{r}, builtIn(t), time.Now())
		command := tm.instead(c, c.Overrides[0], false)
		if test.want == "" {
			assert.Empty(t, command, name)
			continue
		}
		assert.Equal(t, `kcfg alter --user svc --client-id 'it'\''s' `+test.want, command, name)
		if _, value, set := strings.Cut(test.want, "="); set {
			better := dynconfig.Decide(&r.Report, []dynconfig.Override{override(entity, test.key, value)}, time.Now())
			assert.Equal(t, pushconfig.Applied, better.States[0].State, name)
		}
	}
}

func TestNoCommandIsMadeOfWhatAClientClaims(t *testing.T) {
	r := report("1", "billing", pushconfig.Consumer, nil)
	r.User = ""
	r.Overrides = []pushconfig.Override{
		{Key: "x; rm -rf /", State: pushconfig.Refused}, {Key: "acks", Value: "0", State: pushconfig.Refused}, {Key: "acks", State: "<b>"},
	}
	tm := new(team)
	tm.update(admin.Reports{Clients: []admin.ClientReport{r}}, admin.Overrides{}, nil, builtIn(t), time.Now())
	rows := detail{teams: []*team{tm}, Clients: tm.clients}.OverrideRows()
	require.Len(t, rows, 2, "a state that does not exist is left out")
	assert.Empty(t, rows[0].Command+rows[1].Command)
	assert.Len(t, r.Overrides, 3, "the report belongs to the reader of the topics")
	assert.Equal(t, "acks", r.Overrides[2].Key)
}

func TestACommandHasTheNamesOfClientsAsText(t *testing.T) {
	for _, name := range append(evil, "plain", "-x", "a b", "$HOME", "`id`", "$(id)") {
		if name = strings.ReplaceAll(name, "\x00", ""); name == "" {
			continue
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+output.Shell(name)).Output()
		require.NoError(t, err)
		assert.Equal(t, name, string(out))
	}
}

func TestWhatCannotBeReadKeepsItsLastState(t *testing.T) {
	set := builtIn(t)
	tm, now := new(team), time.Now()
	one := admin.Reports{Clients: []admin.ClientReport{report("1", "billing", pushconfig.Consumer, nil)}}
	tm.update(one, admin.Overrides{}, nil, set, now)
	assert.Equal(t, now, tm.at)
	first := tm.clients[0]

	tm.update(admin.Reports{}, admin.Overrides{}, context.DeadlineExceeded, set, now.Add(time.Minute))
	assert.Equal(t, []*fleet.Client{first}, tm.clients)
	assert.Equal(t, now, tm.at)
	f := newModel(set, []*team{tm, {at: now.Add(time.Hour)}}, nil)
	assert.Equal(t, context.DeadlineExceeded.Error(), f.Banners[0].Detail)
	assert.Equal(t, now, f.Read)
	assert.False(t, f.Loading)

	tm.update(one, admin.Overrides{}, nil, set, now.Add(time.Hour))
	assert.Same(t, first, tm.clients[0], "a report that has not changed is not judged again")
	one.Clients[0].Silent = true
	tm.update(one, admin.Overrides{}, errors.New("a partition is missing"), set, now)
	assert.True(t, tm.clients[0].Silent)
}

func TestTakingATrialBackKeepsTheStandingValue(t *testing.T) {
	o := override(dynconfig.User("svc"), "acks", "all")
	o.Trial = &dynconfig.Trial{Value: new("1"), Percent: 10}
	one := team{prefix: "a."}
	one.update(admin.Reports{}, admin.Overrides{All: []dynconfig.Override{o}}, nil, builtIn(t), time.Now())
	assert.Equal(t, "kcfg alter --topics-prefix a. --user svc --set acks=all", one.overrideViews()[0].Remove)
}

// aTrialFeed has a client that runs a trial, and a client that still uses a removed override.
func aTrialFeed(t *testing.T) *feed {
	t.Helper()
	trial := override(dynconfig.User("svc").Client("orders-api"), "acks", "all")
	trial.Trial = &dynconfig.Trial{Value: new("1"), Until: time.Now().Add(time.Hour)}
	var reports admin.Reports
	for _, id := range []string{"orders-api", "billing"} {
		r := report(id, id, pushconfig.Producer, map[string]string{"enable.idempotence": "false"})
		r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "1", State: pushconfig.Applied, InForce: "1", Own: "all"}}
		reports.Clients = append(reports.Clients, r)
	}
	f := aFeed(t)
	f.teams[0].update(reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: []dynconfig.Override{trial}}, nil, f.rules, time.Now())
	f.build(t.Context())
	return f
}

func TestPagesShowTheEffectiveValueOfTrialsAndRemovedOverrides(t *testing.T) {
	h := handler(aTrialFeed(t))
	for _, path := range []string{"/", "/overrides"} {
		body := get(t, h, path).Body.String()
		assert.Equal(t, 2, strings.Count(body, "<b>acks=1</b>"), path)
		assert.Contains(t, body, "Trial running:", path)
	}
	assert.Contains(t, get(t, h, "/application?id=orders-api").Body.String(), "the code is not the cause")
	assert.Contains(t, get(t, h, "/metrics").Body.String(), `kcfg_overrides{client_id="billing",key="acks",state="pending",user="svc"} 1`)
}

func TestTheHistoryIsFilteredByEveryWord(t *testing.T) {
	h := handler(aFeed(t))
	for query, rows := range map[string]int{"": 3, "ACKS": 2, "acks+payments": 1, "absent": 0} {
		assert.Contains(t, get(t, h, "/api/history?q="+query).Body.String(), fmt.Sprintf(`"total":%d,`, rows), query)
	}
}
