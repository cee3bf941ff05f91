package serve

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestASearchCombinesListedNamesTagsAndConditions(t *testing.T) {
	j := newJobReader(t)
	var err error
	j.rules, err = rules.Parse("rules", `rules: [{name: owned, require: owner != ""}]`)
	require.NoError(t, err)
	reports := j.past()
	const orders, billing = "orders-web02-producer", "billing"
	reports.Clients = []admin.ClientReport{
		newReport("2", orders, pushconfig.Producer, map[string]string{"acks": "1", "enable.idempotence": "false"}), newReport("3", billing, pushconfig.Consumer, nil),
	}
	reports.Clients[0].Host, reports.Clients[0].User, reports.Clients[0].Application = "web02", "team-payments", "example.com/orders"
	reports.Clients[1].Software, reports.Clients[1].Application = "kgo/v1.23.0", "example.com/billing"
	j.read(time.Minute, reports)
	require.Contains(t, j.body("/applications"), ">orders-producer<")
	search := func(q string) (string, error) {
		found, err := j.latest.Load().search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(q), http.NoBody))
		var ids []string
		for _, c := range found {
			ids = append(ids, c.ClientID)
		}
		return strings.Join(ids, " "), err
	}
	for q, want := range map[string]string{
		"orders-producer":                        orders,
		`owner == "team-payments"`:               orders,
		`owner == "team-payments" and owned`:     orders, // the rule still sees no owner
		`owner == ""`:                            "",
		"kgo/v1.23.0":                            billing,
		"stopped producer":                       "job",
		"stopped consumer":                       "",
		"stopped inGroup":                        "",
		"owned inGroup":                          billing,
		"billing owned inGroup":                  billing,
		"durable-writes enable.idempotence":      "",
		"owned enable.auto.commit":               billing,
		"stopped and producer":                   "job",
		"stopped and svc":                        "job",
		`stopped acks == "1"`:                    "job",
		`acks == "1" Stopped durable-writes`:     "job",
		`acks == "1" and not stopped`:            orders,
		"durable-writes not stopped":             orders,
		"durable-writes && !stopped":             orders,
		"(five-in-flight or stopped)":            "job",
		"durable-writes orders-producer":         orders,
		`client.id == "stopped" or consumer`:     billing,
		`"durable-writes" in violations stopped`: "job",
	} {
		got, err := search(q)
		require.NoError(t, err, q)
		assert.Equal(t, want, got, q)
	}
	for q, want := range map[string]string{
		`stopped aks == "1"`:                "column 9: unknown key aks: did you mean acks?",
		`durable-writes and aks == "1"`:     "column 20: unknown key aks",
		"client.id contains durable-writes": "column 20: durable-writes is a condition by itself",
	} {
		_, err := search(q)
		assert.ErrorContains(t, err, want, q)
	}
}

// newSharedReader returns a reader with one application of two owners. Only the client of the second has acks=1.
func newSharedReader(t *testing.T, stored ...dynconfig.Override) *clusterReader {
	t.Helper()
	set, err := rules.Parse("owners", "owners: [{name: basket, clients: [shop-a]}, {name: payments, contact: '#pay', clients: [shop-b]}]")
	require.NoError(t, err)
	clients := []admin.ClientReport{
		newReport("1", "shop-a", pushconfig.Producer, nil), newReport("2", "shop-b", pushconfig.Producer, map[string]string{"acks": "1"}),
	}
	clients[0].ApplicationName, clients[1].ApplicationName = "shop", "shop"
	if stored != nil {
		clients[1].Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
	}
	reader := &clusterReader{rules: set, teams: []*team{{}}}
	reader.teams[0].update(admin.Reports{Clients: clients}, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: stored}, nil, set, time.Now())
	reader.rebuildModel(t.Context())
	return reader
}

