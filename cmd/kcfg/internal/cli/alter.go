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

const alterHelp = `Alter changes the clients of a user, or those with one client id, while they run: acks,
session.timeout.ms, heartbeat.interval.ms, fetch.min.bytes and fetch.max.wait.ms. It shows
what each client would do and what that costs, and asks before it changes anything. kcfg
undo takes it back.

Applications can also opt in to compression.type, fetch.max.bytes and max.partition.fetch.bytes.

With --for or --percent it is a trial: it ends by itself, or is for some of the clients.
kcfg confirm makes it permanent, for all.

Alter also sets quotas, and what topics, brokers, groups and client metrics are configured
with, at once; kcfg undo does not take these back. It takes the arguments of
kafka-configs.sh, and with --alter it does not ask.`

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
		Use: "alter --set KEY=VALUE --delete KEY", Short: "Change running clients; also quotas, topics, brokers and groups", Long: alterHelp,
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
				agreed.done = "Done. kcfg status shows what the clients do. kcfg undo takes the overrides back, but not the quotas."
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
	noValue(fs, "all-users", "the clients of every user who has some now", func() {
		j.allUsers = true
		flags.short = append(flags.short, part{Type: "user", all: true})
	})
	c.addFlags(fs)
	fs.DurationVar(&j.length, "for", 0, "return to what is set now after this `time`")
	fs.IntVar(&j.percent, "percent", 0, "change this `part` of the clients, from 1 to 99; a group is changed as a whole")
	agreed.addFlags(fs)
	noValue(fs, "alter", "do not ask, as kafka-configs.sh", func() { agreed.quiet = true })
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
		return errors.New("--for, --percent, --watch and --reason are for changes of running clients")
	case agreed.maxClients >= 0 && j.target.get("ip") != nil:
		return errors.New("--max-clients cannot be checked for an IP quota, because clients do not report their addresses")
	case isTrial && len(j.own) > 0:
		return fmt.Errorf("--for and --percent are not for %s", j.own[0].Key)
	case given("for") && j.length <= 0:
		return errors.New("--for must be above zero")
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
