//go:build synctests

package cli

import (
	"fmt"
	"os"
	"os/user"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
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

func TestSetupRecordsTheSameAuthorAsAlter(t *testing.T) {
	for author, brokerOpts := range map[string][]kfake.Opt{
		"local@host": nil,
		"operator":   {kfake.EnableSASL(), kfake.Superuser("PLAIN", "operator", "secret")},
	} {
		withCluster(t, func(fx *fixture) {
			if brokerOpts != nil {
				fx.clientOpts = append(fx.clientOpts, kgo.SASL(plain.Auth{User: "operator", Pass: "secret"}.AsMechanism()))
			}
			for _, line := range []string{"setup", "setup --interval 1m", alterHeartbeat + " --force unknown-target"} {
				r := fx.runAs("local@host", splitArgs(line)...)
				require.Equal(fx, exitOK, r.code, r.err)
			}
			history := fx.mustRun("history")
			assert.Equal(fx, 3, strings.Count(history, author), history)
		}, brokerOpts...)
	}
}
