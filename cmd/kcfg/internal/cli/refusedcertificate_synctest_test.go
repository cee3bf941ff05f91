//go:build synctests

package cli

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEveryCommandExitsWith3IfBrokersRefuseItsCertificate(t *testing.T) {
	const handshakeFailure, certificateExpired = 40, 45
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
