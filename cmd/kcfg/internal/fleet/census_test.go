package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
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

// censusTime is the present of the tests below.
var censusTime = changeTime.Add(30 * 24 * time.Hour)

type reportEdit = func(*admin.ClientReport)

// ran returns a closed producer with acks=1, whose process ran from one age to another. Its instance is also its host.
func ran(instance string, from, to time.Duration, edits ...reportEdit) admin.ClientReport {
	r := admin.ClientReport{At: censusTime.Add(-to), Report: pushconfig.Report{
		Instance: instance, Host: instance, User: "alice", ClientID: "export", Application: "example.com/shop@v1", Kind: pushconfig.Producer,
		Since: censusTime.Add(-from), ProcessStart: censusTime.Add(-from), Configs: configsOf("acks=1"), Closed: true,
	}}
	for _, edit := range edits {
		edit(&r)
	}
	return r
}

// stoppedOf returns the instances that count as stopped. A report is listed as a client if it is recent and not closed.
func stoppedOf(all ...admin.ClientReport) (instances []string) {
	reports := admin.Reports{ClosedSince: censusTime.Add(-20 * time.Minute)}
	for _, r := range all {
		if r.Closed || r.At.Before(reports.ClosedSince) {
			reports.Closed = append(reports.Closed, r)
		} else {
			reports.Clients = append(reports.Clients, r)
		}
	}
	_, stopped := Census(reports, admin.Overrides{}, true, censusTime, censusTime)
	for i := range stopped {
		instances = append(instances, stopped[i].Instance)
	}
	slices.Sort(instances)
	return instances
}

