package fleet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestCensusFindsStoppedApplications(t *testing.T) {
	type report = admin.ClientReport
	earlier := func(r *report) { r.Since, r.At = r.Since.Add(-time.Hour), r.At.Add(-time.Minute) }
	failing := func(r *report) {
		r.Closed = true
		r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "user", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1", Problem: "NOT_ENOUGH_REPLICAS"}}
	}
	for name, tc := range map[string]struct {
		edit             func(closed, other *report)
		clients, stopped string
	}{
		"a deployment":              {func(_, _ *report) {}, "b", ""},
		"a scale-down":              {func(_, o *report) { earlier(o) }, "b", ""},
		"a new version":             {func(_, o *report) { o.Application = "example.com/orders@v2" }, "b", ""},
		"a deployment, other kind":  {func(_, o *report) { o.Kind = pushconfig.Consumer }, "b", ""},
		"beside an older consumer":  {func(_, o *report) { earlier(o); o.Kind = pushconfig.Consumer }, "b", "a"},
		"beside both kinds":         {func(_, o *report) { earlier(o); o.Kind |= pushconfig.Consumer }, "b", ""},
		"another program":           {func(_, o *report) { o.Application = "example.com/job@v1" }, "b", "a"},
		"another application":       {func(_, o *report) { o.ClientID = "billing" }, "b", "a"},
		"another user":              {func(_, o *report) { o.User = "bob" }, "b", "a"},
		"a later run was killed":    {func(_, o *report) { o.Silent = true }, "b", ""},
		"an earlier run was killed": {func(_, o *report) { earlier(o); o.Silent = true }, "b", "a"},
		"a later run":               {func(_, o *report) { o.Closed = true }, "", "b"},
		"a later run, other kind":   {func(_, o *report) { o.Closed, o.Kind = true, pushconfig.Consumer }, "", "ab"},
		"a later run, other host": {func(c, o *report) {
			c.ClientID, c.Host, o.ClientID, o.Host, o.Closed = "orders-web01", "web01", "orders-web02", "web02", true
		}, "", "b"},
		"two client IDs": {func(c, o *report) {
			c.ApplicationName, o.ApplicationName, o.ClientID, o.Closed = "shop", "shop", "payments", true
		}, "", "ab"},
		"a later run has failed":    {func(_, o *report) { failing(o) }, "b", ""},
		"an earlier run has failed": {func(_, o *report) { failing(o); earlier(o) }, "b", "a"},
		"a failure is rolled back":  {func(c, o *report) { failing(o); c.User, o.User = "bob", "bob" }, "", "b"},
	} {
		now := changeTime.Add(time.Hour)
		closed := report{At: now.Add(-time.Second), Report: pushconfig.Report{
			Instance: "a", User: "alice", ClientID: "orders", Application: "example.com/orders@v1", Kind: pushconfig.Producer,
			Since: changeTime, Accepts: dynconfig.Keys(),
		}}
		other := closed
		closed.Closed, other.Instance, other.Since, other.At = true, "b", now.Add(-time.Minute), now
		tc.edit(&closed, &other)
		reports := admin.Reports{Clients: []report{other}, Closed: []report{closed}}
		if other.Closed && other.Overrides == nil {
			reports = admin.Reports{Closed: []report{closed, other}}
		}
		acks := dynconfig.Override{Entity: alice, Key: "acks", Setting: dynconfig.Setting{Standing: new("all")}}
		clients, stopped := Census(reports, scopeOf(nil, acks).Stored, true, now, now)
		instances := func(all []report) (s string) {
			for i := range all {
				s += all[i].Instance
			}
			return s
		}
		assert.Equal(t, []string{tc.clients, tc.stopped}, []string{instances(clients), instances(stopped)}, name)
	}
}
