//go:build synctests

package cli

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// withRedundantOverrides calls fn with overrides of fetch.min.bytes=5. The code of byhand, infile and hotfix has that value,
// the code of needy has another, and monthly has no client.
func withRedundantOverrides(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		for id, value := range map[string]string{"byhand": "5", "infile": "5", "hotfix": "5", "needy": "8"} {
			fx.produceReports(newReport(id, func(r *pushconfig.Report) {
				r.ClientID, r.Accepts, r.Configs = id, []string{dynconfig.FetchMinBytes}, configs("fetch.min.bytes="+value)
			}))
		}
		entries := "[{user: alice, clientId: infile, key: fetch.min.bytes, value: 5}, {user: alice, clientId: hotfix, key: fetch.min.bytes, value: 4}]"
		fx.mustRunLine("apply -y " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", entries, 1)))
		for _, id := range []string{"byhand", "hotfix", "needy", "monthly"} {
			fx.mustRunLine("alter --user alice --set fetch.min.bytes=5 -y --force unknown-target --client-id " + id)
		}
		fn(fx)
	})
}

func TestCheckEndsWithTheOverridesThatCanGo(t *testing.T) {
	withRedundantOverrides(t, func(fx *fixture) {
		_, notes, _ := strings.Cut(fx.mustRunLine("check"), "violate a rule.\n")
		assert.Regexp(fx, `client-id byhand changes no known client's value. To remove it, run:\n  kcfg alter `, notes)
		assert.Regexp(fx, `client-id infile .*delete its entry from the overrides file.\n`, notes)
		assert.Regexp(fx, `client-id hotfix .*delete its entry.*run:\n  kcfg alter `, notes)
		assert.Regexp(fx, `client-id monthly matches no known client.*\n$`, notes)
		assert.NotContains(fx, notes, "needy")

		var result struct{ Notes []string }
		require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("check byhand -o json")), &result))
		assert.Contains(fx, strings.Join(result.Notes, "\n"), "--client-id byhand --delete fetch.min.bytes")
		assert.NotRegexp(fx, "infile|monthly", strings.Join(result.Notes, "\n"))

		commands := regexp.MustCompile(`(?m)^  kcfg (.*)`).FindAllStringSubmatch(notes, -1)
		require.Len(fx, commands, 2)
		for _, command := range commands {
			fx.mustRunLine(command[1] + " -y")
		}
		assert.NotRegexp(fx, "client-id (byhand|hotfix)", fx.mustRunLine("check"))
	})
}

func TestCheckGivesBothStepsAfterARestore(t *testing.T) {
	withRedundantOverrides(t, func(fx *fixture) {
		backup := fx.writeTempFile(fx.exportedYAML())
		fx.dropTopic("_kcfg_dynamic_configs")
		fx.mustRunLine("restore " + backup + unguarded)
		assert.Regexp(fx, `client-id infile .*delete its entry.*run:\n  kcfg alter .*--delete`, fx.mustRunLine("check"))
		fx.mustRunLine("alter --user alice --client-id infile --delete fetch.min.bytes -y")
		fx.pruneInfile()
	})
}

func TestDeletingTheEntryIsEnoughAfterAnUndoneRemoval(t *testing.T) {
	withRedundantOverrides(t, func(fx *fixture) {
		fx.mustRunLine("alter --user alice --client-id infile --delete fetch.min.bytes -y")
		fx.mustRunLine("undo LAST -y")
		assert.Regexp(fx, `client-id infile .*delete its entry from the overrides file.\n`, fx.mustRunLine("check"))
		fx.pruneInfile()
	})
}

func TestCheckKeepsAcksAllForEightDaysAfterARunThatNeedsIt(t *testing.T) {
	const offer = "--client-id job --delete acks"
	for name, tt := range map[string]struct {
		run     func(*pushconfig.Report)
		isNeedy bool
	}{
		"closed": {func(*pushconfig.Report) {}, true},
		"killed": {func(r *pushconfig.Report) { r.Closed = false }, true},
		"failing with a codec that is gone": {func(r *pushconfig.Report) {
			r.Overrides = []pushconfig.Override{{
				Key: "compression.type", Entity: "user", Value: "zstd", State: pushconfig.Applied,
				InForce: "zstd", Own: "none", Problem: "MESSAGE_TOO_LARGE",
			}}
		}, true},
		"safe": {func(r *pushconfig.Report) { r.Configs = configs("client.id=job", "acks=all") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withDays(t, func(fx *fixture) {
				fx.mustRunLine("alter --user alice --client-id job --set acks=all -y" + forceTarget)
				fx.produceReports(jobReport("run", tt.run))
				for _, pause := range []time.Duration{3 * time.Minute, 7 * oneDay, oneDay} {
					time.Sleep(pause)
					fx.produceReports(jobReport("service", func(r *pushconfig.Report) { // it has just restarted
						r.Closed, r.Host, r.Configs = false, "host-2", configs("client.id=job", "acks=all")
					}))
					assert.Equal(fx, !tt.isNeedy || pause == oneDay, strings.Contains(fx.runLine("check").out, offer), pause)
				}
			})
		})
	}
}

func TestCheckNamesNoOverrideUnlessItKnowsEveryClientsValue(t *testing.T) {
	for name, obscure := range map[string]func(*fixture){
		"a suspension": func(fx *fixture) { fx.mustRunLine("suspend -y") },
		"an unreadable report": func(fx *fixture) {
			cl, err := kgo.NewClient(fx.clientOpts...)
			require.NoError(fx, err)
			defer cl.Close()
			require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte("pod"), Value: []byte("{")}).FirstErr())
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRedundantOverrides(t, func(fx *fixture) {
				obscure(fx)
				out := fx.runLine("check").out
				assert.Contains(fx, out, "violate a rule")
				assert.NotContains(fx, out, "known client")
			})
		})
	}
}

func TestStatusGivesTheConfiguredValuesThatDiffer(t *testing.T) {
	withRedundantOverrides(t, func(fx *fixture) {
		out := fx.runLine("status").out
		assert.Regexp(fx, `client-id needy, .*; configured as 8 in 1 client\n`, out)
		assert.Equal(fx, 1, strings.Count(out, "configured"), out)
		assert.Regexp(fx, `"configured": \[\s*{\s*"value": "8",\s*"clients": 1`, fx.runLine("status -o json").out)
	})
}

func TestStatusSaysThatAJobHasUsedAnOverride(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const unconfirmed = "no client has reported"
		runJob := func(instance string, modify func(*pushconfig.Report)) string {
			time.Sleep(time.Second)
			r := producerReport(instance, modify)
			r.Closed = true
			fx.produceReports(r)
			time.Sleep(time.Second)
			return fx.mustRunLine("status")
		}
		fx.mustRunLine("setup")
		runJob("before", withAcksAll(""))
		fx.mustRunLine("alter --user alice --set acks=all -y")
		assert.Contains(fx, fx.mustRunLine("status"), unconfirmed, "that run had an earlier override")
		assert.Contains(fx, runJob("missed", nil), unconfirmed)

		out := runJob("used", withAcksAll(""))
		assert.Regexp(fx, `^user alice, acks=all: no running client matches; used by the run of orders that ended at 2000\S+; configured as 1 in 1 client\n$`, out)
		assert.Contains(fx, fx.mustRunLine("status -o json"), `"lastRun": "2000-`)
	})
}
