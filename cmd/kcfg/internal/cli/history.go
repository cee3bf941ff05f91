package cli

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func (a *app) historyVerb() *cobra.Command {
	return &cobra.Command{
		Use: "history", Short: "List who changed running clients, when and why", Args: cobra.NoArgs,
		Long:    `History lists the changes of the last 30 days, the newest first. kcfg undo takes one back.`,
		Example: `  kcfg history`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.connected(cmd.Context(), func(ctx context.Context, s session) error {
				events, err := s.History(ctx)
				if err != nil {
					return err
				}
				views := make([]eventView, len(events))
				for i, e := range events {
					views[i] = eventView{e.ID, e.At, e.By, e.Reason, e.Undone && e.Undoes == 0, e.Undoes, plannedChanges(e.Overrides), e.Header}
				}
				return a.print.Print(map[string]any{"history": views}, func(t *output.Table) { historyTable(t, fleet.History(events, s.Now())) })
			})
		},
	}
}

// eventView is a change in a document.
type eventView struct {
	ID      int64             `json:"id"`
	At      time.Time         `json:"at"`
	By      string            `json:"by"`
	Reason  string            `json:"reason,omitempty"`
	Undone  bool              `json:"undone"`
	Undoes  int64             `json:"undoes,omitempty"` // the ID of the change that it took back
	Changes []plannedChange   `json:"changes"`
	Header  *dynconfig.Header `json:"header,omitempty"`
}

func historyTable(t *output.Table, rows []fleet.HistoryRow) {
	t.Header("ID", "AT", "BY", "FOR", "KEY", "BEFORE", "AFTER", "REASON", "STATE")
	actions := map[string]string{"setup": "set up", "suspend": "overrides suspended", "resume": "overrides resumed"}
	for i := range rows {
		r := &rows[i]
		if r.Key == "" {
			t.Row(r.ID, moment(r.At), r.By, "all clients", "", "", actions[r.Action], output.Long(r.Reason), "")
		} else {
			t.Row(r.ID, moment(r.At), r.By, output.Long(targetOf(r.Entity).text()), r.Key, r.Before, r.After, output.Long(r.Reason), r.Fate)
		}
	}
}

func (a *app) undoVerb() *cobra.Command {
	agreed := consent{done: "Done. kcfg status shows what the clients do."}
	cmd := &cobra.Command{
		Use: "undo [ID]", Short: "Take back your last change, or any other", Args: cobra.MaximumNArgs(1),
		Long: `Undo sets again what was set before a change: your own last one of the
last 30 days, or that with an ID of kcfg history. It shows the plan and asks, as kcfg
alter does.`,
		Example: `  kcfg undo --yes`,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := int64(-1)
			if len(args) > 0 {
				var err error
				if id, err = strconv.ParseInt(args[0], 10, 64); err != nil || id < 0 {
					return errors.New("the ID must be a number that kcfg history shows")
				}
			}
			return a.change(cmd.Context(), &agreed, func(ctx context.Context, s session, f *cluster) (_ *proposal, err error) {
				if id < 0 {
					id, err = s.lastBy(ctx, f.operator())
				}
				return &proposal{apply: func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
					return s.Undo(ctx, c, id)
				}}, err
			})
		},
	}
	agreed.addFlags(cmd.Flags())
	return cmd
}

// complete is how long the history has every change. Of older ones only the last of each key
// is left, which may be an undo without the change that it took back.
const complete = 30 * 24 * time.Hour

// lastBy returns the ID of an operator's last change that was not undone.
func (s session) lastBy(ctx context.Context, operator string) (int64, error) {
	events, err := s.History(ctx)
	for _, e := range events {
		if e.By == operator && !e.Undone && e.Header == nil && s.Now().Sub(e.At) < complete {
			return e.ID, nil
		}
	}
	return 0, cmp.Or(err, errors.New("the last 30 days have no change of yours: name one with its ID"))
}