func TestAViolationCountsForTheOwnerOfTheViolatingClient(t *testing.T) {
	reader := newSharedReader(t)
	h := newHandler(reader)
	assert.Equal(t, []ownerView{{Name: "payments", Search: `owner == "payments"`, Contact: "#pay", Errors: 1}}, reader.latest.Load().Owners)
	assert.NotContains(t, get(t, h, "/").Body.String(), "basket")
	assert.Regexp(t, "payments.*basket", get(t, h, "/applications").Body.String())
	assert.Contains(t, get(t, h, "/application?id=shop").Body.String(), "<dt>Owner</dt><dd>payments</dd>")
	assert.Contains(t, get(t, h, "/api/applications").Body.String(), `"owners":["payments"]`)
	for _, series := range []string{
		`kcfg_error_violations{application="shop",owner="payments",rule="durable-writes"} 1`,
		`kcfg_violations{owner="payments",rule="durable-writes",severity="error"} 1`,
		`kcfg_violations{owner="basket",rule="durable-writes",severity="error"} 0`,
	} {
		assert.Contains(t, get(t, h, "/metrics").Body.String(), series)
	}

	h = newHandler(newSharedReader(t, newOverride(dynconfig.User("svc").Client("shop-b"), "acks", "all")))
	masked := get(t, h, "/held-up").Body.String()
	assert.Contains(t, masked, "payments")
	assert.NotContains(t, masked, "basket")
	assert.Contains(t, get(t, h, "/api/applications?q=durable-writes").Body.String(), `"total":1`, "the list shows a masked violation")
	assert.Contains(t, get(t, h, "/applications?q=durable-writes").Body.String(), ">durable-writes: masked<")
	assert.Contains(t, get(t, h, "/api/applications?q="+url.QueryEscape(`"durable-writes" in violations`)).Body.String(), `"total":0`)
}

func TestARulesNameFindsAMaskedViolationOnlyIfTheListShowsIt(t *testing.T) {
	r := newReport("1", "shop", pushconfig.Producer, map[string]string{"acks": "1"})
	r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
	stored := admin.Overrides{Header: dynconfig.Header{Version: 1}, All: []dynconfig.Override{newOverride(dynconfig.User("svc").Client("shop"), "acks", "all")}}
	for severity, want := range map[string]string{"warning": `"total":1`, "info": `"total":0`} {
		set, err := rules.Parse("rules", `rules: [{name: all-acks, severity: `+severity+`, require: acks == "all"}]`)
		require.NoError(t, err)
		reader := &clusterReader{rules: set, teams: []*team{{}}}
		reader.teams[0].update(admin.Reports{Clients: []admin.ClientReport{r}}, stored, nil, set, time.Now())
		reader.rebuildModel(t.Context())
		assert.Contains(t, get(t, newHandler(reader), "/api/applications?q=all-acks").Body.String(), want, severity)
	}
}

func TestTheHistoryListsTheChangeWithTheIDFirst(t *testing.T) {
	reader := newSmallReader(t)
	reader.teams[0].history = reader.teams[0].historyRows([]dynconfig.Event{
		{ID: 12, Overrides: []dynconfig.Override{newOverride(dynconfig.User("svc"), "fetch.min.bytes", "100000")}},
		{ID: 10, Overrides: []dynconfig.Override{newOverride(dynconfig.User("svc"), "acks", "all")}},
	}, time.Now())
	reader.rebuildModel(t.Context())
	for q, want := range map[string][]string{"10": {"10", "12"}, "change+10": {"10"}, "change+100": nil, "100000": {"12"}, "": {"12", "10"}} {
		assert.Equal(t, want, captures(`kcfg undo (\d+)`, get(t, newHandler(reader), "/history?q="+q).Body.String()), q)
	}
}

func TestAJobHasNoCommandThatChangesNothing(t *testing.T) {
	j := newJobReader(t)
	pageWith := func(isSuspended bool, stored ...dynconfig.Override) string {
		overrides := admin.Overrides{Header: dynconfig.Header{Version: 1, Suspended: isSuspended}, All: stored}
		now := j.job.At.Add(time.Hour)
		j.teams[0].readStart = now
		j.teams[0].update(j.past(), overrides, nil, j.rules, now)
		j.rebuildModel(t.Context())
		return j.body("/application?id=job")
	}
	const note = "Overrides are suspended, so the next run"
	acks := newOverride(dynconfig.User("svc").Client("job"), "acks", "all")
	assert.Regexp(t, "(?s)"+note+".*Suspended overrides.*acks=all", pageWith(true, acks))
	for _, page := range []string{pageWith(true, acks), pageWith(true, newOverride(acks.Entity, "compression.type", "lz4")), pageWith(true)} {
		assert.Contains(t, page, note)
		assert.NotContains(t, page, "kcfg alter")
	}
	assert.NotContains(t, j.body("/api/application?id=job"), "kcfg alter")
	assert.Contains(t, pageWith(false), "kcfg alter --user svc --client-id job --set acks=all")
	assert.NotContains(t, pageWith(false), note)

	j.job.PollProblem = "its user lacks Read"
	assert.Contains(t, pageWith(false, acks), "the last run could not poll: its user lacks Read.")
	assert.Regexp(t, "(?s)could not poll.*--set acks=all", pageWith(false), "the problem may have passed")
	assert.Contains(t, j.body("/api/application?id=job"), "--set acks=all")
	assert.Contains(t, pageWith(true), note)
	assert.NotContains(t, pageWith(true), "kcfg alter")
}

