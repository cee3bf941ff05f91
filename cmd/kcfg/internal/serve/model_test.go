package serve

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const ownersFile = `
owners:
  - {name: payments, contact: "#payments-oncall", clients: [payments-*]}
  - {name: idle, clients: [nothing-*]}
exceptions:
  - {rule: durable-writes, clients: [metrics], reason: a lost measurement does no harm, until: 2100-01-01}
`

var hostile = []string{`<script>document.title="evil"</script>`, `"><img src=x onerror=document.title="evil">`, "\x1b[31mred\x00\n", "abc\u202eevil", "javascript:alert(1)", "\u05d0\u05d1\u05d2", `'; rm -rf $HOME; "`}

// newReport returns the report of a client that accepts overrides. A consumer's member ID is the instance
// followed by "-member".
func newReport(instance, clientID string, kind pushconfig.Kind, configured map[string]string) admin.ClientReport {
	r := admin.ClientReport{At: time.Now(), Report: pushconfig.Report{
		Version: 1, Instance: instance, User: "svc", ClientID: clientID, Kind: kind, Software: "kgo/v1.22.4", Host: "host-" + instance,
		Since: time.Now().Add(-time.Hour), IntervalMillis: 300_000, Configs: configsWith(kind, configured),
		Accepts: dynconfig.Keys(), Limits: pushconfig.Limits{MinAcks: "1", MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1_800_000},
	}}
	if kind.Has(pushconfig.Consumer) {
		r.Group = clientID
		r.Member = instance + "-member"
	}
	return r
}

func newOverride(e dynconfig.Entity, key, value string) dynconfig.Override {
	return dynconfig.Override{Entity: e, Key: key, Setting: dynconfig.Setting{Standing: &value}, By: "alice", Reason: "slow disks", At: time.Now().Add(-time.Hour)}
}

// newSmallReader returns a reader that holds a small fleet with violations, overrides, groups, a snapshot and
// hostile names.
func newSmallReader(t testing.TB) *clusterReader {
	t.Helper()
	set, err := rules.Parse("owners", ownersFile)
	require.NoError(t, err)
	weak := map[string]string{"acks": "1", "enable.idempotence": "false"}
	reports := admin.Reports{Clients: []admin.ClientReport{
		newReport("billing-1", "billing", pushconfig.Consumer, map[string]string{"session.timeout.ms": "10000"}),
		newReport("billing-2", "billing", pushconfig.Consumer, nil),
		newReport("billing-3", "billing", pushconfig.Consumer, nil),
		newReport("metrics-1", "metrics", pushconfig.Producer, weak),
		newReport("payments-1", "payments-api", pushconfig.Producer, weak),
		newReport("payments-2", "payments-api", pushconfig.Producer, weak),
	}, Skipped: 3}
	reports.Clients[1].Silent = true
	reports.Clients[5].Software = "apache-kafka-java/4.1.2"
	for i, name := range hostile {
		r := newReport("evil-"+string(rune('a'+i)), name, pushconfig.Consumer, nil)
		r.User, r.Host, r.Group, r.Application, r.Software = name, name, name, name, name
		reports.Clients = append(reports.Clients, r)
	}
	groups := []fleet.ConsumerGroup{
		{Name: "billing", Type: "classic", State: "Stable", Assignor: "range", Lag: 1234, Described: []fleet.GroupMember{
			{ID: "billing-1-member", ClientID: "billing", Host: "/10.0.0.1"}, {ID: "an older id", ClientID: "billing", Host: "/10.0.0.2"}, {ID: "x", ClientID: "sarama", Host: "/10.0.0.3"},
		}},
		{Name: hostile[0], Type: "share", State: hostile[1], Assignor: hostile[2], Lag: -1, Described: []fleet.GroupMember{{ID: "y", ClientID: hostile[3], Host: hostile[4]}}},
	}
	for i := range 60 {
		groups = append(groups, fleet.ConsumerGroup{Name: "empty-" + formatNumber(i), Type: "consumer", State: "Empty", Lag: int64(i)})
	}
	user := dynconfig.User("svc")
	overrides := admin.Overrides{Header: dynconfig.Header{Version: 1, Name: "test"}, All: []dynconfig.Override{
		newOverride(user, "session.timeout.ms", "1000"), newOverride(user.Client("payments-api"), "acks", "all"), newOverride(dynconfig.User(hostile[0]), "acks", "all"),
	}}
	reader := &clusterReader{rules: set, groups: groups, teams: []*team{{}}, logProblem: func(string) {}}
	reader.teams[0].update(reports, overrides, nil, set, time.Now())
	reader.teams[0].history = reader.teams[0].historyRows([]dynconfig.Event{{ID: 2, By: hostile[1], Overrides: overrides.All}}, time.Now())
	reader.topics.Weak = []weakTopic{{"orders", 3, 1}}
	before := snapshotFileOf(reports.Clients[:7])
	before.Taken = time.Now()
	before.Clients[3].ClientID = hostile[1]
	before.Clients[6].Software = hostile[3]
	reader.snapshots = append(reader.snapshots, before.Snapshot())
	reader.rebuildModel(t.Context())
	return reader
}

