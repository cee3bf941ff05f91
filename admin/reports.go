package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Reports are those of the clients of a cluster.
type Reports struct {
	// Clients are sorted by client id, then by instance.
	Clients []ClientReport
	// Skipped counts records that are no reports, and reports beyond what is kept in
	// memory: some 100,000.
	Skipped int
}

// ClientReport is the last report of a client. All of it is a claim of the client, but the
// time.
type ClientReport struct {
	pushconfig.Report
	// At is when the broker got the report.
	At time.Time
	// Silent is set after two intervals without another report. After four the client is
	// left out.
	Silent bool
}

// Reports returns the clients that report to the cluster. It needs Read on both topics.
// If some partitions cannot be read, it returns the clients of the others and an error.
//
// Only the topics tell of clients: over the RPCs the error is a cfgerrors.ErrUnsupported.
func (a *Client) Reports(ctx context.Context) (out Reports, err error) {
	var all map[string]control.Received
	err = a.talk(ctx, func(v *control.Visit) error {
		read, skipped, err := v.AllReports(ctx)
		if read != nil {
			all, out.Skipped = read, skipped
		}
		return err
	})
	out.Clients = live(all, a.Now())
	return out, errtext.Public(err)
}

// live returns the clients that are not gone.
func live(all map[string]control.Received, now time.Time) []ClientReport {
	out := make([]ClientReport, 0, len(all))
	for _, r := range all {
		interval := time.Duration(r.IntervalMillis) * time.Millisecond
		if interval <= 0 {
			interval = control.DefaultInterval
		}
		if missed := now.Sub(r.At) / interval; missed < control.MissedIntervals {
			out = append(out, ClientReport{*r.Report, r.At, missed >= 2})
		}
	}
	slices.SortFunc(out, func(x, y ClientReport) int {
		return cmp.Or(cmp.Compare(x.ClientID, y.ClientID), cmp.Compare(x.Instance, y.Instance))
	})
	return out
}

// Supported returns which keys the clients of an entity accept, by their software, such as
// kgo/v1.22.4 (supported.configs of KIP-649).
func (a *Client) Supported(ctx context.Context) (map[dynconfig.Entity]map[string][]string, error) {
	out := make(map[dynconfig.Entity]map[string][]string)
	reports, err := a.Reports(ctx)
	if errors.Is(err, cfgerrors.ErrUnsupported) {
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
