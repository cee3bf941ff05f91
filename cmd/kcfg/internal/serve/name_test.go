package serve

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestJavaClientsAreGroupedByApplication(t *testing.T) {
	const uuid = "words-5a0d2c1e-7b1f-4c55-9d3a-0f6e8b7a1c2d"
	want := map[string][]string{
		"words":         {uuid + "-admin", uuid + "-StreamThread-1-consumer", uuid + "-StreamThread-2-restore-consumer", uuid + "-global-consumer"},
		"named":         {"named-StreamThread-1-0_1-producer", "named-admin"},
		"s3-sink":       {"connector-consumer-s3-sink-0", "connector-consumer-s3-sink-1", "connector-dlq-producer-s3-sink-1"},
		"shop":          {"producer-1", "consumer-orders-2", "shop-producer-1", ""},
		"orders":        {"orders-0", "orders-1"},
		"billing":       {"billing"},
		"billing-admin": {"billing-admin"},
	}
	var all admin.Reports
	for _, ids := range want {
		for i, id := range ids {
			r := newReport("of "+id, id, pushconfig.Consumer, map[string]string{"group.protocol": []string{"CLASSIC", "classic"}[i%2]})
			r.Configs = slices.DeleteFunc(r.Configs, func(c sensitive.Clean) bool { return c.Entry().Key == "client.id" })
			r.Software = "apache-kafka-java/4.4.0"
			r.Application = "shop@v1.0"
			all.Clients = append(all.Clients, r)
		}
	}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
	reader.teams[0].update(all, admin.Overrides{}, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	got := make(map[string][]string)
	h := newHandler(reader)
	for _, a := range reader.latest.Load().Applications {
		for _, c := range a.Members {
			got[a.Name] = append(got[a.Name], c.ClientID)
			page := get(t, h, "/application?id="+c.ClientID).Body.String()
			assert.Contains(t, page, "<h1>"+a.Name+"<", "links by client ID work")
			assert.NotContains(t, page, "CLASSIC")
			assert.False(t, c.ClientID == "" && slices.Contains(c.Violations, "clients-have-names"), "the client ID was withheld")
		}
	}
	assert.Equal(t, want, got)
}

func TestClientsWithWithheldIDsAreSeparateApplications(t *testing.T) {
	var all admin.Reports
	for _, program := range []string{"billing", "orders"} {
		r := newReport(program+"-1", "", pushconfig.Consumer, nil)
		r.Application = program + "@v1.0.0"
		r.Withheld = pushconfig.Withheld{ClientID: "<token>", Group: "a URL", User: "a key", Host: "a key"}
		r.Partial = true
		all.Clients = append(all.Clients, r)
	}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
	reader.teams[0].update(all, admin.Overrides{}, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	assert.Len(t, reader.latest.Load().Applications, 2)
	assert.Contains(t, get(t, newHandler(reader), "/applications?q=orders").Body.String(), "group withheld")
	for _, query := range []string{"id=withheld+(orders)", "instance=orders-1"} {
		page := get(t, newHandler(reader), "/application?"+query).Body.String()
		assert.Contains(t, page, "<h1>withheld (orders)")
		assert.Contains(t, page, "withheld: &lt;token&gt;")
		assert.Contains(t, page, "withheld: a URL")
		assert.Contains(t, page, "allow-list")
	}
}
