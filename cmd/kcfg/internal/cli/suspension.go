package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
)

// printSuspension prints the notice that says who suspended the overrides, when and why.
func printSuspension(printf func(format string, args ...any), s *admin.Suspension) {
	printf(`Overrides are suspended as of %s by %s (%s). Clients that have polled since then use their configured values until you run "kcfg resume".`,
		formatTime(s.At), cmp.Or(s.By, "an unknown user"), cmp.Or(s.Reason, "no reason was given"))
}

func (a *app) suspendCommand() *cobra.Command {
	flags := planFlags{doneMessage: `Done. Run "kcfg resume" to re-enable the overrides.`}
	cmd := &cobra.Command{
		Use: "suspend", Short: "Temporarily disable all overrides", Args: cobra.NoArgs,
		Long: `Return every client to the values configured in its application. The overrides stay stored, and
"kcfg resume" re-enables them.

Unless you set --max-clients, the command needs only the overrides topic and waits at most 3 seconds
for reports. With --yes, it then suspends the overrides before it shows the effect.`,
		Example: `  kcfg suspend --reason "ruling out overrides during an incident" --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.runChange(cmd.Context(), &flags, change.Suspension{Suspended: true})
		},
	}
	flags.addFlags(cmd.Flags())
	return cmd
}

func (a *app) resumeCommand() *cobra.Command {
	flags := planFlags{rollback: `"kcfg suspend" to disable the overrides again`}
	cmd := &cobra.Command{
		Use: "resume", Short: "Re-enable suspended overrides", Args: cobra.NoArgs,
		Long:    "End a suspension, so that clients apply their overrides again.",
		Example: `  kcfg resume --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.runChange(cmd.Context(), &flags, change.Suspension{Suspended: false})
		},
	}
	flags.addFlags(cmd.Flags())
	return cmd
}
