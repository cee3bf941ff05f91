//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestWatchWaitsForActiveMembersButNotForIdleMembers(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "10s")
		for range 4 { // the topic has three partitions
			opts := []kgo.Opt{kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
			cl, err := client.New(append(opts, w.clientOpts...), client.Principal("alice"))
			require.NoError(w, err)
			w.Cleanup(cl.Close)
		}
		time.Sleep(time.Minute)
		assert.Contains(w, w.mustRun(splitArgs("alter --user alice --set fetch.max.wait.ms=800 --for 1h --yes --watch")...), "applied by 3 of 4 clients; 1 idle")
		assert.Contains(w, w.mustRun("status", "--client-id", "billing"), "1 idle", "the override is inherited")
		assert.Contains(w, w.mustRun("clients", "--where", "'idle' in overrides"), "1 client.")

		w.mustRun("undo", "--yes")
		assert.Equal(w, exitTimedOut, w.run("status").code, "the clients have not polled yet")
		assert.Contains(w, w.mustRun("status", "--watch"), "No override is in effect.")
	})
}

func TestCheckNamesTheOverrideThatCausesAViolation(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		check := func(configured string) string {
			w.produceReports(newReport("1", func(r *pushconfig.Report) {
				r.Kind = pushconfig.Producer
				r.Configs = configs("acks=" + configured)
				r.Overrides = []pushconfig.Override{{Key: "acks", Value: "0", State: pushconfig.Applied, InForce: "0", Own: configured}}
			}))
			return w.run("check").out
		}
		assert.Contains(w, check("all"), "remove the override acks=0")
		assert.NotContains(w, check("all"), "kgo.RequiredAcks")
		assert.Contains(w, check("1"), "kgo.RequiredAcks")
	})
}

func TestMissingNamesAreExplainedAndUsersAreNotCompared(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("1", nil), newReport("2", func(r *pushconfig.Report) {
			r.User = ""
			r.Configs = configs("fetch.min.bytes=9")
		}), newReport("3", func(r *pushconfig.Report) {
			r.ClientID = ""
			r.Withheld.ClientID = "a token"
		}))
		for _, command := range []string{"clients", "show", "status"} {
			assert.Contains(w, w.mustRun(command), fleet.UnknownUser, command)
		}
		assert.Contains(w, w.mustRun("clients", "--client-id="), "0 clients")
		assert.Equal(w, "No differences found.\n", w.mustRun("drift"))
	})
}
