package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

const setupHelp = `Create the two topics that carry reports and overrides. With --reports-only, the overrides topic is
not created, so clients report but cannot be changed.

The command is safe to run again: it creates missing topics and corrects their configs. If the cluster
rejects or ignores a topic config, the command skips that config and prints the consequence.

Required ACLs:
  - Create, DescribeConfigs, AlterConfigs, Read and Write on both topics
  - Write on the transactional ID _kcfg_dynamic_configs
  - with --apply-acls, Alter and DescribeConfigs on the cluster`

func (a *app) setupVerb() *cobra.Command {
	var plan admin.Setup
	cmd := &cobra.Command{
		Use: "setup", Short: "Prepare a cluster for reports and overrides", Long: setupHelp, Args: cobra.NoArgs,
		Example: `  kcfg setup --name production --interval 2m
  kcfg setup --application User:orders --operator User:ops`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch err := checkPrincipals(plan.Applications, plan.Operators); {
			case err != nil:
				return err
			case plan.ApplyACLs && len(plan.Applications)+len(plan.Operators) == 0:
				return errors.New("--apply-acls requires an --application or an --operator")
			case plan.Replicas < 0:
				return errors.New("--replicas must be greater than zero")
			case plan.Interval != 0 && (plan.Interval < time.Second || plan.Interval > 24*time.Hour):
				return errors.New("--interval must be from 1s to 24h")
			case plan.ReportsOnly && (plan.Interval != 0 || plan.Name != ""):
				return errors.New("--reports-only cannot be combined with --name or --interval, which are stored in the overrides topic")
			}
			return a.connected(cmd.Context(), func(ctx context.Context, s session) error {
				if err := a.checkInterval(ctx, s, plan.Interval); err != nil {
					return err
				}
				if was, err := s.Overrides(ctx); err == nil && was.Header.Version == 0 && len(was.All) > 0 {
					a.warn(`clients will switch from the RPCs to the topics; run "kcfg alter" to recreate the %s set through the RPCs`, count(len(was.All), "override"))
				}
				done, err := s.Setup(ctx, plan)
				err = offerReportsOnly(err)
				a.warnOfFirst(ctx, s, done.ACLs, done.FirstACLs, plan.FirstACLs)
				if done.StillChangeable {
					a.warn(`clients can still be changed, because the overrides topic exists; to disable overrides, run "kcfg suspend --watch" and then delete the topic %s_kcfg_dynamic_configs`, a.prefix)
				}
				var now admin.Overrides // for the header
				switch {
				case err != nil && len(done.Topics) == 0:
					return err
				case notAuthorized(err): // running it again cannot help, even if a part succeeded
				case err != nil:
					err = partlyError{err}
				case !plan.ReportsOnly:
					now, err = s.Overrides(ctx)
				}
				err = errors.Join(err, a.print.Print(viewSetup(done, &now.Header), func(t *output.Table) { setupTable(t, done, &now.Header) }))
				created := slices.ContainsFunc(done.Topics, func(t admin.TopicResult) bool { return t.Created })
				if err == nil && (created || done.ACLsApplied) {
					return a.printClientDelay()
				}
				return err
			})
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&plan.Name, "name", "", "display `name` of the cluster")
	fs.DurationVar(&plan.Interval, "interval", 0, "`duration` between a client's syncs (one poll and one report), from 1s to 24h (default: unchanged, or 5m at first setup)")
	fs.BoolVar(&plan.ReportsOnly, "reports-only", false, "create only the reports topic")
	fs.Int16Var(&plan.Replicas, "replicas", 0, "replication `factor` of new topics (default: 3, or the number of brokers if lower)")
	principals(fs, &plan.Applications, &plan.Operators)
	fs.BoolVar(&plan.ApplyACLs, "apply-acls", false, "create the ACLs instead of printing commands")
	forceFlag(fs, &plan.FirstACLs)
	return cmd
}

// offerReportsOnly adds the next step to the error of a cluster that cannot store overrides.
func offerReportsOnly(err error) error {
	if errors.Is(err, admin.ErrNoOverrides) {
		return fmt.Errorf(`%w; run "kcfg setup --reports-only" to use reports without overrides`, err)
	}
	return err
}

