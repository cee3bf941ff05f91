package serve

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// metrics are those of a fleet. Labels are what operators wrote in rules and overrides. Only
// kcfg_error_violations and removed overrides have names that clients chose, and both are bounded.
// Before all topics were read once there are none of the fleet, so that no alert
// ends because kcfg was started again.
type metrics struct{ *feed }

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("kcfg_"+name, help, labels, nil)
}

var (
	descRead         = describe("last_read_timestamp_seconds", "Unix time of the last successful read of all kcfg topics, or 0 before the first.")
	descChanged      = describe("last_change_timestamp_seconds", "Unix time of the latest change to a current override, or 0 if there is none.")
	descApplications = describe("applications", "Number of reporting applications.")
	descClients      = describe("clients", "Number of clients with a report, by state: reporting or silent.", "state")
	descViolations   = describe("violations", "Number of applications that violate a rule. The owner is empty unless the rules file assigns one.", "rule", "severity", "owner")
	descErrors       = describe("error_violations", "Number of an application's clients that violate an error rule. The owner comes from the rules file and defaults to the user.", "application", "owner", "rule")
	descErrorsCut    = describe("error_violations_cut", "Number of violations omitted from kcfg_error_violations because of its series limit.")
	descOverrides    = describe("overrides", "Number of clients in each state of an override. client_id is empty if the override targets all clients of the user.", "user", "client_id", "key", "state")
	descSuspended    = describe("overrides_suspended", "1 while overrides are suspended, otherwise 0.", "topics_prefix")
	descLost         = describe("overrides_topic_lost", "1 if the overrides topic was deleted, emptied or recreated and is not restored, otherwise 0.", "topics_prefix")
	descMembers      = describe("group_members", "Number of group members, by whether they report.", "reporting")
)

// Describe is for Prometheus.
func (m metrics) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, to) }

// Collect is for Prometheus.
func (m metrics) Collect(to chan<- prometheus.Metric) {
	f := m.fleet.Load()
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	seconds := func(t time.Time) float64 {
		if t.IsZero() {
			return 0
		}
		return float64(t.Unix())
	}
	gauge(descRead, seconds(f.Read))
	f.collectTeams(to)
	if f.Read.IsZero() {
		return
	}
	gauge(descChanged, seconds(f.Changed))
	gauge(descApplications, float64(len(f.Applications)))
	gauge(descClients, float64(len(f.Clients)-f.Silent), "reporting")
	gauge(descClients, float64(f.Silent), "silent")
	for i := range f.Rules {
		r := &f.Rules[i]
		owners := map[string]int{"": 0}
		for _, o := range m.rules.Owners {
			owners[o.Name] = 0
		}
		for _, a := range r.Violators {
			owners[a.Members[0].Owner]++
		}
		for owner, n := range owners {
			gauge(descViolations, float64(n), r.Name, r.Severity, owner)
		}
	}
	named, others := f.errorViolations()
	for labels, n := range named {
		gauge(descErrors, float64(n), labels[:]...)
	}
	gauge(descErrorsCut, float64(others))
	overrides := make(map[[4]string]int) // two teams can have the same
	removed := 0
	for _, o := range f.Overrides {
		if o.Removed || o.Lost { // its labels come from reports
			removed++
			if removed > maxSeries {
				continue
			}
		}
		id := ""
		if o.ClientID != nil {
			id = *o.ClientID
		}
		for state, n := range o.States {
			overrides[[4]string{o.User, id, o.Key, state}] += n
		}
	}
	for labels, n := range overrides {
		gauge(descOverrides, float64(n), labels[:]...)
	}
	if f.Members > 0 {
		gauge(descMembers, float64(f.Reporting), "yes")
		gauge(descMembers, float64(f.Members-f.Reporting), "no")
	}
}

// collectTeams sends the metrics of each team whose state is known, even if another team's is not.
func (f *model) collectTeams(to chan<- prometheus.Metric) {
	value := map[bool]float64{true: 1}
	sent := make(map[string]bool) // a prefix can be listed twice
	for _, t := range f.teams {
		if sent[t.prefix] || t.at.IsZero() && t.loss == nil && !t.hadTopic {
			continue
		}
		sent[t.prefix] = true
		to <- prometheus.MustNewConstMetric(descSuspended, prometheus.GaugeValue, value[t.overrides.Header.Suspended], t.prefix)
		to <- prometheus.MustNewConstMetric(descLost, prometheus.GaugeValue, value[t.loss != nil], t.prefix)
	}
}

// The bounds of kcfg_error_violations.
const (
	maxSeries = 1000
	maxLabel  = 100
)

// errorViolations counts clients by application, owner and rule, and the violations beyond the bound.
func (f *model) errorViolations() (named map[[3]string]int, others int) {
	named = make(map[[3]string]int)
	label := func(s string) string { return cut(strings.ReplaceAll(output.Text(s), "\n", " "), maxLabel) }
	for _, a := range f.Applications {
		for _, v := range a.Violations {
			switch {
			case v.Severity != "error":
			case len(named) == maxSeries:
				others++
			default:
				named[[3]string{label(a.Name), label(a.Owner), v.Rule}] += v.Clients
			}
		}
	}
	return named, others
}
