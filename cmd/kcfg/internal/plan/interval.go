package plan

import (
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
)

// CheckInterval objects to a new interval whose retention of reports can delete the current report of a live client.
func CheckInterval(clients []admin.ClientReport, interval time.Duration) (out Findings) {
	retention := control.ReportRetention(interval)
	wait, longest := timeUntilAllListed(clients, retention)
	if wait > 0 {
		step := (longest + control.MissedIntervals*time.Second - 1).Truncate(control.MissedIntervals*time.Second) / control.MissedIntervals
		out.Block(HiddenClients, fmt.Sprintf("some clients still use an interval that exceeds %v, the reports' retention for the new interval, "+
			"so lists, guards and watches could miss running clients for %v. Shorten the interval in steps: set --interval %v, and wait %v. "+
			"Add --force %s only if nobody changes overrides during that time", retention, wait, step, wait, HiddenClients))
	}
	return out
}

// timeUntilAllListed returns how long after a change of the interval the live clients whose interval exceeds the
// retention can take to report with the new interval. It also returns their longest interval. Both are zero if there
// are no such clients.
//
// The times of their reports would often give an earlier end, but a client can sync again just before the change.
func timeUntilAllListed(clients []admin.ClientReport, retention time.Duration) (longestWait, longestInterval time.Duration) {
	for i := range clients {
		c := &clients[i]
		// The interval is self-reported, so it needs a limit.
		wait := time.Duration(min(c.IntervalMillis, dynconfig.MaxInterval.Milliseconds())) * time.Millisecond
		if c.Silent || wait <= retention {
			continue
		}
		longestInterval = max(longestInterval, wait)
		if len(c.Accepts) == 0 || c.PollProblem != "" { // it may only report
			wait += control.MaxIntervalAge
		}
		longestWait = max(longestWait, wait)
	}
	return longestWait, longestInterval
}