func TestABannerNamesItsPrefixAlsoInItsCommands(t *testing.T) {
	notSetUp := &cfgerrors.NotSetUpError{Topic: "_kcfg_clients", Reason: `not found; run "kcfg setup" if this is a new cluster`}
	for broken, want := range []string{"Topics without a prefix: ", "Topics prefix &#34;team-b.&#34;: "} {
		reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}, {prefix: "team-b."}}}
		reader.teams[broken].update(admin.Reports{}, admin.Overrides{}, notSetUp, reader.rules, time.Now())
		reader.teams[1-broken].update(admin.Reports{}, admin.Overrides{}, nil, reader.rules, time.Now())
		reader.rebuildModel(t.Context())
		page := get(t, newHandler(reader), "/").Body.String()
		assert.Contains(t, page, want+"The kcfg topics are not set up")
		commands := regexp.MustCompile(`kcfg (?:setup|restore FILE)( --topics-prefix team-b\.)?`).FindAllStringSubmatch(page+reader.latest.Load().Problems[0], -1)
		require.Len(t, commands, 7)
		for _, command := range commands {
			assert.Equal(t, broken == 1, command[1] != "", command[0])
		}
	}
}

// loseOverrides gives the reader's first team a loss of n overrides.
func loseOverrides(t *testing.T, reader *clusterReader, n int) {
	t.Helper()
	var missing []dynconfig.Override
	for i := range n {
		missing = append(missing, newOverride(dynconfig.User("svc").Client("lost-"+formatNumber(i)), "session.timeout.ms", "60000"))
	}
	reader.teams[0].loss = &loss{Cause: "The topic was set up again.", Command: "kcfg apply FILE", Since: time.Now()}
	reader.teams[0].loss.setMissing(missing)
	reader.rebuildModel(t.Context())
}

func TestTheBannerLeadsToEveryLostOverride(t *testing.T) {
	reader := newSmallReader(t)
	loseOverrides(t, reader, 9)
	h := newHandler(reader)
	links := captures(`<a href="\.([^"]*)">4 more</a></li>`, get(t, h, "/rules").Body.String())
	require.Len(t, links, 1)
	assert.Len(t, captures(`<td title="Target">(lost-\d)`, get(t, h, links[0]).Body.String()), 9)
	assert.Contains(t, get(t, h, "/api/lost-overrides").Body.String(), `"total":9`)
}

func TestEachPageHasItsOwnTitle(t *testing.T) {
	h := newHandler(newSmallReader(t))
	paths := []string{
		"/application?id=billing", "/application?id=metrics", "/application?instance=billing-1", "/application?instance=billing-2",
		"/key?key=acks", "/key?key=retries", "/no/page",
	}
	for _, rt := range routes {
		if rt.template != "" && rt.Path != "/application" && rt.Path != "/key" {
			paths = append(paths, rt.Path)
		}
	}
	seen := make(map[string]string)
	for _, path := range paths {
		title := captures(`<title>(.+) - kcfg test</title>`, get(t, h, path).Body.String())
		require.Len(t, title, 1, path)
		assert.Empty(t, seen[title[0]], "%s has the title %s too", path, title[0])
		seen[title[0]] = path
	}
}

func TestTheFixForADefaultClientIDIsAPlaceholder(t *testing.T) {
	reports := admin.Reports{Clients: []admin.ClientReport{newReport("1", "kgo", pushconfig.Producer, nil)}}
	page := get(t, handlerFor(t, reports, admin.Overrides{}), "/application?id=kgo").Body.String()
	assert.Contains(t, page, "kgo.ClientID(&#34;YOUR-APP-NAME&#34;)")
}
