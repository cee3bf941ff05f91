package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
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
				var all []admin.Alteration
				for _, o := range f.All {
					if o.Trial == nil || !chosen.has(o.Entity) {
						continue
					}
					if n := len(all); n == 0 || all[n-1].Entity != o.Entity {
						all = append(all, admin.Alteration{Entity: o.Entity, Set: make(map[string]string)})
					}
					one := &all[len(all)-1]
					if o.Trial.Value == nil {
						one.Delete = append(one.Delete, o.Key)
					} else {
						one.Set[o.Key] = *o.Trial.Value
					}
				}
				return &proposal{apply: func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
					return s.AlterOverrides(ctx, c, all...)
				}}, nil
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	agreed.addFlags(cmd.Flags())
	return cmd
}