func TestCensusRemembersJobsUntilALaterRunReplacesThem(t *testing.T) {
	type report = admin.ClientReport
	const minute, hour, day = time.Minute, time.Hour, 24 * time.Hour
	var (
		safe     = func(r *report) { r.Configs = configsOf("acks=all") }
		open     = func(r *report) { r.Closed = false }
		silent   = func(r *report) { r.Closed, r.Silent = false, true }
		named    = func(r *report) { r.ApplicationName = "shop" }
		cron     = func(r *report) { r.Host = "shop-export-29384760-x7k2" + r.Instance }
		cleanup  = func(r *report) { r.Host = "shop-cleanup-29384760-x7k2" + r.Instance }
		pod      = func(r *report) { r.Host = "shop-5d8f7c9b6d-x2x4" + r.Instance }
		v2       = func(r *report) { r.Application = "example.com/shop@v2" }
		released = func(r *report) { r.ProcessStart = time.Time{} }
		consumer = func(r *report) { r.Kind, r.Configs = pushconfig.Consumer, nil }
		both     = func(r *report) { r.Kind |= pushconfig.Consumer }
		id       = func(id string) reportEdit { return func(r *report) { r.ClientID = id } }
		java     = func(id string) reportEdit {
			return func(r *report) { r.ClientID, r.Software, r.Application = id, "apache-kafka-java/4.1.0", "shop.jar" }
		}
		started = func(age time.Duration) reportEdit {
			return func(r *report) { r.Host, r.ProcessStart = "shared", censusTime.Add(-age) }
		}
		random = func(r *report) {
			r.ClientID = "export-" + map[string]string{"a": "0b1f6f2e-93a1-4f0c-8f5e-1c9d8f1f7a10", "b": "77c0ffee-0d1e-4b2a-9abc-5e6f70819aaa"}[r.Instance]
		}
		night = func(edits ...reportEdit) report { return ran("a", 10*hour, 10*hour-minute, edits...) }
		noon  = func(edits ...reportEdit) report { return ran("b", 2*hour, 2*hour-minute, edits...) }
		api   = func(age time.Duration, edits ...reportEdit) report {
			return ran("b", age, 0, append(edits, open, safe)...)
		}
	)
	for name, tc := range map[string]struct {
		reports []report
		want    string
	}{
		"a job":                        {[]report{night()}, "a"},
		"a killed job":                 {[]report{night(open)}, "a"},
		"a weekly job":                 {[]report{ran("a", 8*day, 8*day-minute)}, "a"},
		"after 8 days":                 {[]report{ran("a", 8*day+minute, 8*day)}, ""},
		"a service has just stopped":   {[]report{ran("a", 3*day, 19*minute)}, "a"},
		"a retired service":            {[]report{ran("a", 3*day, 21*minute)}, ""},
		"a killed service":             {[]report{ran("a", 3*day, 21*minute, open)}, ""},
		"a retired service's helper":   {[]report{night(consumer), ran("b", 3*day, hour)}, ""},
		"a job that became a service":  {[]report{ran("a", 5*day, 5*day-minute), ran("b", 3*day, hour, safe)}, ""},
		"a retired service, other ID":  {[]report{night(named), ran("b", 3*day, hour, named, id("api"))}, "a"},
		"a retired service, a CronJob": {[]report{night(cron), ran("b", 3*day, hour)}, "a"},

		"fixed in a later run":              {[]report{night(), noon(safe)}, "b"},
		"broken in a later run":             {[]report{night(safe), noon()}, "b"},
		"a later run was killed":            {[]report{night(), noon(safe, open)}, "b"},
		"a later run of a CronJob":          {[]report{night(cron), noon(cron, safe)}, "b"},
		"a later run also consumes":         {[]report{night(), noon(safe, both)}, "b"},
		"a later run only consumes":         {[]report{night(both), noon(consumer)}, "a b"},
		"a run by hand and a CronJob":       {[]report{night(cron), noon(safe)}, "a b"},
		"a CronJob after a run by hand":     {[]report{night(), noon(cron, safe)}, "b"},
		"two CronJobs":                      {[]report{night(cron), noon(cleanup, safe, v2)}, "a b"},
		"two CronJobs, the same acks":       {[]report{night(cron), noon(cleanup)}, "a b"},
		"a CronJob after a Deployment":      {[]report{night(pod), noon(cron, safe, v2)}, "a b"},
		"a job outlasts a scale-down":       {[]report{night(), ran("b", 3*day, hour, safe)}, "a"},
		"a pod is retired with its service": {[]report{night(pod), ran("b", 3*day, hour, safe)}, ""},
		"one process, safe last":            {[]report{night(started(11 * hour)), noon(safe, started(11*hour))}, "a b"},
		"one process, safe first":           {[]report{night(safe, started(11*hour)), noon(started(11 * hour))}, "a b"},
		"one process, a fast clock":         {[]report{night(started(hour)), noon(safe, started(hour))}, "a b"},
		"one process, the same acks":        {[]report{night(started(11 * hour)), noon(started(11 * hour))}, "b"},
		"side by side":                      {[]report{night(), ran("b", 11*hour, hour, safe)}, "a b"},
		"side by side, new version":         {[]report{night(), ran("b", 11*hour, hour, safe, v2)}, "b"},
		"no process is stated":              {[]report{night(released), ran("b", 11*hour, hour, safe, released)}, "b"},
		"a later run states none":           {[]report{night(), ran("b", 11*hour, hour, safe, released)}, "b"},
		"a run after one of two": {[]report{
			night(started(11 * hour)), noon(safe, started(11*hour)), ran("c", hour, hour-minute, safe),
		}, "c"},

		"Java's counter changes":     {[]report{night(java("producer-2")), noon(java("producer-1"), safe)}, "b"},
		"two producers of one JVM":   {[]report{night(java("producer-1"), started(11*hour)), noon(java("producer-2"), started(11*hour))}, "a b"},
		"two of an earlier reporter": {[]report{night(java("producer-1"), released), noon(java("producer-2"), released)}, "a b"},
		"beside a Spring service":    {[]report{night(java("export-producer-1")), api(3*hour, java("api-producer-1"))}, "a"},
		"a thread of Streams":        {[]report{night(java("w-StreamThread-2-producer"), safe), api(day, java("w-StreamThread-1-producer"))}, ""},

		"random IDs":                   {[]report{night(random), noon(random, safe)}, "a b"},
		"random IDs, fixed":            {[]report{night(random), noon(random, safe, v2)}, "b"},
		"random IDs, fixed and named":  {[]report{night(random), noon(random, safe, v2, named)}, "b"},
		"random IDs, broken":           {[]report{night(random, safe, v2), noon(random)}, "b"},
		"random IDs, a fixed service":  {[]report{night(random, named), api(3*hour, random, v2, named)}, ""},
		"random IDs, an older service": {[]report{night(random), api(3*day, random, v2)}, "a"},
		"random IDs, side by side":     {[]report{night(random), ran("b", 11*hour, hour, random, safe, v2)}, "a b"},
		"random IDs, a CronJob":        {[]report{night(random, cron), api(3*hour, random, v2)}, "a"},
		"random IDs, two CronJobs":     {[]report{night(random, cron), noon(random, cleanup, v2)}, "a b"},
		"random IDs, a run by hand":    {[]report{night(random), noon(random, cron, v2)}, "b"},
		"random IDs, another name":     {[]report{night(random, named), noon(random, safe, v2)}, "a b"},
		"random IDs, another kind":     {[]report{night(random), noon(random, consumer, v2)}, "a b"},
		"short random IDs":             {[]report{night(id("job-0a1b2c3d")), noon(id("job-81726354"), safe, v2)}, "b"},
		"random IDs of two jobs":       {[]report{night(id("job-0a1b2c3d")), noon(id("api-81726354"), safe, v2)}, "a b"},
		"numbered shards":              {[]report{night(id("job-1001")), noon(id("job-1002"), safe, v2)}, "a b"},

		"an ID like a service's name":  {[]report{night(id("shop")), api(3*day, named, id("api"))}, "a"},
		"a service with the same ID":   {[]report{night(), api(3 * day)}, "a"},
		"that service starts a client": {[]report{night(), api(3 * hour)}, ""},
		"a job like its service":       {[]report{night(safe), api(3 * day)}, ""},
		"an aborted version":           {[]report{night(v2), api(3 * day)}, ""},
		"an aborted Deployment":        {[]report{night(pod), api(3*day, pod)}, ""},
		"one with a long name":         {[]report{night(func(r *report) { r.Host = strings.Repeat("shop", 12) + "-5d8f7c9b6x2x4k" }), api(3 * day)}, ""},
		"an earlier run still runs":    {[]report{night(cron, v2), api(11*hour, cron)}, "a"},
		"a service and a CronJob":      {[]report{night(cron), api(3 * hour)}, "a"},
		"a CronJob runs again":         {[]report{night(cron), api(minute, cron)}, ""},
		"an older service, other ID":   {[]report{night(named), api(3*day, named, id("api"))}, "a"},
		"a newer service, other ID":    {[]report{night(named), api(3*hour, named, id("api"))}, "a"},
		"renamed at once":              {[]report{night(named, pod), api(10*hour-2*minute, named, id("api"))}, ""},
		"a job before a deployment":    {[]report{night(named), api(10*hour-2*minute, named, id("api"))}, "a"},
		"a long job":                   {[]report{ran("a", 12*hour, 10*hour, named), api(3*hour, named, id("api"))}, "a"},
		"renamed, and deployed again":  {[]report{ran("a", 12*hour, 10*hour, named, pod), api(3*hour, named, id("api"))}, ""},
		"the process still runs":       {[]report{night(started(day)), api(day, started(day))}, "a"},
		"the process is silent":        {[]report{night(started(day)), api(day, started(day), silent), ran("c", hour, 0, open, safe)}, "a"},
		"the process has another such": {[]report{night(started(day), safe), api(day, started(day))}, ""},
	} {
		assert.Equal(t, tc.want, strings.Join(stoppedOf(tc.reports...), " "), name)
		slices.Reverse(tc.reports)
		assert.Equal(t, tc.want, strings.Join(stoppedOf(tc.reports...), " "), name+", reversed")
	}
}

