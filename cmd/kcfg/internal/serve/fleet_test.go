package serve

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const owners = `
owners:
  - {name: payments, contact: "#payments-oncall", clients: [payments-*]}
  - {name: idle, clients: [nothing-*]}
exceptions:
  - {rule: durable-writes, clients: [metrics], reason: a lost measurement does no harm, until: 2100-01-01}
`

var evil = []string{`<script>document.title="evil"</script>`, `"><img src=x onerror=document.title="evil">`, "\x1b[31mred\x00\n", "abc\u202eevil", "javascript:alert(1)", "\u05d0\u05d1\u05d2", `'; rm -rf $HOME; "`}

// report is that of a client which takes overrides. The member is instance-member.
func report(instance, clientID string, kind pushconfig.Kind, own map[string]string) admin.ClientReport {
	r := admin.ClientReport{At: time.Now(), Report: pushconfig.Report{
		Version: 1, Instance: instance, User: "svc", ClientID: clientID, Kind: kind, Software: "kgo/v1.22.4", Host: "host-" + instance,
		Since: time.Now().Add(-time.Hour), IntervalMillis: 300_000, Configs: configs(kind, own),
		Accepts: dynconfig.Keys(), Limits: pushconfig.Limits{MinAcks: "1", MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1_800_000},
	}}
	if kind.Has(pushconfig.Consumer) {
		r.Group, r.Member = clientID, instance+"-member"
	}
	return r
}

func override(e dynconfig.Entity, key, value string) dynconfig.Override {
	return dynconfig.Override{Entity: e, Key: key, Setting: dynconfig.Setting{Standing: &value}, By: "alice", Reason: "slow disks", At: time.Now().Add(-time.Hour)}
}

// aFeed follows a small fleet with a bit of everything.
func aFeed(t testing.TB) *feed {
	t.Helper()
	set, err := rules.Parse("owners", owners)
	require.NoError(t, err)
	weak := map[string]string{"acks": "1", "enable.idempotence": "false"}
	reports := admin.Reports{Clients: []admin.ClientReport{
		report("billing-1", "billing", pushconfig.Consumer, map[string]string{"session.timeout.ms": "10000"}),
		report("billing-2", "billing", pushconfig.Consumer, nil),
		report("billing-3", "billing", pushconfig.Consumer, nil),
		report("metrics-1", "metrics", pushconfig.Producer, weak),
		report("payments-1", "payments-api", pushconfig.Producer, weak),
		report("payments-2", "payments-api", pushconfig.Producer, weak),
	}, Skipped: 3}
	reports.Clients[1].Silent = true
	reports.Clients[5].Software = "apache-kafka-java/4.1.2"
	for i, name := range evil {
		r := report("evil-"+string(rune('a'+i)), name, pushconfig.Consumer, nil)
		r.User, r.Host, r.Group, r.Application, r.Software = name, name, name, name, name
		reports.Clients = append(reports.Clients, r)
	}
	groups := []fleet.ConsumerGroup{
		{Name: "billing", Type: "classic", State: "Stable", Assignor: "range", Lag: 1234, Described: []fleet.GroupMember{
			{ID: "billing-1-member", ClientID: "billing", Host: "/10.0.0.1"}, {ID: "an older id", ClientID: "billing", Host: "/10.0.0.2"}, {ID: "x", ClientID: "sarama", Host: "/10.0.0.3"},
		}},
		{Name: evil[0], Type: "share", State: evil[1], Assignor: evil[2], Lag: -1, Described: []fleet.GroupMember{{ID: "y", ClientID: evil[3], Host: evil[4]}}},
	}
	for i := range 60 {
		groups = append(groups, fleet.ConsumerGroup{Name: "empty-" + number(i), Type: "consumer", State: "Empty", Lag: int64(i)})
	}
	user := dynconfig.User("svc")
	overrides := admin.Overrides{Header: dynconfig.Header{Version: 1, Name: "test"}, All: []dynconfig.Override{
		override(user, "session.timeout.ms", "1000"), override(user.Client("payments-api"), "acks", "all"), override(dynconfig.User(evil[0]), "acks", "all"),
	}}
	f := &feed{rules: set, groups: groups, teams: []*team{{}}, problem: func(string) {}}
	f.teams[0].update(reports, overrides, nil, set, time.Now())
	f.teams[0].history = f.teams[0].historyRows([]dynconfig.Event{{ID: 2, By: evil[1], Overrides: overrides.All}}, time.Now())
	f.topics.Weak = []weakTopic{{"orders", 3, 1}}
	before := snapshot.FileOf(reports.Clients[:7])
	before.Taken, before.Clients[3].ClientID, before.Clients[6].Software = time.Now(), evil[1], evil[3]
	f.days = append(f.days, before.Snapshot())
	f.build(t.Context())
	return f
}

func TestApplicationsAreCountedWithTheirViolations(t *testing.T) {
	f := aFeed(t).fleet.Load()
	assert.Equal(t, 3+len(evil), f.Count)
	assert.Equal(t, 6+len(evil), f.Reports)
	assert.Equal(t, 1, f.Silent)
	assert.Equal(t, 1, f.Errors)
	assert.Equal(t, 1, f.Warnings)

	worst := f.Violated("error")[0]
	assert.Equal(t, "durable-writes", worst.Name)
	assert.Equal(t, []int{1, 2, 1, 2}, []int{worst.Applications, worst.Clients, worst.Excused, worst.Judged})
	payments := worst.Violators[0]
	assert.Equal(t, "payments", payments.Owner)
	assert.Equal(t, "#payments-oncall", payments.Contact)
	assert.Equal(t, []string{"kgo.RequiredAcks(kgo.AllISRAcks())", "acks=all"}, payments.Violation("durable-writes").Fixes, "one for each library")
	assert.Equal(t, ownerView{Name: "payments", Search: `owner == "payments"`, Contact: "#payments-oncall", Errors: 1}, f.Owners[0])
	assert.Equal(t, ownerView{Name: "svc", Search: `owner == "" and user == "svc"`, Warnings: 1}, f.Owners[1], "without an owner it is the user")
}

func TestTheSearchForAnOwnerFindsOnlyItsClients(t *testing.T) {
	f := aFeed(t)
	weak := map[string]string{"acks": "1"}
	all := []admin.ClientReport{
		report("1", "orders", pushconfig.Producer, weak), report("2", "payments-api", pushconfig.Producer, weak), report("3", "billing", pushconfig.Producer, weak),
	}
	all[0].User, all[1].User = "ANONYMOUS", "ANONYMOUS"
	f.teams[0].update(admin.Reports{Clients: all}, admin.Overrides{}, nil, f.rules, time.Now())
	now := newModel(f.rules, f.teams, nil)
	require.Len(t, now.Owners, 3)
	for i, instance := range []string{"1", "2", "3"} { // sorted: "", payments, svc
		found, err := now.search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(now.Owners[i].Search), http.NoBody))
		require.NoError(t, err)
		require.Len(t, found, 1, now.Owners[i].Search)
		assert.Equal(t, instance, found[0].Instance)
	}
}

func TestAReaderSeesWhichClientDiffers(t *testing.T) {
	f := aFeed(t).fleet.Load()
	billing := f.Applications[slices.IndexFunc(f.Applications, func(a *fleet.Application) bool { return a.ClientID == "billing" })]
	d := detail{Application: billing, Configs: billing.Settings(billing.Members), Clients: billing.Members}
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
