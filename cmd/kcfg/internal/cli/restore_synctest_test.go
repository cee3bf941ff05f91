//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
)

const emptyBackup = "version: 1\ncluster: kfake\noverrides: []\n"

func (w *fixture) dropTopic(name string) {
	cl, err := kgo.NewClient(w.clientOpts...)
	require.NoError(w, err)
	defer cl.Close()
	_, err = kadm.NewClient(cl).DeleteTopic(w.Context(), name)
	require.NoError(w, err)
}

func (w *fixture) backup() string {
	return w.runLine("describe --entity-type overrides -o yaml").out
}

func TestRestoreKeepsOverridesEffectiveEvenIfItFails(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "10s")
		w.mustRun(splitArgs("alter --user bob --set acks=all --force unknown-target -y")...)
		cl, err := client.New(append(w.clientOpts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())), client.Principal("bob"))
		require.NoError(w, err)
		defer cl.Close()
		acksAfterAMinute := func() string {
			for range 6 {
				require.NoError(w, cl.ProduceSync(w.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
				time.Sleep(10 * time.Second)
			}
			o, _ := cl.Status().Override("acks")
			return o.InForce
		}
		require.Equal(w, "all", acksAfterAMinute())
		file := w.writeTempFile(w.backup())
		w.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(w, "all", acksAfterAMinute())
		assert.Contains(w, w.run("restore", w.writeTempFile(emptyBackup), "-y", "--max-clients", "0").err, "affects 1 client")

		w.kfake.ControlKey(kmsg.EndTxn.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			return &kmsg.EndTxnResponse{Version: r.GetVersion(), ErrorCode: kerr.TransactionalIDAuthorizationFailed.Code}, nil, true
		})
		assert.Equal(w, exitNotAuthorized, w.run("restore", file, "-y").code)
		assert.Equal(w, "all", acksAfterAMinute())

		w.mustRun("restore", file, "-y", "--max-clients", "0", "--watch")
		assert.Equal(w, "all", acksAfterAMinute())
		w.mustRun("suspend", "-y")
		assert.NotEqual(w, "all", acksAfterAMinute(), "the client follows the new topic")
	})
}

func TestRestoredClusterExportsTheSameFile(t *testing.T) {
	for _, last := range []string{"resume -y", "suspend -y --reason overload"} {
		withCluster(t, func(w *fixture) {
			w.mustRun("setup", "--name", "prod-eu", "--interval", "10s")
			for _, change := range []string{"acks=1", "acks=all --reason INC-1", "acks=1 --for 2h --reason test", "fetch.min.bytes=2"} {
				w.mustRun(splitArgs("alter --user carol --force unknown-target -y --set " + change)...)
			}
			w.mustRun(splitArgs(last)...)
			exported := w.backup()
			file := w.writeTempFile(exported)
			assert.Contains(w, w.run("restore", file, "-y").err, "already has overrides")
			time.Sleep(time.Hour)
			w.dropTopic("_kcfg_dynamic_configs")

			w.mustRun("restore", file, "--dry-run", "-y")
			assert.Contains(w, w.run("restore", file, "-y", "--topics-prefix", "x.").err, "prefix")
			assert.Contains(w, w.run("restore", w.writeTempFile(strings.Replace(exported, "kfake", "other", 1)), "-y").err, `from cluster "other"`)
			assert.Regexp(w, "not found.*kcfg restore", w.run("status").err)

			require.Equal(w, exitOK, w.runAs("alice@host", "restore", file, "-y", "--reason", "lost").code)
			assert.Equal(w, exported, w.backup())
			w.mustRun("resume", "-y")
			assert.Contains(w, w.runAs("alice@host", "undo", "-y").err, "was a restore")
			w.mustRun("undo", "0", "-y")
			assert.NotContains(w, w.backup(), "carol")

			time.Sleep(2 * time.Hour)
			w.mustRun("restore", file, "-y")
			assert.Contains(w, w.backup(), "carol")
			assert.NotContains(w, w.backup(), "until")
		})
	}
}

func TestRestoreUsesFlagsForFieldsThatAnOlderFileLacks(t *testing.T) {
	withCluster(t, func(w *fixture) {
		file := w.writeTempFile(emptyBackup)
		assert.Contains(w, w.run("restore", file, "--dry-run").err, "--interval")
		assert.Equal(w, exitUsage, w.run("restore", file, "--interval", "1ms").code)
		r := w.run("restore", file, "-y", "--name", "prod-eu", "--interval", "7s", "--suspended")
		require.Equal(w, exitOK, r.code, r.err)
		assert.Regexp(w, `(?s)prod-eu.*7s.*suspension`, w.backup())
	})
}

func TestIdleMemberStaysIdleThroughTopicLossAndRestore(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "10s")
		for range 4 { // the topic has three partitions
			opts := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
			cl, err := client.New(append(opts, w.clientOpts...), client.Principal("alice"))
			require.NoError(w, err)
			w.Cleanup(cl.Close)
		}
		time.Sleep(time.Minute)
		w.mustRun(splitArgs("alter --user alice --set fetch.max.wait.ms=800 --for 1h -y --watch")...)
		file := w.writeTempFile(w.backup())
		w.dropTopic("_kcfg_dynamic_configs")
		time.Sleep(time.Minute)
		assert.Contains(w, w.run("clients", "--where", "'idle' in overrides").out, "1 client.")
		w.mustRun("restore", file, "-y", "--max-clients", "0")
		for range 4 {
			assert.Contains(w, w.mustRun("status"), "1 idle")
			time.Sleep(7 * time.Second)
		}
	})
}