// printClientDelay explains why clients do not appear as soon as their topics and ACLs exist.
func (a *app) printClientDelay() error {
	const text = "Running clients pick up new topics and ACLs within 90 minutes, or when they restart."
	if !a.print.IsTable() {
		a.warn(text)
		return nil
	}
	return a.print.Print(nil, func(t *output.Table) { t.Line(text) })
}

// mostVisits is how many connections a second a broker should get from clients that report.
const mostVisits = 20

// checkInterval says what an interval costs, and refuses one that would hurt the brokers.
func (a *app) checkInterval(ctx context.Context, s session, interval time.Duration) error {
	if interval == 0 {
		return nil
	}
	reports, err := s.Reports(ctx)
	if _, missing := errors.AsType[*cfgerrors.NotSetUpError](err); missing || errors.Is(err, cfgerrors.ErrUnsupported) || err == nil && len(reports.Clients) == 0 {
		return nil // there are no clients yet
	}
	if err != nil {
		return err
	}
	brokers, err := s.kafka.ListBrokers(ctx)
	if err != nil {
		return err
	}
	clients := len(reports.Clients)
	visits := 2 * float64(clients) / interval.Seconds() // one to look, and one to report
	if most := float64(mostVisits * len(brokers)); visits > most {
		least := time.Duration(2*float64(clients)/most*float64(time.Second)).Truncate(time.Second) + time.Second
		return fmt.Errorf("nothing was changed: with an --interval of %v, %s would open %.0f connections per second; use at least %v", interval, count(clients, "client"), visits, least)
	}
	if visits >= 1 {
		a.warn("with this interval, %s will open up to %.0f connections per second", count(clients, "client"), visits)
	}
	return nil
}

func setupTable(t *output.Table, done admin.SetupResult, h *dynconfig.Header) {
	t.Header("TOPIC", "STATE", "SETTING", "WAS", "IS")
	for _, topic := range done.Topics {
		switch {
		case topic.Created:
			t.Row(topic.Name, "created", "", "", "")
		case len(topic.Settings) == 0:
			t.Row(topic.Name, "unchanged", "", "", "")
		default:
			for _, s := range topic.Settings {
				t.Row(topic.Name, "changed", s.Key, s.Was, s.Value)
			}
		}
	}
	for _, topic := range done.Topics {
		for _, s := range topic.LeftOut {
			t.Line("%s: skipped %s=%s because %s. As a result, %s.", topic.Name, s.Key, s.Value, s.Why, s.Cost)
		}
	}
	if h.IntervalMillis > 0 {
		t.Line("")
		t.Line("The clients of %s report and poll for overrides every %v.", cmp.Or(h.Name, "this cluster"), h.Interval())
	}
	if len(done.ACLs) > 0 {
		t.Line("")
		if !done.ACLsApplied {
			t.Line("Run these commands to create the ACLs, replacing BROKERS with a broker address:")
		}
		aclsTable(t, done.ACLs, done.ACLsApplied)
	}
}

func viewSetup(done admin.SetupResult, h *dynconfig.Header) any {
	type setting struct {
		Key   string `json:"key"`
		Value string `json:"value"`
		Was   string `json:"was,omitempty"`
	}
	type leftOut struct {
		Key   string `json:"key"`
		Value string `json:"value"`
		Why   string `json:"why"`
		Cost  string `json:"cost"`
	}
	type topic struct {
		Name     string    `json:"name"`
		Created  bool      `json:"created"`
		Settings []setting `json:"settings"`
		LeftOut  []leftOut `json:"leftOut,omitempty"`
	}
	topics := []topic{}
	for _, t := range done.Topics {
		one := topic{t.Name, t.Created, []setting{}, nil}
		for _, s := range t.LeftOut {
			one.LeftOut = append(one.LeftOut, leftOut(s))
		}
		for _, s := range t.Settings {
			one.Settings = append(one.Settings, setting(s))
		}
		topics = append(topics, one)
	}
	return map[string]any{
		"name": h.Name, "intervalMs": h.IntervalMillis, "topics": topics, "acls": aclViews(done.ACLs), "aclsApplied": done.ACLsApplied,
	}
}
