package cli

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/released"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestWhatScriptsUseOfTheCommandStays(t *testing.T) {
	now := []string{
		fmt.Sprint("exit code of success: ", codeDone), fmt.Sprint("exit code of wrong arguments: ", codeUsage),
		fmt.Sprint("exit code of a failure: ", codeFailed), fmt.Sprint("exit code of no authorization: ", codeNotAuthorized),
		fmt.Sprint("exit code of a timeout: ", codeTimedOut), fmt.Sprint("exit code of a violation: ", codeViolated),
	}
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		verb := cmd.CommandPath()
		now = append(now, verb)
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			now = append(now, verb+" --"+f.Name)
			if f.Shorthand != "" {
				now = append(now, verb+" -"+f.Shorthand)
			}
		})
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(new(app).root())

	var version map[string]any
	require.NoError(t, json.Unmarshal([]byte(run(t, "version", "-o", "json")), &version))
	for verb, document := range map[string]any{
		"clients":  snapshot.FileOf(nil), // show prints the same
		"drift":    map[string]any{"drift": []fleet.DriftValue{}, "since": time.Time{}, "applications": []snapshot.Application{}},
		"check":    judgement{},
		"describe": description{},
		"alter":    planView{}, // all verbs that change overrides print it
		"status":   map[string]any{"overrides": []progress{}, "suspension": admin.Suspension{}},
		"history":  map[string]any{"history": []eventView{}},
		"setup":    viewSetup(admin.SetupResult{}, new(dynconfig.Header)),
		"acls":     []aclView{},
		"version":  version,

		"describe --entity-type overrides": overridefile.File{},
	} {
		now = append(now, released.JSONFields("kcfg "+verb+" -o json: ", document)...)
	}
	released.CheckList(t, now)
}
