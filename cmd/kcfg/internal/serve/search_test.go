package serve

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAnInvalidConditionFindsTheApplicationsWithItsWords(t *testing.T) {
	var all admin.Reports
	for _, name := range []string{"checkout", `say "hi"`, "R and D", "Yahoo! feed", "standard-reader", "orders-notifier", "search-in-mail"} {
		r := newReport(name, "kgo", pushconfig.Producer, nil)
		r.ApplicationName, r.Host = name, "web"
		all.Clients = append(all.Clients, r)
	}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
	reader.teams[0].update(all, admin.Overrides{}, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	for q, want := range map[string]string{
		"checkout": "checkout", `"checkout"`: "checkout", `say "hi"`: `say "hi"`, "R and D": "R and D", "yahoo!": "Yahoo! feed",
		`say "bye"`: "", "acks=1": "", `"faling" in overrides`: "",
		"not orders": "", "orders or notifier": "", "search in mail": "search-in-mail",
	} {
		found, err := reader.latest.Load().search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(q), http.NoBody))
		if want == "" {
			assert.Regexp(t, "^no client has these words, .*column", err, q)
		} else if assert.NoError(t, err, q) && assert.Len(t, found, 1, q) {
			assert.Equal(t, want, found[0].ApplicationName)
		}
	}
}

func TestASearchFindsWhatTheListShows(t *testing.T) {
	j := newJobReader(t)
	reports := j.past()
	for _, id := range []string{"payments-gateway", "stopped-orders"} {
		r := newReport(id, id, pushconfig.Producer, nil)
		r.Application = "example.com/shop"
		reports.Clients = append(reports.Clients, r)
	}
	j.read(time.Minute, reports)
	for q, want := range map[string][]string{
		"stopped": {"stopped-orders", "job"}, "Durable-Writes": {"job"}, "stopped durable-writes svc": {"job"}, "durable-writes payments": nil,
		`application == "example.com/shop"`: {"payments-gateway", "stopped-orders"}, `application == "payments-gateway"`: nil,
	} {
		found, err := j.latest.Load().search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(q), http.NoBody))
		assert.NoError(t, err, q)
		var got []string
		for _, c := range found {
			got = append(got, c.ClientID)
		}
		assert.Equal(t, want, got, q)
	}
	for _, path := range []string{"/applications?", "/keys?", "/key?key=acks&"} {
		assert.Regexp(t, `search for <a href="[^"]*q=payments-gateway">`, j.body(path+"q="+url.QueryEscape(`application == "payments-gateway"`)), path)
		assert.NotContains(t, j.body(path+"q="+url.QueryEscape(`application == "nothing"`)), "by name, search for", path)
	}
}

func TestTheHistoryFindsAChangeByItsID(t *testing.T) {
	reader := newSmallReader(t)
	var events []dynconfig.Event
	for _, id := range []int64{142, 42} {
		events = append(events, dynconfig.Event{ID: id, Overrides: []dynconfig.Override{newOverride(dynconfig.User("svc"), "acks", "all")}})
	}
	reader.teams[0].history = reader.teams[0].historyRows(events, time.Now())
	reader.rebuildModel(t.Context())
	for _, q := range []string{"42", "change+42"} {
		got := get(t, newHandler(reader), "/history?q="+q).Body.String()
		assert.Contains(t, got, "change 42,")
		assert.NotContains(t, got, "change 142,")
	}
	assert.NotContains(t, get(t, newHandler(reader), "/history?q=chang").Body.String(), "change 42,", "no operator has that name")
}

func TestEveryInvalidSearchEndsWithTheSameAdvice(t *testing.T) {
	reader := newSmallReader(t)
	search := func(q string) error {
		_, err := reader.latest.Load().search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(q), http.NoBody))
		return err
	}
	for _, q := range []string{
		`billing owner == "payments"`, "orders and not stopped", "aks=1", `"durable-write" in violations`,
		strings.Repeat("x", maxQuery-10) + " == 1", strings.Repeat("x", maxQuery+1),
	} {
		err := search(q)
		require.Error(t, err, q)
		assert.True(t, strings.HasSuffix(err.Error(), "\n"+rules.SearchAdvice), err)
		assert.Equal(t, 1, strings.Count(err.Error(), rules.SearchAdvice), err)
		page := get(t, newHandler(reader), "/applications?q="+url.QueryEscape(q)).Body.String()
		assert.Contains(t, html.UnescapeString(page), `<div class="sentence">`+rules.SearchAdvice+"</div></div>", q)
	}
	assert.NoError(t, search(`durable-writes owner == "payments"`), "the name of a rule is a condition")
}
