//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeListsSCRAMCredentials(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		_, err = kadm.NewClient(cl).AlterUserSCRAMs(fx.Context(), nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 8192, Password: "hunter2"}})
		require.NoError(fx, err)
		for _, entity := range []string{"--user alice", "--entity-type users"} {
			assert.Contains(fx, fx.mustRunLine("--describe "+entity), "user alice are:\n  SCRAM-SHA-512=iterations=8192 ")
		}
		for _, entity := range []string{"--user bob", "--user-defaults", "--user alice --client-id orders"} {
			assert.Equal(fx, "Nothing is set.\n", fx.mustRunLine("--describe "+entity))
		}
	})
}

func TestDescribeWarnsSoonIfItCannotReadSCRAMCredentials(t *testing.T) {
	for _, isSilent := range []bool{false, true} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup")
			fx.kfake.ControlKey(kmsg.DescribeUserSCRAMCredentials.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				if isSilent {
					return nil, nil, true
				}
				return &kmsg.DescribeUserSCRAMCredentialsResponse{Version: r.GetVersion(), ErrorCode: kerr.ClusterAuthorizationFailed.Code}, nil, true
			})
			start := time.Now()
			r := fx.runLine("--describe --user alice")
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, r.err, "SCRAM credentials are not shown")
			assert.LessOrEqual(fx, time.Since(start), 2*time.Second)
		})
	}
}
