package change

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// CheckInterval implements the guard plan.HiddenClients for a setup with the requested interval, which is 0 to keep the
// stored one. The harm comes from a shorter retention of the reports. Even a setup that keeps the interval can cause it,
// because running clients keep the interval of a header that was lost or restored.
func (s *Session) CheckInterval(ctx context.Context, requested, stored time.Duration) error {
	if requested == 0 { // such a setup must also work while the reports are unavailable
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Timeout.Remaining()/3)
		defer cancel()
	}
	interval, retention := cmp.Or(requested, stored, control.DefaultInterval), s.reportsRetention(ctx)
	if retention <= control.ReportRetention(interval) {
		return nil
	}
	reports, err := s.ReportsWithInterval(ctx, retention/control.MissedIntervals)
	switch findings := plan.CheckInterval(reports.Clients, interval); {
	case len(findings) > 0:
		return refusal(findings)
	case err == nil, isNotSetUp(err), errors.Is(err, cfgerrors.ErrUnsupported):
	case requested != 0:
		return err
	default:
		s.Warn("the guard %s could not check all clients: %v", plan.HiddenClients, err)
	}
	return nil
}

// reportsRetention returns the retention of the reports topic, up to the longest that a setup gives it. It assumes the
// longest if the retention is unknown.
func (s *Session) reportsRetention(ctx context.Context) time.Duration {
	longest := control.ReportRetention(dynconfig.MaxInterval)
	connect.AskSeedNext(s.Kgo)
	described, _ := kadm.NewClient(s.Kgo).DescribeTopicConfigs(ctx, s.Prefix+"_kcfg_clients")
	for _, topic := range described {
		for _, c := range topic.Configs {
			if millis, err := strconv.ParseInt(c.MaybeValue(), 10, 64); c.Key == "retention.ms" && err == nil && millis >= 0 {
				return time.Duration(min(millis, longest.Milliseconds())) * time.Millisecond
			}
		}
	}
	return longest
}
