package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// whose selects overrides.
type whose struct{ user, clientID string }

func (w *whose) addFlags(fs *pflag.FlagSet) {
	fs.Func("user", "only what is set for this `user`", func(principal string) (err error) {
		if w.user, err = dynconfig.UserName(principal); err == nil && w.user == "" {
			return errors.New("--user is empty")
		}
		return err
	})
	fs.StringVar(&w.clientID, "client-id", "", "only what is set for this client `id`")
}

func (w *whose) has(e dynconfig.Entity) bool {
	id, _ := e.ClientID()
	return (w.user == "" || w.user == e.User()) && (w.clientID == "" || w.clientID == id)
}

func (a *app) confirmVerb() *cobra.Command {
	var chosen whose
	var agreed consent
	cmd := &cobra.Command{
		Use: "confirm", Short: "Make a trial permanent, for all clients", Args: cobra.NoArgs,
		Long: `Confirm makes the values of trials permanent, for all clients that they are set for.`,
		Example: `  kcfg confirm --client-id orders-fulfillment
  kcfg confirm --yes --reason "no member was lost for an hour"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.change(cmd.Context(), &agreed, func(_ context.Context, s session, f *cluster) (*proposal, error) {
				var all []client.Alteration
				for _, o := range f.All {
					if o.Trial == nil || !chosen.has(o.Entity) {
						continue
					}
					if n := len(all); n == 0 || all[n-1].Entity != o.Entity {
						all = append(all, client.Alteration{Entity: o.Entity, Set: make(map[string]string)})
					}
					one := &all[len(all)-1]
					if o.Trial.Value == nil {
						one.Delete = append(one.Delete, o.Key)
					} else {
						one.Set[o.Key] = *o.Trial.Value
					}
				}
				return &proposal{apply: func(ctx context.Context, c client.Change) ([]client.Altered, error) {
					return s.AlterOverrides(ctx, c, all...)
				}}, nil
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	agreed.addFlags(cmd.Flags())
	return cmd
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
	agreed := consent{done: "Done. kcfg suspend and kcfg resume take each other back."}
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
			return &proposal{unguarded: true, apply: func(ctx context.Context, c client.Change) ([]client.Altered, error) {
				if !suspend && c.Seen > 0 { // it would bring overrides into force that the plan did not have
					events, err := s.History(ctx)
					if err != nil {
						return nil, err
					}
					if e := events[0]; e.ID >= c.Seen {
						return nil, &cfgerrors.ConflictError{Entity: "this cluster", Key: "an override", Change: e.ID, By: e.By}
					}
				}
				return []client.Altered{{Overrides: changed}}, s.Suspend(ctx, c, suspend)
			}}, nil
		})
	}
	agreed.addFlags(cmd.Flags())
	return cmd
}
