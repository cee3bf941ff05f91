package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNoRouteShowsASecretInAName(t *testing.T) {
	const secret, other = "postgres://a:hunter2@db", "password=hunter2x"
	user := dynconfig.User("svc")
	var reports admin.Reports
	for instance, o := range map[string]pushconfig.Override{
		"refuses":  {Key: "session.timeout.ms", Value: "1000", State: pushconfig.Refused, Own: "45000", InForce: "45000"},
		"violates": {Key: "session.timeout.ms", Value: "6000", State: pushconfig.Applied, Own: "45000", InForce: "6000"},
	} {
		r := newReport(instance, secret, pushconfig.Consumer, nil)
		r.Member, r.Host, r.Application = secret+instance, secret, secret
		o.Entity = "client-id"
		r.Overrides = []pushconfig.Override{o}
		reports.Clients = append(reports.Clients, r)
	}
	knowsMore := newReport("knows", "knows", pushconfig.Consumer, nil)
	knowsMore.Group, knowsMore.Withheld.Group = "", "repeats a password"
	reports.Clients = append(reports.Clients, knowsMore)
	stored := admin.Overrides{Header: dynconfig.Header{Version: 1, Name: secret}, All: []dynconfig.Override{
		newOverride(user.Client(secret), "session.timeout.ms", "1000"), newOverride(user.Client(other), "session.timeout.ms", "6000"),
		newOverride(dynconfig.User(secret), "acks", "all"), newOverride(user.Client("orders:1@pod-7"), "acks", "all"),
	}}
	stored.All[2].By, stored.All[2].Reason, stored.All[2].Trial = secret, "see "+secret, &dynconfig.Trial{Percent: 5}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}, groups: []fleet.ConsumerGroup{
		{Name: secret, Assignor: secret, Described: []fleet.GroupMember{{ID: "a", ClientID: secret}, {ID: "b", ClientID: other}}},
		{Name: "team-hunter2", Described: []fleet.GroupMember{{ID: knowsMore.Member, ClientID: "knows"}}},
	}}
	gone := snapshotFileOf([]admin.ClientReport{newReport("gone", other, pushconfig.Producer, nil)})
	gone.Taken = time.Now()
	reader.snapshots = append(reader.snapshots, gone.Snapshot())
	reader.rebuildModel(t.Context())
	h := newHandler(reader)
	for _, suspension := range []*admin.Suspension{{By: secret, Reason: secret}, nil} {
		stored.Suspension, stored.Header.Suspended = suspension, suspension != nil
		reader.teams[0].update(reports, stored, nil, reader.rules, time.Now())
		reader.teams[0].history = reader.teams[0].historyRows([]dynconfig.Event{{ID: 2, By: secret, Overrides: stored.All}}, time.Now())
		reader.rebuildModel(t.Context())
		for _, rt := range routes {
			for _, query := range []string{"", "?instance=refuses", "?instance=violates", "?key=client.id"} {
				for _, path := range []string{rt.Path + query, rt.apiPath() + query} {
					assert.NotContains(t, get(t, h, path).Body.String(), "hunter2", path)
				}
			}
		}
		assert.NotContains(t, get(t, h, "/metrics").Body.String(), "hunter2")
	}
	assert.Contains(t, get(t, h, "/metrics").Body.String(), `kcfg_overrides{client_id="(withheld)",key="session.timeout.ms"`)
	assert.Contains(t, get(t, h, "/api/changes").Body.String(), `"application":"(withheld)"`)
	assert.Contains(t, get(t, h, "/api/overrides").Body.String(), "--client-id orders:1@pod-7")
	for _, path := range []string{"/api/groups", "/api/history", "/api/clients"} {
		assert.NotContains(t, get(t, h, path).Body.String(), `"total":0`)
		assert.Contains(t, get(t, h, path+"?q=hunter").Body.String(), `"total":0`, "a search reveals nothing")
	}
}

func TestSeriesOfWithheldNamesAreSummed(t *testing.T) {
	var reports admin.Reports
	stored := admin.Overrides{Header: dynconfig.Header{Version: 1}}
	for i, id := range []string{"postgres://a:hunter2@db", "postgres://b:hunter3@db"} {
		key, value := "session.timeout.ms", []string{"7000", "8000"}[i]
		r := newReport(value, id, pushconfig.Consumer, nil)
		r.Overrides = []pushconfig.Override{{Key: key, Value: value, Entity: "client-id", State: pushconfig.Applied, Own: "45000", InForce: value}}
		reports.Clients = append(reports.Clients, r)
		stored.All = append(stored.All, newOverride(dynconfig.User("svc").Client(id), key, value))
	}
	assert.Contains(t, get(t, handlerFor(t, reports, stored), "/metrics").Body.String(),
		`kcfg_overrides{client_id="(withheld)",key="session.timeout.ms",state="applied",user="svc"} 2`+"\n")
}
