package admin

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Reports holds the latest report of each client in a cluster.
type Reports struct {
	// Clients is sorted by client ID, then by instance. It includes a client that was closed while an override
	// had a Problem, for four intervals.
	Clients []ClientReport
	// Closed holds the last reports of the other closed clients, in the same order. Of the clients with the same
	// user, client ID, program and kind, it has only the newest.
	Closed []ClientReport
	// ClosedSince is the start of the time that Closed covers: four of the cluster's intervals, and at least 5 minutes.
	ClosedSince time.Time
	// Skipped counts invalid records, and reports that exceed the memory limit of roughly 100,000
	// reports. Closed clients have a limit of their own.
	Skipped int
}

// ClientReport is a client's latest report. The embedded Report is self-reported and unverified.
type ClientReport struct {
	pushconfig.Report
	// At is when the broker received the report.
	At time.Time
	// Silent is set if the client had not reported for two intervals when the read started, unless it
	// has closed. After four intervals, the client is no longer listed.
	Silent bool
}

// IsLive reports whether the client is neither silent nor closed.
func (c *ClientReport) IsLive() bool { return !c.Silent && !c.Closed }

// Reports lists the clients that report to the cluster. It requires Read on both topics. If some
// partitions cannot be read, it returns the remaining clients and an error.
//
// A report's age is measured at the start of the call, by the brokers' clock, so a slow read does not
// make a healthy client silent.
//
// The RPC transport cannot list clients, so the error then matches cfgerrors.ErrUnsupported.
func (a *Client) Reports(ctx context.Context) (Reports, error) {
	return a.readReports(ctx, a.newOperator())
}

// ReportsWithInterval is like [Client.Reports] for a cluster that has lost its overrides topic. Running clients keep
// the interval of the lost header, so it reads far enough back for clients with the given interval.
func (a *Client) ReportsWithInterval(ctx context.Context, interval time.Duration) (Reports, error) {
	operator := a.newOperator()
	operator.LostInterval = interval
	return a.readReports(ctx, operator)
}

func (a *Client) readReports(ctx context.Context, operator *control.Operator) (Reports, error) {
	began := time.Now()
	var all map[string]control.ReceivedReport
	var skipped int
	var interval time.Duration
	err := a.useOperator(ctx, operator, func(operator *control.Operator) error {
		reports, n, err := operator.ReadReports(ctx)
		if reports != nil { // otherwise, keep the partial result of an earlier attempt
			all, skipped, interval = reports, n, operator.Interval()
		}
		return err
	})
	return listReports(all, skipped, interval, control.StartOfRead(began, a.Now())), errtext.Public(err)
}

// listReports returns the reports that had not expired at readStart.
func listReports(all map[string]control.ReceivedReport, skipped int, clusterInterval time.Duration, readStart time.Time) Reports {
	sorted := slices.AppendSeq(make([]control.ReceivedReport, 0, len(all)), maps.Values(all))
	slices.SortFunc(sorted, func(x, y control.ReceivedReport) int { // a ClientReport is too large to sort quickly
		if x.ClientID != y.ClientID {
			return strings.Compare(x.ClientID, y.ClientID)
		}
		return strings.Compare(x.Instance, y.Instance)
	})
	closed := 0
	for _, r := range sorted {
		if r.Closed {
			closed++
		}
	}
	out := Reports{Clients: make([]ClientReport, 0, len(all)-closed), Closed: slices.Grow([]ClientReport(nil), closed), Skipped: skipped}
	out.ClosedSince = readStart.Add(-control.ClosedReportAge(clusterInterval)) // a short job may not have learned the interval
	for _, r := range sorted {
		interval := time.Duration(r.IntervalMillis) * time.Millisecond
		if interval <= 0 {
			interval = control.DefaultInterval
		}
		switch missedIntervals := readStart.Sub(r.At) / interval; {
		case missedIntervals < control.MissedIntervals && (!r.Closed || r.IsFailing()):
			out.Clients = append(out.Clients, ClientReport{*r.Report, r.At, missedIntervals >= 2 && !r.Closed})
		case r.Closed && r.At.After(out.ClosedSince):
			out.Closed = append(out.Closed, ClientReport{*r.Report, r.At, false})
		}
	}
	return out
}

