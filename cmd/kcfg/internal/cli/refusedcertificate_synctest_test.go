//go:build synctests

package cli

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

const handshakeFailure, certificateExpired = 40, 45

func TestEveryCommandExitsWith3IfBrokersRefuseItsCertificate(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		file := fx.writeTempFile(emptyFileOfAlice)
		lines := []string{
			"acls --application User:alice", alterHeartbeat, "apply -y " + file, "check", "clients", "confirm -y --user alice",
			"describe --entity-type overrides", "drift", "export", "history", "restore -y " + fx.writeTempFile(fx.backup()), "resume -y", "setup",
			"show orders", "status", "status --watch", "suspend -y", "undo 1 -y",
		}
		for alert, code := range map[tls.AlertError]int{certificateExpired: exitNotAuthorized, handshakeFailure: exitFailed} {
			refused := fx.withOpts(kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
				return nil, &net.OpError{Op: "remote error", Err: alert}
			}))
			for _, line := range lines {
				refused.assertExit(line, code, alert.Error())
			}
		}
	})
}

func TestAnUndoGoesOnIfOnlyTheLeaderOfTheReportsRefusesTheCertificate(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine(setAcksAll + " -y --force unknown-target")
		node, _, err := fx.kfake.AddNode(-1, 1)
		require.NoError(fx, err)
		for topic, leader := range map[string]int32{"_kcfg_dynamic_configs": 0, "_kcfg_clients": node} {
			for _, p := range fx.kfake.PartitionInfos(topic) {
				require.NoError(fx, fx.kfake.MoveTopicPartition(topic, p.Partition, leader))
			}
		}
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		dial := cl.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
		refused := fx.withOpts(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if strings.HasSuffix(address, ":1") {
				return nil, &net.OpError{Op: "remote error", Err: tls.AlertError(certificateExpired)}
			}
			return dial(ctx, network, address)
		}))

		r := refused.assertExit("status", exitNotAuthorized, "some clients are missing.*expired certificate")
		assert.NotContains(fx, r.err, "replicas")
		r = refused.runInteractive(strings.NewReader("yes\n"), "undo", "--user", "alice")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Empty(fx, fx.storedValues())
	})
}
