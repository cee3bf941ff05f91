package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// suspended says who suspended the overrides, when and why.
func suspended(s *admin.Suspension) string {
	return fmt.Sprintf("Overrides are suspended since %s by %s (%s): until kcfg resume, clients have their own values.",
		moment(s.At), cmp.Or(s.By, "an unknown user"), cmp.Or(s.Reason, "no reason was given"))
}

func (a *app) suspendVerb() *cobra.Command {
	return a.suspensionVerb(true, &cobra.Command{
		Use: "suspend", Short: "Return all clients to their own values for now",
		Long: `Suspend returns every client to its own values. What is set for clients stays, and
counts again after kcfg resume.`,
		Example: `  kcfg suspend --reason "is it an override?" --yes`,
	})
}

func (a *app) resumeVerb() *cobra.Command {
	return a.suspensionVerb(false, &cobra.Command{
		Use: "resume", Short: "Have the overrides count again after kcfg suspend",
		Long:    "Resume has clients apply again what is set for them.",
		Example: `  kcfg resume --yes`,
	})
}

func (a *app) suspensionVerb(suspend bool, cmd *cobra.Command) *cobra.Command {
	agreed := consent{reportsOptional: suspend, done: "Done. kcfg suspend and kcfg resume take each other back."}
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.change(cmd.Context(), &agreed, func(_ context.Context, s session, f *cluster) (*proposal, error) {
			changed := slices.Clone(f.All)
			for i := range changed {
				if changed[i].Before = (dynconfig.Setting{}); suspend {
					changed[i].Before, changed[i].Setting = changed[i].Setting, dynconfig.Setting{}
				}
			}
			if f.Header.Suspended == suspend {
				changed = nil
			}
			return &proposal{unguarded: true, switches: f.Header.Suspended != suspend, apply: func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
				if !suspend && c.Seen > 0 { // it would bring overrides into force that the plan did not have
					events, err := s.History(ctx)
					if err != nil {
						return nil, err
					}
					if e := events[0]; e.ID >= c.Seen {
						return nil, &cfgerrors.ConflictError{Entity: "this cluster", Key: "an override", Change: e.ID, By: e.By}
					}
				}
				return []admin.Altered{{Overrides: changed}}, s.Suspend(ctx, c, suspend)
			}}, nil
		})
	}
	agreed.addFlags(cmd.Flags())
	return cmd
}