func TestApplicationsAreCountedWithTheirViolations(t *testing.T) {
	m := newSmallReader(t).latest.Load()
	assert.Equal(t, 3+len(hostile), m.ApplicationCount)
	assert.Equal(t, 6+len(hostile), m.ClientCount)
	assert.Equal(t, 1, m.Silent)
	assert.Equal(t, 1, m.Errors)
	assert.Equal(t, 1, m.Warnings)

	worst := m.ViolatedRules("error")[0]
	assert.Equal(t, "durable-writes", worst.Name)
	assert.Equal(t, []int{1, 2, 1, 2}, []int{worst.Applications, worst.Clients, worst.Excused, worst.Checked})
	payments := worst.Violators[0]
	assert.Equal(t, "payments", payments.Owner)
	assert.Equal(t, "#payments-oncall", payments.Contact)
	assert.Equal(t, []string{"kgo.RequiredAcks(kgo.AllISRAcks())", "acks=all and enable.idempotence=true"}, payments.Violation("durable-writes").Fixes, "one for each library")
	assert.Equal(t, ownerView{Name: "payments", Search: `owner == "payments"`, Contact: "#payments-oncall", Errors: 1}, m.Owners[0])
	assert.Equal(t, ownerView{Name: "svc", Search: `owner == "svc"`, Warnings: 1}, m.Owners[1], "the owner defaults to the user")
}

func TestTheSearchForAnOwnerFindsOnlyItsClients(t *testing.T) {
	reader := newSmallReader(t)
	weak := map[string]string{"acks": "1"}
	all := []admin.ClientReport{
		newReport("1", "orders", pushconfig.Producer, weak), newReport("2", "payments-api", pushconfig.Producer, weak), newReport("3", "billing", pushconfig.Producer, weak),
	}
	all[0].User, all[1].User = "ANONYMOUS", "ANONYMOUS"
	reader.teams[0].update(admin.Reports{Clients: all}, admin.Overrides{}, nil, reader.rules, time.Now())
	m := newModel(reader.rules, reader.teams, fleet.NewMemberIndex(nil), nil, nil)
	require.Len(t, m.Owners, 3)
	for i, instance := range []string{"1", "2", "3"} { // sorted: ANONYMOUS, payments, svc
		found, err := m.search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(m.Owners[i].Search), http.NoBody))
		require.NoError(t, err)
		require.Len(t, found, 1, m.Owners[i].Search)
		assert.Equal(t, instance, found[0].Instance)
	}
}

