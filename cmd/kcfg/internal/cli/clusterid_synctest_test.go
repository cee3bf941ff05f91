//go:build synctests

package cli

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Only a command's first connection reaches staging. All later ones reach prod, even those to the bootstrap server.
func TestACommandStaysWithTheClusterOfItsBootstrapServer(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"with KIP-1242": kversion.Stable(), "without": kversion.V3_9_0()} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(prod *fixture) {
				var network kfake.VirtualNetwork
				staging := kfake.MustCluster(kfake.NumBrokers(1), kfake.ClusterID("staging"), kfake.ListenFn(network.Listen))
				defer staging.Close()
				prod.mustRun("setup")
				toProd, err := kgo.NewClient(prod.clientOpts...)
				require.NoError(prod, err)
				defer toProd.Close()
				export := prod.writeTempFile(prod.mustRunLine("describe --entity-type overrides -o yaml"))
				history := prod.mustRunLine("history -o json")
				answerAsStarting(staging, 1, 1) // the first command must wait for the cluster ID

				for _, line := range []string{
					"alter --user alice --set acks=all --force unknown-target --yes", "suspend --yes", "resume --yes", "undo --yes",
					"setup --name staging", "setup --interval 7m", "apply --yes " + export, "restore --yes " + export,
					"clients", "status", "history", "describe --entity-type overrides",
				} {
					var hasConnected atomic.Bool
					r := prod.withOpts(kgo.MaxVersions(versions), kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
						if hasConnected.Swap(true) {
							return kgox.Dialer(toProd)(ctx, "tcp", prod.kfake.ListenAddrs()[0])
						}
						return network.DialContext(ctx, "tcp", staging.ListenAddrs()[0])
					})).runLine(line + " --timeout 2s")
					assert.Equal(prod, exitTimedOut, r.code, line)
					assert.Regexp(prod, `leads to cluster "prod" instead of "staging"; .*check advertised\.listeners`, r.err, line)
				}
				assert.Equal(prod, history, prod.mustRunLine("history -o json"))
			}, kfake.ClusterID("prod"))
		})
	}
}
