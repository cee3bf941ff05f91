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

func builtInRules(t testing.TB) *rules.Set {
	t.Helper()
	set, err := rules.Parse("", rules.BuiltIn())
	require.NoError(t, err)
	return set
}

// evaluateReport returns the client that results from a report and the stored overrides.
func evaluateReport(t *testing.T, r admin.ClientReport, all ...dynconfig.Override) *fleet.Client {
	t.Helper()
	tm := new(team)
	tm.update(admin.Reports{Clients: []admin.ClientReport{r}}, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: all}, nil, builtInRules(t), time.Now())
	return tm.clients[0]
}

func TestAnOverrideIsPendingUntilTheClientReportsIt(t *testing.T) {
	svc := dynconfig.User("svc")
	reported := func(value, inForce string) []pushconfig.Override {
		return []pushconfig.Override{{Key: "session.timeout.ms", Value: value, State: pushconfig.Applied, InForce: inForce, Own: "45000"}}
	}
	for name, test := range map[string]struct {
		reported []pushconfig.Override
		stored   []dynconfig.Override
		want     string // value, state and effective value
	}{
		"new":            {nil, []dynconfig.Override{newOverride(svc, "session.timeout.ms", "60000")}, "60000 pending 45000"},
		"changed":        {reported("50000", "50000"), []dynconfig.Override{newOverride(svc, "session.timeout.ms", "60000")}, "60000 pending 50000"},
		"applied":        {reported("60000", "60000"), []dynconfig.Override{newOverride(svc, "session.timeout.ms", "60000")}, "60000 applied 60000"},
		"removed":        {reported("60000", "60000"), nil, " pending 60000"},
		"refused":        {nil, []dynconfig.Override{newOverride(svc, "session.timeout.ms", "1")}, "1 refused 45000"},
		"client ID wins": {nil, []dynconfig.Override{newOverride(svc, "session.timeout.ms", "1"), newOverride(svc.Client("billing"), "session.timeout.ms", "60000")}, "60000 pending 45000"},
	} {
		r := newReport("1", "billing", pushconfig.Consumer, nil)
		r.Overrides = test.reported
		c := evaluateReport(t, r, test.stored...)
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
		configured map[string]string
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
		r := newReport("1", "it's", test.kind, test.configured)
		if test.change != nil {
			test.change(&r.Report)
		}
		entity := dynconfig.User("svc").Client("it's")
		c := evaluateReport(t, r, newOverride(entity, test.key, test.value))
		tm := &team{overrides: admin.Overrides{All: []dynconfig.Override{newOverride(entity, test.key, test.value)}}}
		tm.refreshAdvice([]admin.ClientReport{r}, builtInRules(t), time.Now())
		command := tm.alternativeCommand(c, c.Overrides[0], false)
		if test.want == "" {
			assert.Empty(t, command, name)
			continue
		}
		assert.Equal(t, `kcfg alter --user svc --client-id 'it'\''s' `+test.want, command, name)
		if _, value, set := strings.Cut(test.want, "="); set {
			decision := dynconfig.Decide(&r.Report, []dynconfig.Override{newOverride(entity, test.key, value)}, time.Now())
			assert.Equal(t, pushconfig.Applied, decision.States[0].State, name)
		}
	}
}

func TestSuggestedCommandsIgnoreUnverifiedReportContent(t *testing.T) {
	r := newReport("1", "billing", pushconfig.Consumer, nil)
	r.User = ""
	r.Overrides = []pushconfig.Override{
		{Key: "x; rm -rf /", State: pushconfig.Refused}, {Key: "acks", Value: "0", State: pushconfig.Refused}, {Key: "acks", State: "<b>"},
	}
	tm := new(team)
	tm.update(admin.Reports{Clients: []admin.ClientReport{r}}, admin.Overrides{}, nil, builtInRules(t), time.Now())
	rows := applicationView{teams: []*team{tm}, Clients: tm.clients}.OverrideRows()
	require.Len(t, rows, 2, "an unknown state is left out")
	assert.Empty(t, rows[0].Alternative+rows[1].Alternative)
	assert.Len(t, r.Overrides, 3, "the caller's report is not modified")
	assert.Equal(t, "acks", r.Overrides[2].Key)
}

func TestQuotedNamesPassThroughAShellUnchanged(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh to interpret the quoting")
	}
	for _, name := range append(hostile, "plain", "-x", "a b", "$HOME", "`id`", "$(id)") {
		if name = strings.ReplaceAll(name, "\x00", ""); name == "" {
			continue
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+output.Shell(name)).Output()
		require.NoError(t, err)
		assert.Equal(t, name, string(out))
	}
}

