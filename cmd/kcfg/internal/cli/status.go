package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const statusHelp = `Show the rollout of each override: how many clients applied it, how many refused it and why, and
when the last client is due to poll. A removed override is listed until no client uses it.

An idle client has accepted the value but has not yet sent a request that uses it. Idle clients do
not count as pending.

Exit status: 4 if an override is pending, otherwise 2 if an override was refused or --watch has no
client to watch.`

func (a *app) statusVerb() *cobra.Command {
	var chosen whose
	var watch bool
	cmd := &cobra.Command{
		Use: "status", Short: "Show how many clients have applied the overrides", Long: statusHelp, Args: cobra.NoArgs,
		Example: `  kcfg status
  kcfg status --client-id analytics-warehouse --watch`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.connected(cmd.Context(), func(_ context.Context, s session) error {
				document, anyone := make(map[string]any), false
				lacksUser := false
				found, err := a.look(cmd.Context(), s, watch, func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
					suspension := scope.Stored.Suspension
					document["suspended"] = suspension != nil
					if suspension != nil {
						document["suspension"] = suspension
					}
					clients = slices.DeleteFunc(clients, func(c *fleet.Client) bool { return !chosen.hasClient(c) })
					anyone = len(clients) > 0
					lacksUser = slices.ContainsFunc(clients, (*fleet.Client).LacksUser)
					return slices.DeleteFunc(scope.Rollouts(clients), func(r *fleet.Rollout) bool { return r.Clients == 0 && !chosen.has(r.Entity) })
				})
				if lacksUser && a.print.IsTable() {
					err = errors.Join(err, a.print.Print(nil, func(t *output.Table) { t.Line("%s", fleet.UnknownUser) }))
				}
				if err == nil && watch && !anyone {
					err = errNone
				}
				if a.print.IsTable() {
					return err
				}
				document["overrides"] = found
				return errors.Join(err, a.print.Print(document, nil))
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&watch, "watch", false, "wait until no client has an override pending")
	return cmd
}

// progress is how far an override is at the clients that it is for.
type progress struct {
	Entity  target  `json:"entity"`
	Key     string  `json:"key"`
	Value   *string `json:"value"` // null once it is removed
	Clients int     `json:"clients"`
	Applied int     `json:"applied"`
	// Others counts the clients that have not applied it, by their state and its reason.
	Others map[string]int `json:"others"`
	// LastLook is when the last client looks that has not seen it yet.
	LastLook time.Time `json:"lastLook,omitzero"`
	// States counts the clients by state, and Effective counts them by effective value.
	States    map[pushconfig.State]int `json:"states"`
	Effective []fleet.Count            `json:"effective"`
	InTrial   int                      `json:"trialClients,omitempty"`
}

// hasClient reports whether a client is selected by its names or by an override that it uses.
func (w *whose) hasClient(c *fleet.Client) bool {
	return w.has(dynconfig.User(c.User).Client(c.ClientID)) || slices.ContainsFunc(c.Keys, func(k fleet.KeyState) bool { return w.has(k.Source) })
}

// rolloutSelector chooses the rollouts to print or watch.
type rolloutSelector func(*fleet.Scope, []*fleet.Client) []*fleet.Rollout

// rolloutsOf selects the rollouts of changes that were just stored.
func rolloutsOf(changes []plannedChange) rolloutSelector {
	return func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		var rollouts []*fleet.Rollout
		for i := range changes {
			if o := changes[i].override; o.Key != "" {
				rollouts = append(rollouts, scope.RolloutOf(o, clients))
			}
		}
		return rollouts
	}
}

// progressOf converts rollouts for output. It omits suspended overrides that no client uses.
func progressOf(rollouts []*fleet.Rollout) []progress {
	out := []progress{}
	for _, r := range rollouts {
		p := progress{
			Entity: targetOf(r.Entity), Key: r.Key, Clients: r.Clients, Applied: r.States[pushconfig.Applied], Others: r.Reasons,
			LastLook: r.LastPoll, States: r.States, Effective: append([]fleet.Count{}, r.Effective...), InTrial: r.InTrial,
		}
		if !r.Suspended {
			p.Value = output.Setting(r.Setting)
		} else if !r.Removed() && r.States[pushconfig.Pending] == 0 {
			continue
		}
		out = append(out, p)
	}
	return out
}

