package serve

import (
	"fmt"
	"html"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestPagesShowTheSizeOfAFixedCanaryAndOnlyJSONItsThreshold(t *testing.T) {
	now := time.Now()
	canary := dynconfig.Override{Entity: dynconfig.User("svc"), Key: "acks", By: "alice", At: now}
	canary.Trial = &dynconfig.Trial{Value: new("all"), Percent: 99, StartedBy: now.Add(-time.Hour)}
	var reports admin.Reports
	for i := range 3 {
		r := newReport(fmt.Sprint("orders-", i), "orders-api", pushconfig.Producer, map[string]string{"acks": "1", "enable.idempotence": "false"})
		r.Since, r.Limits.FixedCanary = canary.Trial.StartedBy.Add(time.Duration(i)), true
		reports.Clients = append(reports.Clients, r)
	}
	reader := newSmallReader(t)
	team, stored := reader.teams[0], []dynconfig.Override{canary}
	team.update(reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: stored}, nil, reader.rules, now)
	team.history = team.historyRows([]dynconfig.Event{{ID: 2, At: now, Overrides: stored}}, now)
	reader.rebuildModel(t.Context())

	h := newHandler(reader)
	for path, want := range map[string]string{
		"/": "It selects 1 of 3 clients", "/overrides": "The canary has 1 of 3 clients", "/history?q=started": "all for a canary (started)",
	} {
		body := get(t, h, path).Body.String()
		assert.Contains(t, body, want, path)
		assert.NotContains(t, body, "99%", path)
	}
	assert.Contains(t, get(t, h, "/api/overrides").Body.String(), "all for 99%")
}

func TestTheRowOfATrialCountsOnlyItsClientsAsApplied(t *testing.T) {
	o := newOverride(dynconfig.User("svc"), "fetch.min.bytes", "2")
	startedBy := time.Now().Add(-2 * time.Hour)
	rowWith := func(values ...string) (row, api, metrics string) {
		var reports admin.Reports
		for i, value := range values {
			r := newReport(fmt.Sprint("orders-", i), "orders", pushconfig.Consumer, nil)
			r.Since, r.Limits.FixedCanary = startedBy.Add(time.Duration(i)), true
			r.Overrides = []pushconfig.Override{{Key: o.Key, Entity: "user", Value: value, InForce: value, Own: "1", State: pushconfig.Applied}}
			reports.Clients = append(reports.Clients, r)
		}
		h := handlerFor(t, reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: []dynconfig.Override{o}})
		return get(t, h, "/overrides").Body.String(), get(t, h, "/api/overrides").Body.String(), get(t, h, "/metrics").Body.String()
	}
	const applied = `applied</span> <small class="inline">`
	row, _, _ := rowWith("2", "2", "2")
	assert.Contains(t, row, applied+"3 clients")

	o.Trial = &dynconfig.Trial{Value: new("3"), Percent: 99, StartedBy: startedBy}
	row, _, _ = rowWith("2", "2", "2")
	assert.NotContains(t, row, applied)
	row, api, metrics := rowWith("3", "2", "2")
	assert.Contains(t, row, applied+"1 client")
	assert.Contains(t, api, `"applied":3`)
	assert.Contains(t, metrics, `state="applied",user="svc"} 3`)
}

func TestPagesNameTheGroupsOfACanaryAndOnlyJSONItsThreshold(t *testing.T) {
	now := time.Now()
	canary := dynconfig.Override{Entity: dynconfig.User("svc"), Key: dynconfig.SessionTimeout, By: "alice", At: now}
	canary.Trial = &dynconfig.Trial{Value: new("60000"), Percent: 83}
	var reports admin.Reports
	var selected []string
	for _, group := range []string{"a<b", "billing", "mail", "search", "stock"} {
		r := newReport(group, "orders-api", pushconfig.Consumer, map[string]string{dynconfig.SessionTimeout: "45000"})
		r.Group, r.Accepts = group, []string{dynconfig.SessionTimeout}
		reports.Clients = append(reports.Clients, r)
		if canary.Trial.Covers(group) {
			selected = append(selected, output.Quote(group))
		}
	}
	require.Len(t, selected, 4)
	reader := newSmallReader(t)
	team, stored := reader.teams[0], []dynconfig.Override{canary}
	team.update(reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: stored}, nil, reader.rules, now)
	team.history = team.historyRows([]dynconfig.Event{{ID: 2, At: now, Overrides: stored}}, now)
	reader.rebuildModel(t.Context())

	h, groups := newHandler(reader), "60000 for the groups "+strings.Join(selected, ", ")
	for path, want := range map[string]string{"/": groups + ".", "/overrides": groups + "</b>", "/history": "60000 for a canary (started)"} {
		body := get(t, h, path).Body.String()
		assert.Contains(t, html.UnescapeString(body), want, path)
		assert.NotRegexp(t, "83%|a<b", body, path)
	}
	assert.Contains(t, get(t, h, "/api/overrides").Body.String(), "60000 for 83%")
}