func TestAFailedReadKeepsThePreviousState(t *testing.T) {
	set := builtInRules(t)
	tm := new(team)
	now := time.Now()
	reports := admin.Reports{Clients: []admin.ClientReport{newReport("1", "billing", pushconfig.Consumer, nil)}}
	tm.update(reports, admin.Overrides{}, nil, set, now)
	assert.Equal(t, now, tm.readAt)
	evaluated := tm.clients[0]

	tm.update(admin.Reports{}, admin.Overrides{}, context.DeadlineExceeded, set, now.Add(time.Minute))
	assert.Equal(t, []*fleet.Client{evaluated}, tm.clients)
	assert.Equal(t, now, tm.readAt)
	m := newModel(set, []*team{tm, {readAt: now.Add(time.Hour)}}, nil)
	assert.Equal(t, context.DeadlineExceeded.Error(), m.Banners[0].Detail)
	assert.Equal(t, now.UTC(), m.ReadAt)
	assert.False(t, m.Loading)

	tm.update(reports, admin.Overrides{}, nil, set, now.Add(time.Hour))
	assert.Same(t, evaluated, tm.clients[0], "an unchanged report is not evaluated again")
	reports.Clients[0].Silent = true
	tm.update(reports, admin.Overrides{}, errors.New("a partition is missing"), set, now)
	assert.True(t, tm.clients[0].Silent)
}

func TestRemovingATrialKeepsThePermanentValue(t *testing.T) {
	o := newOverride(dynconfig.User("svc"), "acks", "all")
	o.Trial = &dynconfig.Trial{Value: new("1"), Percent: 10}
	tm := team{prefix: "a."}
	tm.update(admin.Reports{}, admin.Overrides{All: []dynconfig.Override{o}}, nil, builtInRules(t), time.Now())
	assert.Equal(t, "kcfg alter --topics-prefix a. --user svc --set acks=all", tm.overrideViews()[0].RemoveCommand)
}

// newTrialReader returns a reader with one client in a trial and one client that still uses a removed
// override.
func newTrialReader(t *testing.T) *clusterReader {
	t.Helper()
	trial := newOverride(dynconfig.User("svc").Client("orders-api"), "acks", "all")
	trial.Trial = &dynconfig.Trial{Value: new("1"), Until: time.Now().Add(time.Hour)}
	var reports admin.Reports
	for _, id := range []string{"orders-api", "billing"} {
		r := newReport(id, id, pushconfig.Producer, map[string]string{"enable.idempotence": "false"})
		r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "1", State: pushconfig.Applied, InForce: "1", Own: "all"}}
		reports.Clients = append(reports.Clients, r)
	}
	reader := newSmallReader(t)
	reader.teams[0].update(reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: []dynconfig.Override{trial}}, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	return reader
}

func TestPagesShowTheEffectiveValueOfTrialsAndRemovedOverrides(t *testing.T) {
	h := newHandler(newTrialReader(t))
	for _, path := range []string{"/", "/overrides"} {
		body := get(t, h, path).Body.String()
		assert.Equal(t, 2, strings.Count(body, "<b>acks=1</b>"), path)
		assert.Contains(t, body, "Trial running:", path)
	}
	assert.Contains(t, get(t, h, "/application?id=orders-api").Body.String(), "the code is not the cause")
	assert.Contains(t, get(t, h, "/metrics").Body.String(), `kcfg_overrides{client_id="billing",key="acks",state="pending",user="svc"} 1`)
}

func TestPagesSayWhyAClientCannotPoll(t *testing.T) {
	r := newReport("billing", "billing", pushconfig.Consumer, nil)
	r.PollProblem = "the user needs Read on topic <x>"
	stored := admin.Overrides{Header: dynconfig.Header{Version: 1}, All: []dynconfig.Override{newOverride(dynconfig.User("svc"), "fetch.min.bytes", "2")}}
	reader := newSmallReader(t)
	reader.teams[0].update(admin.Reports{Clients: []admin.ClientReport{r}}, stored, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	for _, path := range []string{"/overrides", "/application?id=billing"} {
		assert.Contains(t, get(t, newHandler(reader), path).Body.String(), "cannot poll for overrides: the user needs Read on topic &lt;x&gt;", path)
	}
}

func TestTheHistoryIsFilteredByEveryWord(t *testing.T) {
	h := newHandler(newSmallReader(t))
	for query, rows := range map[string]int{"": 3, "ACKS": 2, "acks+payments": 1, "absent": 0} {
		assert.Contains(t, get(t, h, "/api/history?q="+query).Body.String(), fmt.Sprintf(`"total":%d,`, rows), query)
	}
}
