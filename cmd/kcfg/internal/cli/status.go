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
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const statusHelp = `Status shows how far the overrides are: how many clients have applied each, how many
refuse it and why, and when the last client looks for it.

It ends with 4 if a client has yet to apply an override, else with 2 if one refuses it. A
--watch that has no client left to watch ends with 2 too.`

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
				found, err := a.look(cmd.Context(), s, watch, func(f *cluster) []plannedChange {
					if document["suspended"] = f.Suspension != nil; f.Suspension != nil {
						document["suspension"] = f.Suspension
					}
					anyone = slices.ContainsFunc(f.clients, func(c admin.ClientReport) bool { return chosen.has(dynconfig.User(c.User).Client(c.ClientID)) })
					return plannedChanges(slices.DeleteFunc(slices.Clone(f.All), func(o dynconfig.Override) bool { return !chosen.has(o.Entity) }))
				})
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

	pending, refused bool
}

// progressOf returns how far changes are at the clients.
func progressOf(f *cluster, changes []plannedChange) []progress {
	out, all := []progress{}, f.All
	if f.Header.Suspended {
		all = nil
	}
	if f.Header.Suspended && slices.ContainsFunc(changes, func(c plannedChange) bool { return c.Then != nil }) {
		return yetToReturn(f, slices.Clone(changes))
	}
	for _, c := range changes {
		if c.override.Key != "" {
			out = append(out, progress{Entity: c.Entity, Key: c.Key, Value: c.Then, Others: make(map[string]int)})
		}
	}
	for i := range f.clients {
		c := &f.clients[i]
		decided := dynconfig.Decide(&c.Report, all, f.now).States
		for j := range out {
			if gets(c, changes[j].override.Entity) {
				out[j].add(c, find(decided, out[j].Key))
			}
		}
	}
	return out
}

// yetToReturn returns the suspended overrides that clients still use.
func yetToReturn(f *cluster, suspended []plannedChange) []progress {
	for i := range suspended {
		suspended[i].Then = nil
	}
	return slices.DeleteFunc(progressOf(f, suspended), func(p progress) bool { return !p.pending })
}

// add counts a client for which an override was decided, nil for none.
func (p *progress) add(c *admin.ClientReport, decided *pushconfig.Override) {
	got := find(c.Overrides, p.Key)
	_, has := c.Config(p.Key)
	state, reason := pushconfig.Applied, ""
	switch isSet := p.Value != nil; {
	case decided == nil && (!has || isSet && got == nil): // a trial for others
		return
	case isSet && decided != nil && (decided.Entity == "client-id") != (len(p.Entity) > 1): // another override wins
		return
	case c.Silent:
		state = silent
	case decided != nil && decided.State != pushconfig.Applied:
		if !isSet { // it is another override that is refused
			return
		}
		state, reason = decided.State, decided.Reason
	case decided != nil && got != nil && got.Value == decided.Value:
		state, reason = got.State, got.Reason
	case decided != nil || got != nil:
		state = pushconfig.Pending
		p.LastLook = later(p.LastLook, c.At.Add(time.Duration(c.IntervalMillis)*time.Millisecond))
	}
	p.Clients++
	p.pending, p.refused = p.pending || state == pushconfig.Pending, p.refused || state == pushconfig.Refused
	if state == pushconfig.Applied {
		p.Applied++
		return
	}
	if reason != "" {
		reason = ": " + reason
	}
	p.Others[string(state)+reason]++
}

func (p *progress) text() string {
	line := fmt.Sprintf("%s, %s=%s: ", p.Entity.text(), p.Key, output.Value(p.Value))
	if p.Clients == 0 {
		return line + "no client that reports gets it"
	}
	line += fmt.Sprintf("applied by %d of %s", p.Applied, count(p.Clients, "client"))
	for _, state := range slices.Sorted(maps.Keys(p.Others)) {
		line += fmt.Sprintf("; %d %s", p.Others[state], state)
	}
	if !p.LastLook.IsZero() {
		line += "; the last one looks at " + moment(p.LastLook)
	}
	return line
}

// lookEvery is how often a watch reads the reports, at most.
const lookEvery = 2 * time.Second

// look prints how far changes are. With untilDone it goes on until none is pending, or until every
// client had the time.
func (a *app) look(ctx context.Context, s session, untilDone bool, changes func(*cluster) []plannedChange) ([]progress, error) {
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
		found := progressOf(f, changes(f))
		if err := a.printNew(found, f.Suspension, printed); err != nil {
			return found, err
		}
		pending := slices.ContainsFunc(found, func(p progress) bool { return p.pending })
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
		case slices.ContainsFunc(found, func(p progress) bool { return p.refused }):
			return found, partlyError{errors.New("some clients refuse an override")}
		case untilDone && len(found) > 0 && !slices.ContainsFunc(found, func(p progress) bool { return p.Clients > p.Others[string(silent)] }):
			return found, errors.New("there is no client to watch: none that gets it reports")
		default:
			return found, nil
		}
		if !wait(ctx, max(lookEvery, 4*time.Since(looked))) { // most of the time nothing is read
			return found, ctx.Err()
		}
	}
}

var (
	errUnwatched = errors.New("this cluster does not tell what clients do: it has no topic for their reports: run kcfg setup")
	errPending   = errors.New("some clients have yet to apply an override")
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
			t.Line("No override is in force.")
		}
		for i := range found {
			if line := found[i].text(); !printed[line] {
				t.Line("%s", line)
				printed[line] = true
			}
		}
	})
}

// gets reports whether an override of an entity is for a client.
func gets(c *admin.ClientReport, e dynconfig.Entity) bool {
	id, one := e.ClientID()
	return c.User == e.User() && (!one || c.ClientID == id)
}

func later(x, y time.Time) time.Time {
	if x.After(y) {
		return x
	}
	return y
}