func (p *progress) text() string {
	line := fmt.Sprintf("%s, %s=%s: ", p.Entity.text(), p.Key, output.Value(p.Value))
	if p.Clients == 0 {
		return line + "no reporting client matches"
	}
	line += fmt.Sprintf("applied by %d of %s", p.Applied, count(p.Clients, "client"))
	for _, state := range slices.Sorted(maps.Keys(p.Others)) {
		line += fmt.Sprintf("; %d %s", p.Others[state], state)
	}
	if p.InTrial > 0 && p.InTrial < p.Clients {
		line += fmt.Sprintf("; %d in the trial", p.InTrial)
	}
	if !p.LastLook.IsZero() {
		line += "; the last client polls by " + moment(p.LastLook)
	}
	return line
}

// lookEvery is how often a watch reads the reports, at most.
const lookEvery = 2 * time.Second

// look prints how far changes are. With untilDone it goes on until none is pending, or until every
// client had the time.
func (a *app) look(ctx context.Context, s session, untilDone bool, selected rolloutSelector) ([]progress, error) {
	printed := make(map[string]bool)
	for start := time.Now(); ; {
		looked := time.Now()
		a.timeout.restart()
		f, err := a.read(ctx, s)
		if err == nil && f.clients == nil {
			err = errUnwatched
		}
		if err != nil {
			return nil, err
		}
		bounded, cancel := a.timeout.bound(ctx)
		scope, err := s.scope(bounded, f.Overrides, f.clients)
		cancel()
		if err != nil {
			return nil, err
		}
		found := progressOf(selected(scope, scope.Clients(f.clients, nil)))
		if err := a.printNew(found, f.Suspension, printed); err != nil {
			return found, err
		}
		pending := slices.ContainsFunc(found, func(p progress) bool { return p.States[pushconfig.Pending] > 0 })
		patience := f.patience()
		if a.timeout.given {
			patience = a.timeout.length
		}
		switch {
		case f.missing != nil:
			return found, f.missing
		case pending && (!untilDone || time.Since(start) > patience):
			return found, errPending
		case pending:
		case slices.ContainsFunc(found, func(p progress) bool { return p.States[pushconfig.Refused] > 0 }):
			return found, partlyError{errors.New(`some clients refused an override; run "kcfg show CLIENT-ID" for details`)}
		case untilDone && len(found) > 0 && !slices.ContainsFunc(found, func(p progress) bool { return p.Clients > p.States[fleet.Silent] }):
			return found, errors.New(`no client to watch: no affected client is reporting; run "kcfg clients" to list clients`)
		default:
			return found, nil
		}
		if !a.waitForClients(ctx, max(lookEvery, 4*time.Since(looked))) { // most of the time nothing is read
			return found, ctx.Err()
		}
	}
}

var (
	errUnwatched = errors.New(`client status is unavailable because this cluster has no reports topic; run "kcfg setup"`)
	errPending   = errors.New(`an override is still pending on some clients; run "kcfg status --watch" to wait`)
)

// patience is how long clients may take until the last one has a change.
func (f *cluster) patience() time.Duration {
	return f.forPlan().EffectiveBy(dynconfig.SessionTimeout).Sub(f.now) + time.Minute
}

// printNew prints the lines that were not printed before.
func (a *app) printNew(found []progress, s *admin.Suspension, printed map[string]bool) error {
	if !a.print.IsTable() {
		return nil
	}
	return a.print.Print(nil, func(t *output.Table) {
		if s != nil && len(printed) == 0 {
			t.Line("%s", suspended(s))
		}
		if len(found) == 0 {
			t.Line("No override is in effect.")
		}
		for i := range found {
			if line := found[i].text(); !printed[line] {
				t.Line("%s", line)
				printed[line] = true
			}
		}
	})
}
