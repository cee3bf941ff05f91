//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUndoWithoutAnIDRevertsTheOperatorsLastChange(t *testing.T) {
	const (
		set   = " alter --user app --force unknown-target --set fetch.min.bytes=2"
		other = " alter --user app --force unknown-target --set fetch.max.wait.ms=800"
		trial = other + " --for 5m"
	)
	for name, tt := range map[string]struct {
		steps []string // an OS user and a command
		code  int
		want  string
	}{
		"a colleague's is newer":  {[]string{"me" + set, "bob" + other}, exitOK, "fetch.min.bytes"},
		"only a colleague's":      {[]string{"bob" + set}, exitFailed, "no change of yours"},
		"an ended trial":          {[]string{"me" + set, "me" + trial}, exitFailed, "has ended"},
		"a trial that I reverted": {[]string{"me" + set, "me" + trial, "me undo"}, exitOK, "fetch.min.bytes"},
		"reverted by a colleague": {[]string{"me" + set, "me" + other, "bob undo 4"}, exitFailed, "reverted by bob"},
		"a suspension":            {[]string{"me" + set, "me suspend"}, exitOK, "fetch.min.bytes"},
		"an earlier release's":    {[]string{anonymous + set, anonymous + other, "me undo"}, exitOK, "fetch.min.bytes"},
		"mine before anonymous":   {[]string{"me" + set, anonymous + other}, exitOK, "fetch.min.bytes"},
	} {
		withCluster(t, func(w *fixture) {
			w.mustRun("setup", "--interval", "1m")
			for _, step := range tt.steps {
				args := strings.Fields(step + " --yes")
				r := w.runAs(args[0], args[1:]...)
				require.Equal(w, exitOK, r.code, "%s: %s", name, r.err)
			}
			time.Sleep(10 * time.Minute)
			r := w.runAs("me", "undo", "--yes")
			assert.Equal(w, tt.code, r.code, "%s\n%s", name, w.mustRun("history"))
			assert.Contains(w, r.out+r.err, tt.want, name)
		})
	}
}

func TestTheOSUserIsRecordedOnlyWithoutAKafkaUser(t *testing.T) {
	assert.Contains(t, new(app).operatorName(anonymous), "@")
	assert.Equal(t, "bob", new(app).operatorName("bob"))
}

func TestUndoPlanNamesTheRevertedChange(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.runAs("me", splitArgs("alter --user app --force unknown-target --set acks=all -y")...)
		w.runAs("me", splitArgs("alter --user app --set producer_byte_rate=10 -y")...)
		assert.Regexp(w, `reverts change 2, made by me at 20.*\n.*quotas.*not in the history`, w.runAs("me", "undo", "--dry-run").out)
		assert.Contains(w, w.mustRun(splitArgs("undo 2 --dry-run -o json")...), `"reverts"`)
	})
}
