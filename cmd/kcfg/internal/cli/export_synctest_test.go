//go:build synctests

package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An export repeats the reason of one change for each of its overrides.
func TestRestoreReadsALargeExport(t *testing.T) {
	const exportLine = "describe --entity-type overrides --output yaml"
	file := "version: 1\ncluster: kfake\noverrides:\n"
	for i := range 400 {
		file += fmt.Sprintf("- {user: u%d, key: acks, value: all}\n", i)
	}
	var export string
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun("apply", fx.writeTempFile(file), "--yes", "--force", "unknown-target", "--reason", strings.Repeat("\u00a0ab", 3700))
		export = fx.mustRunLine(exportLine)
	})
	require.Greater(t, len(export), 16<<20)
	withCluster(t, func(fx *fixture) {
		r := fx.run("restore", fx.writeTempFile(export), "--yes")
		require.Equal(fx, exitOK, r.code, r.err)
		require.Len(fx, fx.mustRunLine(exportLine), len(export))
	})
}
