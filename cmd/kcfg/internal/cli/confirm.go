package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// whose selects overrides.
type whose struct{ user, clientID string }

func (w *whose) addFlags(fs *pflag.FlagSet) {
	fs.Func("user", "select only the overrides of this `user`", func(principal string) (err error) {
		if w.user, err = dynconfig.UserName(principal); err == nil && w.user == "" {
			return errors.New("--user is empty; give a value or omit the flag")
		}
		return err
	})
	fs.StringVar(&w.clientID, "client-id", "", "select only the overrides of this client `ID`")
}

func (w *whose) has(e dynconfig.Entity) bool {
	id, _ := e.ClientID()
	return (w.user == "" || w.user == e.User()) && (w.clientID == "" || w.clientID == id)
}

func (a *app) confirmVerb() *cobra.Command {
	var chosen whose
	var agreed consent
	cmd := &cobra.Command{
		Use: "confirm", Short: "Make a trial permanent", Args: cobra.NoArgs,
		Long: `Make running trials permanent, and extend each trial to all clients of its user or client ID. The
plan shows who started each trial.

The command fails if the trials have expired, or if --user or --client-id selects no running trial.`,
		Example: `  kcfg alter --client-id orders-fulfillment --set fetch.min.bytes=2000 --for 1h --yes
  kcfg confirm --client-id orders-fulfillment --dry-run
  kcfg confirm --yes --reason "no member was lost for an hour"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("client-id") && chosen.clientID == "" {
				return errors.New("--client-id is empty; omit it to confirm the trials of all client IDs")
			}
			return a.change(cmd.Context(), &agreed, func(_ context.Context, s session, f *cluster) (*proposal, error) {
				return &proposal{apply: func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
					for _, o := range f.All { // never confirm only a part of the plan
						if chosen.has(o.Entity) && o.Trial != nil && !o.Trial.Running(s.Now()) {
							return nil, fmt.Errorf("nothing was changed: the trial of %s for %s has just expired; set the value instead", o.Key, o.Entity)
						}
					}
					confirmed, err := s.ConfirmFunc(ctx, c, func(t dynconfig.Target) bool { return chosen.has(t.Entity) })
					named := chosen != whose{}
					if err == nil && named && len(confirmed) == 0 {
						return nil, errors.New(`no trial is running for the given user or client ID; run "kcfg history" to see whether it has ended`)
					}
					return confirmed, err
				}}, nil
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	agreed.addFlags(cmd.Flags())
	return cmd
}
