//go:build synctests

package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"os/user"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
)

// confirmUnwatched confirms trials that no client has tested.
const confirmUnwatched = "confirm -y --force untested-trial"

func TestHistoryShowsOnlyTheResultOfUndoingAConfirmation(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const canary = "alter --user app --set acks=all --set fetch.min.bytes=2 -y --force unknown-target --percent "
		for _, line := range []string{"setup", canary + "10", canary + "50", confirmUnwatched, "undo LAST -y"} {
			fx.mustRunLine(line)
		}
		rows := regexp.MustCompile(`(?m)^.* undoes \d+$`).FindAllString(fx.mustRun("history"), -1)
		require.Len(fx, rows, 2)
		assert.Regexp(fx, `acks +all +- `, rows[0])
		assert.Regexp(fx, `fetch.min.bytes +2 +- `, rows[1])

		var listed struct{ History []struct{ Changes []any } }
		require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("history -o json")), &listed))
		assert.Len(fx, listed.History[0].Changes, 2)
	})
}

func TestHistoryCountsAllOfAnUndoAsUndoneAfterCompaction(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, line := range []string{"setup", "alter --user app --set acks=all --percent 50 -y --force unknown-target", confirmUnwatched} {
			fx.mustRunLine(line)
		}
		time.Sleep(time.Minute)
		fx.kfake.Compact()
		require.NotRegexp(fx, `acks +- +all for a canary`, fx.mustRun("history"), "the trial's first record is gone")
		fx.mustRunLine("undo LAST -y")
		assert.Empty(fx, fx.storedValues())
		assert.Zero(fx, fx.lastChangeID(), "no change is left to undo")

		fx.mustRunLine("undo 6 -y") // the confirmation is back, by a change that does not count as undone
		assert.Equal(fx, []string{"acks=all"}, fx.storedValues())
		fx.mustRunLine("undo LAST -y")
		assert.Empty(fx, fx.storedValues())
	}, kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "31536000000"}))
}

func TestHistoryKeepsAPermanentValueThatWasSetWithAnUndoneTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file := fx.writeTempFile(`{version: 1, cluster: kfake, overrides: [{user: app, key: fetch.min.bytes, value: "2", trial: {value: "3", percent: 50}}]}`)
		for _, line := range []string{"setup", "apply -y --force unknown-target " + file, confirmUnwatched, "undo LAST -y"} {
			fx.mustRunLine(line)
		}
		assert.Equal(fx, []string{"fetch.min.bytes=2"}, fx.storedValues())
		assert.Contains(fx, fx.mustRunLine("undo LAST -y"), "reverts change 2")
		assert.Empty(fx, fx.storedValues())
		assert.Zero(fx, fx.lastChangeID(), "no change is left to undo")
	})
}

func TestHistoryCallsATrialUndoneOnlyIfItsValueDidNotLast(t *testing.T) {
	const (
		trial   = "alter --user app --set fetch.min.bytes=2 --for 1h" + unguarded
		extend  = "alter --user app --set fetch.min.bytes=2 --for 90m" + unguarded
		other   = "alter --user app --set fetch.min.bytes=3" + unguarded
		confirm = confirmUnwatched
	)
	for name, tt := range map[string]struct {
		steps []string // after the start of the trial
		want  bool
	}{
		"confirmed":                {[]string{confirm, "2h"}, false},
		"extended and confirmed":   {[]string{extend, "70m", confirm, "2h"}, false},
		"confirmed, then replaced": {[]string{confirm, other, "2h"}, false},
		"extended and running":     {[]string{extend, "70m"}, false},

		"expired":                    {[]string{"2h"}, true},
		"extended and expired":       {[]string{extend, "2h"}, true},
		"replaced":                   {[]string{other, "2h"}, true},
		"set after its end":          {[]string{"2h", "alter --user app --set fetch.min.bytes=2" + unguarded}, true},
		"confirmed, then undone":     {[]string{confirm, "2h", "undo LAST -y"}, true},
		"undone after another trial": {[]string{confirm, other + " --for 1h", "2h", "undo LAST -y"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				for _, step := range append([]string{"setup", trial}, tt.steps...) {
					if pause, err := time.ParseDuration(step); err == nil {
						time.Sleep(pause)
					} else {
						fx.mustRunLine(step)
					}
				}
				var listed struct{ History []struct{ Undone bool } }
				require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("history -o json")), &listed))
				assert.Equal(fx, tt.want, listed.History[len(listed.History)-2].Undone, fx.mustRun("history"))
			}, kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "31536000000"}))
		})
	}
}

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
