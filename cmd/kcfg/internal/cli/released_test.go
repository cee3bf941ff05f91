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

func TestReleasedFlagsExitCodesAndJSONFieldsRemain(t *testing.T) {
	current := []string{
		fmt.Sprint("exit code of success: ", exitOK), fmt.Sprint("exit code of wrong arguments: ", exitUsage),
		fmt.Sprint("exit code of a failure: ", exitFailed), fmt.Sprint("exit code of no authorization: ", exitNotAuthorized),
		fmt.Sprint("exit code of a timeout: ", exitTimedOut), fmt.Sprint("exit code of a violation: ", exitViolation),
	}
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		command := cmd.CommandPath()
		current = append(current, command)
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			current = append(current, command+" --"+f.Name)
			if f.Shorthand != "" {
				current = append(current, command+" -"+f.Shorthand)
			}
		})
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(new(app).rootCommand())

	var version map[string]any
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, "version", "-o", "json")), &version))
	for command, document := range map[string]any{
		"clients":  snapshot.FileOfClients(nil), // show prints the same document
		"drift":    map[string]any{"drift": []fleet.DriftValue{}, "since": time.Time{}, "applications": []snapshot.Application{}},
		"check":    checkResult{},
		"describe": description{},
		"alter":    planView{}, // every command that changes overrides prints a planView
		"status":   map[string]any{"overrides": []rolloutView{}, "suspension": admin.Suspension{}},
		"history":  map[string]any{"history": []eventView{}},
		"setup":    setupView(admin.SetupResult{}, new(dynconfig.Header)),
		"acls":     []aclView{},
		"version":  version,

		"describe --entity-type overrides": overridefile.File{},
	} {
		current = append(current, released.JSONFields("kcfg "+command+" -o json: ", document)...)
	}
	released.CheckList(t, current)
}
