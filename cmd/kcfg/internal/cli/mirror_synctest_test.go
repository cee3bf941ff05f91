//go:build synctests

package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestCommandsWarnOnceOfAMirroredHeaderUntilSetupReplacesIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		r := &kgo.Record{Topic: "_kcfg_dynamic_configs"}
		r.Key, r.Value = (&dynconfig.Header{Version: 1, Cluster: "east", IntervalMillis: 60_000}).Encode()
		require.NoError(fx, cl.ProduceSync(fx.Context(), r).FirstErr())

		for _, args := range []string{"status", "status --output json", "describe --entity-type users", "describe --entity-type overrides", "suspend -y", "resume -y", "setup"} {
			got := fx.runLine(args)
			assert.Equal(fx, exitOK, got.code, args)
			assert.Regexp(fx, `^kcfg: topic _kcfg_dynamic_configs .*exclude the topic from the mirror, and then run "kcfg setup"\n$`, got.err, args)
			assert.NotContains(fx, got.out, "mirror", args)
		}
		fx.mustRun("status")
	})
}

func TestCommandsWarnOfAMirroredOverrideUntilSetupHasRun(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target -y")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		// Bob's record stands for one whose counterpart compaction has already deleted.
		for _, user := range []string{"bob", "alice"} {
			r := &kgo.Record{Topic: "_kcfg_dynamic_configs"}
			r.Key, r.Value = (&dynconfig.Override{Entity: dynconfig.User(user), Key: "acks"}).Encode("east")
			require.NoError(fx, cl.ProduceSync(fx.Context(), r).FirstErr())
			for _, line := range []string{"suspend -y", "suspend -y", "resume -y", "resume -y"} {
				require.Equal(fx, exitOK, fx.runLine(line).code, line)
			}
			assert.Contains(fx, fx.run("history").err, "exclude the topic from the mirror", user)
			fx.run("setup")
			assert.Empty(fx, fx.run("history").err, user)
		}
	})
}
