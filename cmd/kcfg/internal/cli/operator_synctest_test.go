//go:build synctests

package cli

import (
	"fmt"
	"os"
	"os/user"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHistoryNamesTheOSUserOfAnAnonymousConnection(t *testing.T) {
	name := fmt.Sprint("uid-", os.Getuid())
	if local, err := user.Current(); err == nil {
		name = local.Username
	}
	host, err := os.Hostname()
	require.NoError(t, err)
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		r := fx.runAs("", splitArgs(alterHeartbeat)...)
		require.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, fx.mustRun("history", "--output", "json"), fmt.Sprintf("%q", name+"@"+host))
	})
}
