//go:build synctests

package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestBeforeSetupEachVerbSaysSo(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, args := range []string{"clients", "show", "drift", "check", "describe --user a", aChange, "status", "confirm", "undo", "history", "suspend", "resume"} {
			r := w.line(args)
			assert.Contains(t, r.out+r.err, "kcfg setup", args)
		}
	})
}

func TestASuspensionIsShownWithWhoWhenAndWhyUntilItEnds(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.ok("suspend", "--yes", "--reason", "is it us")
		time.Sleep(time.Hour)
		w.ok("setup", "--interval", "1m")
		views := []string{"status", "status -o json", "describe --user a", "describe --user a -o json", aChange + " --dry-run"}
		for _, args := range views {
			for _, want := range []string{"ANONYMOUS", "2000-01-01T00:00:00", "is it us"} {
				assert.Contains(t, w.line(args).out, want, args)
			}
		}
		w.ok("resume", "--yes")
		for _, args := range views {
			assert.NotContains(t, w.line(args).out, "is it us", args)
		}
	})
}

func TestAWatchWithoutClientsFails(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup", "--interval", "1m")
		w.report(aReport("one", nil)) // its last one
		r := w.line(aChange + " --watch")
		assert.Equal(t, codeFailed, r.code)
		assert.Contains(t, r.err, "no client to watch")
	})
}

func TestAForceThatWasGivenIsNotAskedFor(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		r := w.line("alter --user a --set acks=0 --force acks-0 --yes")
		assert.Contains(t, r.err, "--force unknown-target")
		assert.NotContains(t, r.out+r.err, "--force acks-0")
	})
}

func TestAFailoverCostsRetriesAndNotTheCommand(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets, kmsg.InitProducerID, kmsg.Produce, kmsg.EndTxn} {
		inWorld(t, func(w *world) {
			w.ok("setup")
			w.report(aReport("one", nil))
			back := time.Now().Add(18 * time.Second)
			w.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				w.kfake.KeepControl()
				return nil, io.EOF, time.Now().Before(back)
			})
			r := w.line(aChange)
			assert.Equal(t, codeDone, r.code, "%s: %s", key.Name(), r.err)
			assert.Equal(t, 1, strings.Count(w.ok("history"), "alice"), key.Name())
		})
	}
}

func TestScriptsForKafkasToolNeedNoVerb(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("--alter", "--topic", "orders", "--add-config", "retention.ms=1234")
		assert.Contains(t, w.ok("--describe", "--topic", "orders"), "1234")
		assert.Contains(t, w.ok("--describe", "--entity-type", "clients"), "Nothing is set", "clients is a verb too")
	})
}

func TestShowSaysWhenToSetThePrincipal(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		for user, says := range map[string]bool{"": true, "ABCD1234EFGH5678": true, "alice": false} {
			w.report(aReport("one", func(r *pushconfig.Report) { r.User = user }))
			assert.Equal(t, says, strings.Contains(w.ok("show"), "client.Principal"), user)
		}
	})
}
