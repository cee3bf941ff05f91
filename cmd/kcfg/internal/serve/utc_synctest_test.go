//go:build synctests

package serve

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

var jsonTime = regexp.MustCompile(`"\w+":"\d{4}-\d\d-\d\dT[^"]+"`)

// Most of these times are local at their source, so CI also runs the tests in a zone far from UTC.
func TestStoredAndServedTimesAreUTC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		assertUTC := func(json string) {
			t.Helper()
			times := jsonTime.FindAllString(json, -1)
			assert.NotEmpty(t, times, json)
			for _, field := range times {
				assert.Regexp(t, `Z"$`, field)
			}
		}
		open, adm, kafka := newCluster(t)
		at := time.Now().In(time.FixedZone("", 3600))
		_, err := adm.Restore(t.Context(), admin.Change{}, admin.Backup{
			Cluster:    "kfake",
			Suspension: &admin.Suspension{At: at},
			Overrides: []dynconfig.Override{{
				Entity: dynconfig.User("alice"), Key: "acks", StandingOrigin: &dynconfig.Origin{At: at.Add(-time.Hour)},
				Setting: dynconfig.Setting{Standing: new("all"), Trial: &dynconfig.Trial{Until: at.Add(time.Hour)}},
			}},
		})
		require.NoError(t, err)
		require.NoError(t, open(kgo.ClientID("orders"), kgo.WithHooks(client.NewReporter())).Ping(t.Context()))
		time.Sleep(10 * time.Second)
		for _, topic := range []string{overridesTopic, "_kcfg_clients"} {
			cl := open(kgo.ConsumeTopics(topic))
			stored := ""
			for _, r := range cl.PollFetches(t.Context()).Records() {
				stored += string(r.Value)
			}
			cl.Close()
			assertUTC(stored)
		}

		dir := t.TempDir()
		read, stop := runReader(t, open(), adm, dir)
		for _, route := range []string{"overview", "clients", "application?id=orders", "changes", "overrides", "history"} {
			assertUTC(read("/api/" + route))
		}
		files, err := filepath.Glob(filepath.Join(dir, "*.json"))
		require.NoError(t, err)
		require.Len(t, files, 1)
		saved, err := os.ReadFile(files[0])
		require.NoError(t, err)
		assertUTC(string(saved))

		stop()
		loseTopic(t, "emptied", adm, kafka)
		reader := &clusterReader{rules: builtInRules(t), teams: []*team{{follower: adm.Follow(), admin: adm}}, logProblem: func(string) {}}
		defer reader.teams[0].follower.Close()
		reader.readTeam(t.Context(), reader.teams[0])
		overview := get(t, newHandler(reader), "/api/overview").Body.String()
		assert.Contains(t, overview, "kcfg restore FILE")
		assertUTC(overview)
	})
}
