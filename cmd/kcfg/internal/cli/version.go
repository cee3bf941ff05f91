package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// release is the version that the linker sets for release archives, whose build info has no module version.
var release string

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the versions of kcfg, franz-go and Go", Args: cobra.NoArgs,
		Example: "  kcfg version --output json",
		RunE: func(*cobra.Command, []string) error {
			v := buildVersions()
			return a.printer.Print(v, func(t *output.Table) { t.Line("%s", v) })
		},
	}
}

type versions struct {
	Version string `json:"version"`
	FranzGo string `json:"franzGo"`
	Go      string `json:"go"`
}

func (v versions) String() string {
	return fmt.Sprintf("kcfg %s, franz-go %s, %s", v.Version, v.FranzGo, v.Go)
}

func buildVersions() versions {
	v := versions{Version: "(devel)", Go: runtime.Version()}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Version = cmp.Or(release, info.Main.Version)
	for _, d := range info.Deps {
		if d.Path == "github.com/twmb/franz-go" {
			v.FranzGo = d.Version
		}
	}
	return v
}
