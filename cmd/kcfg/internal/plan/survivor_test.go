package plan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// pod describes the last report of a client. Its times are minutes since the start of a trial of acks=1.
type pod struct {
	rank          int // the lowest percentage that selects it
	started, last float64
	end           string // "", "killed", "closed" or "failing"
	host, version string
	process       int  // clients with the same number above 0 share a process
	lacksValue    bool // it has not reported the value
}

// resize is a change of the trial's percentage.
type resize struct {
	at      float64
	percent int
}

// checkPods runs CheckSurvivors at a time, with an interval of one minute, for a trial that began at 50%.
func checkPods(now float64, pods []pod, resizes ...resize) (p Plan, minutes func(float64) time.Time) {
	cluster := clusterWith(len(pods), nil)
	start := cluster.Now
	minutes = func(n float64) time.Time { return start.Add(time.Duration(n * float64(time.Minute))) }
	cluster.Now, cluster.Header.IntervalMillis = minutes(now), 60_000

	o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: dynconfig.Acks, TrialOrigin: &dynconfig.Origin{At: start}}
	var history []dynconfig.Event
	for _, r := range append([]resize{{0, 50}}, resizes...) {
		o.Before, o.At = o.Setting, minutes(r.at)
		o.Trial = &dynconfig.Trial{Value: new("1"), Percent: r.percent}
		history = append([]dynconfig.Event{{Overrides: []dynconfig.Override{o}}}, history...)
	}
	cluster.All = []dynconfig.Override{o}
	for i, pod := range pods {
		r := &cluster.Clients[i]
		r.Instance, r.Host, r.Application = firstSelectedAt(pod.rank), pod.host, "orders@"+pod.version
		r.Since, r.At, r.IntervalMillis = minutes(pod.started), minutes(pod.last), 60_000
		r.Silent, r.Closed = pod.end == "killed", pod.end == "closed" || pod.end == "failing"
		if pod.process > 0 {
			r.ProcessStart = minutes(-float64(pod.process))
		}
		if pod.rank <= 50 && !pod.lacksValue {
			r.Overrides = []pushconfig.Override{{Key: o.Key, Entity: "user", Value: "1", InForce: "1", Own: "all", State: pushconfig.Applied}}
		}
		if pod.end == "failing" {
			r.Overrides[0].Problem = "INVALID_REQUIRED_ACKS"
		}
	}
	ended := slices.DeleteFunc(slices.Clone(cluster.Clients), func(r admin.ClientReport) bool { return r.IsLive() })
	p.CheckSurvivors(cluster, cluster.All, ended, history, nil)
	return p, minutes
}