// Compaction keeps only the later of two runs with one shared key, so that must not change the result.
func TestCensusTreatsTheRunsWithOneSharedKeyAsOne(t *testing.T) {
	hosts := []string{
		"web01", "web02.example.com", "orders", "billing", "mail-0", "mail-1", "sms-0", "0a1b2c3d4e5f", "ip-10-0-1-123", "export-x7k2p", "cleanup-b5m4q",
		"shop-5d8f7c9b6d-x2x4k", "shop-7c44bf659-b5m4q", "api-7c44bf659-b5m4q", "export-29384760-x7k2p", "export-29386200-b5m4q", "cleanup-29386200-b5m4q",
	}
	ids := []string{"kgo", "HOST", "job-HOST", "kafka-HOST", "HOST-orders", "HOST-4711", "HOST-815", "job-HOST-4711", "4711@HOST", "producer@HOST", "kafka:HOST", "app-1-HOST", "HOST-2025-orders", "HOST-2026-orders"}
	newest, merged := make(map[control.Run]admin.ClientReport), 0
	age := 24 * time.Hour
	for _, host := range hosts {
		for _, id := range ids {
			age -= time.Minute
			r := ran(host+" "+id, age, age-time.Second, func(r *admin.ClientReport) { r.Host, r.ClientID = host, strings.ReplaceAll(id, "HOST", host) })
			key := control.RunOf(&r.Report)
			if earlier, ok := newest[key]; ok {
				assert.Equal(t, []string{r.Instance}, stoppedOf(earlier, r))
				merged++
			}
			newest[key] = r
		}
	}
	assert.Greater(t, merged, len(hosts))
}
