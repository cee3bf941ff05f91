package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

const alterHelp = `Override the configuration of running clients, selected by user or client ID. The command shows a
plan with the effect on clients and asks for confirmation. "kcfg undo" rolls the change back.

You can override acks, session.timeout.ms, heartbeat.interval.ms, fetch.min.bytes and
fetch.max.wait.ms. Applications can also opt in to compression.type, fetch.max.bytes and
max.partition.fetch.bytes.

To canary a change, start a trial: --percent limits the change to some clients, and --for rolls it
back automatically. "kcfg confirm" makes a trial permanent.

The command also accepts the arguments of kafka-configs.sh, and changes quotas and the configs of
topics, brokers, groups and client metrics. These changes need no confirmation, and "kcfg undo"
does not revert them.`

// alteration is one run of the verb.
type alteration struct {
	target         target
	allUsers       bool
	overrides, own []change // own are quotas, or configurations of a resource
	percent        int
	length         time.Duration
}

func (a *app) alterVerb() *cobra.Command {
	var (
		flags  *entityFlags
		c      changes
		j      alteration
		agreed consent
	)
	cmd := &cobra.Command{
		Use: "alter --set KEY=VALUE --delete KEY", Short: "Override client configs, or change quotas and broker-side configs", Long: alterHelp,
		Example: `  kcfg alter --client-id orders-fulfillment --set session.timeout.ms=60000 --yes --watch
  kcfg alter --all-users --set session.timeout.ms=30000 --percent 10 --for 10m --dry-run
  kcfg alter --client-id orders-fulfillment --delete session.timeout.ms --yes
  kcfg alter --alter --entity-type users --entity-name team-orders --add-config heartbeat.interval.ms=2000,producer_byte_rate=60000
  kcfg alter --topic orders --set cleanup.policy=compact,delete --delete retention.ms`,
		RunE: func(cmd *cobra.Command, words []string) (err error) {
			if j.target, err = flags.target(); err == nil {
				err = errors.Join(c.err, c.addWords(words))
			}
			if err == nil {
				err = j.check(c.all, &agreed, cmd.Flags().Changed)
			}
			switch {
			case err != nil:
				return err
			case len(j.overrides) == 0:
				return a.alterOwn(cmd.Context(), &j, &agreed)
			case agreed.quiet:
				agreed.done = j.target.completed()
			case len(j.own) > 0:
				agreed.done = `Done. Run "kcfg status" to follow the rollout. "kcfg undo" reverts the overrides, but not the quotas.`
			}
			return a.change(cmd.Context(), &agreed, func(ctx context.Context, s session, f *cluster) (*proposal, error) {
				if err := j.checkQuotaLimit(ctx, s, agreed.maxClients); err != nil {
					return nil, err
				}
				return j.propose(ctx, s, f)
			})
		},
	}
	fs := cmd.Flags()
	flags = addEntityFlags(fs)
	noValue(fs, "all-users", "select every user that currently has reporting clients", func() {
		j.allUsers = true
		flags.short = append(flags.short, part{Type: "user", all: true})
	})
	c.addFlags(fs)
	fs.DurationVar(&j.length, "for", 0, "roll back automatically after this `duration`")
	fs.IntVar(&j.percent, "percent", 0, "canary the change on this `percentage` of clients (1-99); consumer groups are never split")
	agreed.addFlags(fs)
	noValue(fs, "alter", "skip the plan and the confirmation prompt, like kafka-configs.sh", func() { agreed.quiet = true })
	return cmd
}

// check finds what is wrong with the arguments, and which API is for which change.
func (j *alteration) check(all []change, agreed *consent, given func(flag string) bool) error {
	if err := check(j.target, all); err != nil {
		return err
	}
	for _, c := range all {
		if j.target.ofClients() && !isQuota(j.target, c.Key) {
			j.overrides = append(j.overrides, c)
		} else {
			j.own = append(j.own, c)
		}
	}
	isTrial := given("for") || given("percent")
	if err := j.target.complete(); err != nil && (!j.allUsers || len(j.own) > 0) {
		return err
	}
	switch {
	case len(j.overrides) == 0 && (isTrial || agreed.watch || agreed.reason != ""):
		return errors.New("--for, --percent, --watch and --reason apply only to client overrides; remove them")
	case agreed.maxClients >= 0 && j.target.get("ip") != nil:
		return errors.New("--max-clients cannot be checked for an IP quota, because clients do not report their addresses")
	case isTrial && len(j.own) > 0:
		return fmt.Errorf("--for and --percent do not apply to the quota %s; change it in a separate command", j.own[0].Key)
	case given("for") && j.length <= 0:
		return errors.New("--for must be greater than zero")
	case given("percent") && (j.percent < 1 || j.percent > 99):
		return errors.New("--percent must be from 1 to 99")
	}
	return nil
}

// alterOwn changes quotas or the configuration of a resource.
func (a *app) alterOwn(ctx context.Context, j *alteration, agreed *consent) error {
	return a.connected(ctx, func(ctx context.Context, s session) error {
		if err := j.checkQuotaLimit(ctx, s, agreed.maxClients); err != nil {
			return err
		}
		p := planView{Done: !agreed.dryRun}
		if agreed.dryRun || !a.print.IsTable() {
			var err error
			if p.Changes, err = j.ownChanges(ctx, s); err != nil {
				return err
			}
		}
		if err := j.applyOwn(ctx, s, agreed.dryRun); err != nil {
			return err
		}
		return a.print.Print(p, func(t *output.Table) {
			if p.Done {
				t.Line("%s", j.target.completed())
				return
			}
			changesTable(t, p.Changes)
		})
	})
}

// ownChanges returns the changes with the current values, for display. Sensitive values are redacted.
func (j *alteration) ownChanges(ctx context.Context, s session) (out []plannedChange, err error) {
	var now []setting
	switch {
	case len(j.own) == 0:
	case j.target.ofClients():
		now, err = s.quotas(ctx, j.target)
	default:
		now, err = s.describeResources(ctx, j.target, true)
	}
	for _, c := range j.own {
		next := plannedChange{Entity: j.target, Key: c.Key, Then: c.Value}
		if i := slices.IndexFunc(now, func(s setting) bool { return s.Key == c.Key }); i >= 0 {
			next.Now = now[i].Value
		}
		out = append(out, next)
	}
	if err == nil && !j.target.ofClients() {
		err = s.redact(ctx, j.target, out, now)
	}
	return out, err
}