func TestCheckSurvivorsJudgesEachClientByHowItEnded(t *testing.T) {
	const passes, waits = "passes", "waits"
	healthy := pod{rank: 10, started: -9, last: 10, host: "other"}
	closed := pod{rank: 20, started: -9, last: 5, end: "closed", host: "a"}
	for name, tt := range map[string]struct {
		pods    []pod
		resizes []resize
		want    string // passes, waits, or a part of the objection
	}{
		"a scale-down":                   {[]pod{closed}, nil, passes},
		"a deployment to another host":   {[]pod{closed, {rank: 90, started: 5, last: 10, host: "b"}}, nil, passes},
		"a deployment to the same host":  {[]pod{closed, {rank: 90, started: 6, last: 10, host: "a", version: "2"}}, nil, passes},
		"a restart out of the canary":    {[]pod{closed, {rank: 90, started: 6, last: 10, host: "a"}}, nil, "orders on a was restarted at"},
		"that on a slow clock":           {[]pod{closed, {rank: 90, started: 1, last: 10, host: "a"}}, nil, "was restarted"},
		"an older neighbor":              {[]pod{closed, {rank: 90, started: -20, last: 10, host: "a"}}, nil, passes},
		"a neighbor that began with it":  {[]pod{closed, {rank: 90, started: -8.9, last: 10, host: "a"}}, nil, passes},
		"a short job beside it":          {[]pod{closed, {rank: 90, started: 2, last: 2.1, end: "closed", host: "a"}}, nil, passes},
		"a crash":                        {[]pod{{rank: 20, started: -9, last: 3, end: "killed", host: "a"}}, nil, "lost 1 of 2 clients: orders on a ended without a last report, after"},
		"a crash outside the canary":     {[]pod{{rank: 90, started: -9, last: 3, end: "killed"}}, nil, passes},
		"a crash before any report":      {[]pod{{rank: 20, started: -9, last: -0.5, end: "killed", lacksValue: true}}, nil, "without a last report"},
		"that before a narrowing":        {[]pod{{rank: 20, started: -9, last: -0.5, end: "killed", lacksValue: true}}, []resize{{1, 10}}, "without a last report"},
		"a crash after a narrowing":      {[]pod{{rank: 20, started: -9, last: 4, end: "killed", lacksValue: true}}, []resize{{1, 10}}, passes},
		"a crash long before the trial":  {[]pod{{rank: 20, started: -9, last: -2, end: "killed", lacksValue: true}}, nil, passes},
		"a crash long before a widening": {[]pod{{rank: 60, started: -9, last: 1, end: "killed"}}, []resize{{5, 70}}, passes},
		"a crash by a widening":          {[]pod{{rank: 60, started: -9, last: 4.5, end: "killed"}}, []resize{{5, 70}}, "without a last report"},
		"a close while failing":          {[]pod{{rank: 20, started: 1, last: 1.1, end: "failing"}}, nil, "while failing"},
		"a recent widening":              {nil, []resize{{8.5, 70}}, waits},
		"a recent narrowing":             {nil, []resize{{9.5, 30}}, passes},
		"a deployment of two workers on one host": {
			[]pod{closed, {rank: 30, started: -8.9, last: 5.1, end: "closed", host: "a"}, {rank: 90, started: 6, last: 10, host: "a", version: "2"}}, nil, passes,
		},
		"short jobs on one host": {
			[]pod{{rank: 20, started: 1, last: 1.5, end: "closed", host: "a"}, {rank: 30, started: 2, last: 2.5, end: "closed", host: "a"}}, nil, "was restarted",
		},
		"a process replaces its client": {
			[]pod{{rank: 20, started: -9, last: 5, end: "closed", host: "a", process: 9}, {rank: 30, started: 6, last: 10, host: "a", process: 9}}, nil, passes,
		},
		"a new process after the last report": {[]pod{{rank: 20, started: -9, last: 9, host: "a"}, {rank: 90, started: 9.5, last: 9.5, host: "a"}}, nil, waits},
		"the old one has reported since":      {[]pod{{rank: 20, started: -9, last: 10, host: "a"}, {rank: 90, started: 9.5, last: 9.5, host: "a"}}, nil, passes},
		"a second client of one process": {
			[]pod{{rank: 20, started: -9, last: 9, host: "a", process: 9}, {rank: 90, started: 9.5, last: 9.5, host: "a", process: 9}}, nil, passes,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, _ := checkPods(10, append(tt.pods, healthy), tt.resizes...)
			blocking := p.Findings.Blocking(nil)
			assert.Equal(t, tt.want == waits, p.MustWait != "" && blocking == nil, p.MustWait)
			if tt.want == passes || tt.want == waits {
				assert.Empty(t, blocking, p.Findings)
			} else {
				assert.Equal(t, []string{silentClient}, blocking)
				assert.Contains(t, fmt.Sprint(p.Findings), tt.want)
			}
		})
	}
}

func TestCheckSurvivorsAllowsLessThanATenthOfTheLostAndTheLive(t *testing.T) {
	for live, blocks := range map[int]bool{9: true, 10: false} {
		pods := []pod{{rank: 1, started: -9, last: 3, end: "killed"}}
		for range live {
			pods = append(pods, pod{rank: 2, started: -9, last: 10}, pod{rank: 3, started: 1, last: 3, end: "closed"})
		}
		p, _ := checkPods(10, pods)
		assert.Equal(t, blocks, p.Findings.hasGuard(silentClient), live)
		assert.Contains(t, fmt.Sprint(p.Findings), fmt.Sprint(live, " clients closed cleanly"))
	}
}

func TestCheckSurvivorsNamesTheTimeOfTheEvidence(t *testing.T) {
	for name, tt := range map[string]struct {
		now   float64
		pods  []pod
		retry float64 // without the last seconds; 0 if there is no need to wait
	}{
		"the value may just have arrived": {1.9, []pod{{rank: 1, started: -9, last: 1.9}}, 3},
		"it has had a minute":             {2, []pod{{rank: 1, started: -9, last: 2}}, 0},
		"a report is late":                {3.5, []pod{{rank: 1, started: -9, last: 1.9}}, 5.5},
		"every client has just started":   {10, []pod{{rank: 1, started: 9.5, last: 10}}, 12},
		"one has not":                     {10, []pod{{rank: 1, started: 9.5, last: 10}, {rank: 2, started: 9, last: 10}}, 0},
		"the host's clock is ahead":       {10, []pod{{rank: 1, started: 30, last: 10}}, 0},
		"a pod may have been killed":      {10, []pod{{rank: 1, started: -9, last: 9, host: "a"}, {rank: 2, started: 9.5, last: 10, host: "a"}}, 11},
		"the canary is empty":             {1, []pod{{rank: 90, started: -9, last: 1}}, 0},
	} {
		p, minutes := checkPods(tt.now, tt.pods)
		if tt.retry == 0 {
			assert.Empty(t, p.MustWait, name)
			continue
		}
		retry, err := time.Parse(time.RFC3339, p.MustWait[max(0, len(p.MustWait)-len("2006-01-02T15:04:05Z")):])
		if assert.NoError(t, err, name) {
			assert.WithinRange(t, retry, minutes(tt.retry).Add(time.Second), minutes(tt.retry).Add(2*time.Second), name)
		}
	}
}