func TestTheApplicationPageShowsWhichClientDiffers(t *testing.T) {
	m := newSmallReader(t).latest.Load()
	billing := m.Applications[slices.IndexFunc(m.Applications, func(a *fleet.Application) bool { return a.ClientID == "billing" })]
	d := applicationView{Application: billing, Configs: billing.Settings(billing.Members), Clients: billing.Members}
	assert.Equal(t, []fleet.Setting{{Key: "session.timeout.ms", Value: "10000"}}, d.Differences(billing.Members[0]))
	assert.Empty(t, d.Differences(billing.Members[1]))
	for _, s := range d.Configs {
		if s.Key == "session.timeout.ms" {
			assert.Equal(t, "45000", s.Value)
			assert.Equal(t, []fleet.Count{{Value: "10000", Clients: 1}}, s.Others)
			assert.Equal(t, "patient-sessions", s.Rules[0].Rule)
		}
	}
}

func TestTheLastChangeIncludesRemovalsButNotASetup(t *testing.T) {
	removedAt := time.Unix(2000, 0).UTC()
	events := []dynconfig.Event{
		{At: removedAt.Add(time.Hour), Header: new(dynconfig.Header)},
		{At: removedAt, Overrides: []dynconfig.Override{{Entity: dynconfig.User("svc"), Key: dynconfig.Acks}}},
	}
	reader := newSmallReader(t)
	reader.teams[0].history = reader.teams[0].historyRows(events, time.Now())
	reader.rebuildModel(t.Context())
	assert.Contains(t, get(t, newHandler(reader), "/metrics").Body.String(), "kcfg_last_change_timestamp_seconds 2000\n")
}

func TestTheHistoryCallsOnlyAReplacedChangeSuperseded(t *testing.T) {
	acks := []dynconfig.Override{newOverride(dynconfig.User("svc"), "acks", "all")}
	restore, later := dynconfig.Event{ID: 1, Restored: true, Overrides: acks}, dynconfig.Event{ID: 4, Overrides: acks}
	for want, events := range [][]dynconfig.Event{{restore}, {later, restore}} {
		reader := newSmallReader(t)
		reader.teams[0].history = reader.teams[0].historyRows(events, time.Now())
		reader.rebuildModel(t.Context())
		assert.Equal(t, want, strings.Count(get(t, newHandler(reader), "/history").Body.String(), "superseded"))
	}
}

func TestAnApplicationLinkPrefersTheNameToAClientID(t *testing.T) {
	other := newReport("1", "orders", pushconfig.Producer, nil)
	other.ApplicationName = "basket"
	reports := admin.Reports{Clients: []admin.ClientReport{other, newReport("2", "orders", pushconfig.Producer, nil)}}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
	reader.teams[0].update(reports, admin.Overrides{}, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	for _, name := range []string{"orders", "basket"} {
		assert.Contains(t, get(t, newHandler(reader), "/application?user=svc&id="+name).Body.String(), "<h1>"+name+"<")
	}
}

func TestAClientWithoutAuthenticationBelongsToAnonymous(t *testing.T) {
	r := newReport("1", "tracker", pushconfig.Producer, map[string]string{"acks": "1"})
	r.User, r.Application = "ANONYMOUS", "example.com/tracker@v1.0.0"
	h := handlerFor(t, admin.Reports{Clients: []admin.ClientReport{r}}, admin.Overrides{})
	for path, want := range map[string]string{
		"/":                       "<td>ANONYMOUS</td>",
		"/applications":           "<td>ANONYMOUS</td>",
		"/application?id=tracker": "<dt>Owner</dt><dd>ANONYMOUS</dd>",
		"/owners":                 ">ANONYMOUS</a>",
		"/metrics":                `kcfg_error_violations{application="tracker",owner="ANONYMOUS",rule="durable-writes"} 1`,

		"/api/clients?q=" + url.QueryEscape(`owner == "ANONYMOUS"`): `"total":1`,
		"/api/clients?q=" + url.QueryEscape(`owner == ""`):          `"total":0`,
	} {
		assert.Contains(t, get(t, h, path).Body.String(), want, path)
	}
	metrics := get(t, h, "/metrics").Body.String()
	assert.Contains(t, metrics, `kcfg_violations{owner="",rule="durable-writes",severity="error"} 1`, "rules see no owner")
}