// Supported returns the keys that each entity's clients accept, grouped by client software such as
// kgo/v1.22.4. It corresponds to supported.configs in KIP-649.
func (a *Client) Supported(ctx context.Context) (map[dynconfig.Entity]map[string][]string, error) {
	out := make(map[dynconfig.Entity]map[string][]string)
	reports, err := a.Reports(ctx)
	if errors.Is(err, cfgerrors.ErrUnsupported) { // the RPC transport lists the keys among the overrides
		l, err := a.readLog(ctx)
		for _, o := range l.All {
			if o.Key != control.SupportedConfigs {
				continue
			}
			var supported map[string][]string
			if json.Unmarshal([]byte(*o.Standing), &supported) == nil {
				out[o.Entity] = supported
			}
		}
		return out, err
	}
	for i := range reports.Clients {
		c := &reports.Clients[i]
		if c.User == "" || len(c.Accepts) == 0 {
			continue
		}
		e := dynconfig.User(c.User).Client(c.ClientID)
		if out[e] == nil {
			out[e] = make(map[string][]string)
		}
		keys := slices.Concat(out[e][c.Software], c.Accepts)
		slices.Sort(keys)
		out[e][c.Software] = slices.Compact(keys)
	}
	return out, err
}

// Follower reads reports and overrides incrementally: each Read fetches only new records. It checks
// for added partitions every 2 minutes. It is not safe for concurrent use.
type Follower struct {
	client   *Client
	operator *control.Operator
	history  []dynconfig.Event

	reportsErr, overridesErr error
}

// Follow returns a Follower, which needs the topics transport. Close the Follower when you are
// done.
func (a *Client) Follow() *Follower {
	operator := a.newOperator()
	operator.Follow()
	return &Follower{client: a, operator: operator}
}

// Read returns the current reports and overrides. On error, it also returns the data that it could
// read. A missing overrides topic is not an error. Connections stay open until a Read fails or
// Close is called. As in [Client.Reports], a report's age is measured at the start of the call.
//
// If ctx has a deadline, Read stops waiting for reports up to 3 seconds earlier, so that it can still read the overrides.
func (f *Follower) Read(ctx context.Context) (r Reports, o Overrides, err error) {
	began := time.Now()
	all, skipped, err := f.operator.ReadReports(ctx)
	r = listReports(all, skipped, f.operator.Interval(), control.StartOfRead(began, f.operator.Now()))
	l, logErr := f.operator.ReadLog(ctx)
	f.reportsErr = errtext.Public(err)
	f.overridesErr = errtext.Public(logErr)
	o = overridesOf(l, f.operator.Now())
	if logErr == nil {
		f.history = l.History
	}
	if notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](logErr); ok && notSetUp.Missing && err == nil {
		logErr = nil // expected after kcfg setup --reports-only
	}
	if err = errors.Join(err, logErr); err != nil {
		f.operator.CloseConns()
		f.client.lookPastSeeds(ctx, err)
		return r, o, errtext.Public(err)
	}
	return r, o, nil
}

// Errors returns the errors of the last Read by topic. If the overrides topic is missing or has no
// valid header, its error is a *cfgerrors.NotSetUpError, even if Read returned nil.
func (f *Follower) Errors() (reports, overrides error) { return f.reportsErr, f.overridesErr }

// History is like [Client.History], as of the last Read that read the overrides successfully.
func (f *Follower) History() []dynconfig.Event { return historyOf(f.history, f.operator.Now()) }

// Close closes the connections.
func (f *Follower) Close() { f.operator.CloseConns() }
