package client

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	// problemReportInterval limits the early reports about problems, because all producers of a struggling
	// cluster send them at once.
	problemReportInterval = time.Minute

	awaitingResponseReason = "waiting for the brokers to accept a produce request"
)

// logProblems logs each problem once when it starts, and once when it ends.
func (a *agent) logProblems(before, after []pushconfig.Override) {
	for _, o := range after {
		switch previous := findState(before, o.Key); {
		case previous.Problem == "" && o.Problem != "":
			a.log(kgo.LogLevelWarn, "kcfg: brokers reject produce requests, and an override may be the cause",
				"key", o.Key, "in force", o.InForce, "own", o.Own, "problem", o.Problem)
		case previous.Problem != "" && o.Problem == "":
			a.log(kgo.LogLevelInfo, "kcfg: an override no longer has a problem", "key", o.Key)
		}
	}
}

// statesToReport returns the override states for a report. Operators stop watching once an override is
// reported as applied, so the override stays pending in reports while its outcome is uncertain. It never
// returns to pending. The caller must hold a.mu.
func (a *agent) statesToReport() []pushconfig.Override {
	states := slices.Clone(a.status.Load().Overrides)
	for i, s := range states {
		if s.State != pushconfig.Applied {
			continue
		}
		// Read both from one Outcome: the status may not show a problem that has just ended the uncertainty.
		outcome := a.overrider.Outcome(s.Key)
		states[i].Problem = outcome.Problem
		reported := findState(a.reportedStates, s.Key)
		isNew := reported.State == pushconfig.Pending || reported.InForce != s.InForce
		if isNew && outcome.Uncertain && outcome.Problem == "" {
			states[i].State = pushconfig.Pending
			states[i].Reason = awaitingResponseReason
		}
	}
	return states
}

// stillAwaitsResponse reports whether another report would repeat that an override waits for the brokers.
func (a *agent) stillAwaitsResponse(reported pushconfig.Override) bool {
	return reported.Reason == awaitingResponseReason && findState(a.statesToReport(), reported.Key) == reported
}

// scheduleProblemReport schedules an early report if a problem has started or ended since the last report.
// It returns when the loop must check again, or zero. The caller must hold a.mu.
func (a *agent) scheduleProblemReport(now time.Time) (recheckAt time.Time) {
	recheckBy := func(t time.Time) {
		if t.After(now) && (recheckAt.IsZero() || t.Before(recheckAt)) {
			recheckAt = t
		}
	}
	hasNews := false
	for _, s := range a.status.Load().Overrides {
		recheckBy(a.overrider.Outcome(s.Key).Expires)
		reported := findState(a.reportedStates, s.Key)
		// scheduleReportIfSettled follows up on a pending override.
		hasNews = hasNews || reported.State != pushconfig.Pending && reported.Problem != s.Problem
	}
	// The end of a running report wakes the loop, and a failed report has its own retries. The RPCs carry no
	// override states.
	t := &a.reportTask
	canReport := t.hasSucceeded && t.lastErr == nil && !t.nextRun.IsZero() && a.control.Transport() == TransportTopics
	if hasNews && canReport && !now.Before(a.nextProblemReport) {
		t.runNoLaterThan(now)
		a.nextProblemReport = now.Add(problemReportInterval)
	}
	recheckBy(a.nextProblemReport)
	return recheckAt
}

// findState returns the state of key, which is zero if states lacks the key.
func findState(states []pushconfig.Override, key string) pushconfig.Override {
	s, _ := Status{Overrides: states}.Override(key)
	return s
}
