package cli

import (
	"cmp"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// release is set by the linker in the archives, where Go knows no version of the module.
var release string

func (a *app) versionVerb() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the versions of kcfg, franz-go and Go", Args: cobra.NoArgs,
		Example: "  kcfg version --output json",
		RunE: func(*cobra.Command, []string) error {
			v := struct {
				Version string `json:"version"`
				FranzGo string `json:"franzGo"`
				Go      string `json:"go"`
			}{"(devel)", "", runtime.Version()}
			if info, ok := debug.ReadBuildInfo(); ok {
				v.Version = cmp.Or(release, info.Main.Version)
				for _, d := range info.Deps {
					if d.Path == "github.com/twmb/franz-go" {
						v.FranzGo = d.Version
					}
				}
			}
			return a.print.Print(v, func(t *output.Table) {
				t.Line("kcfg %s, franz-go %s, %s", v.Version, v.FranzGo, v.Go)
			})
		},
	}
}
