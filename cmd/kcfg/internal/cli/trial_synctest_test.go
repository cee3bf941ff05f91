//go:build synctests

package cli

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestTheLastOfSeveralChangesDependsOnThoseBefore(t *testing.T) {
	for name, tt := range map[string]struct {
		steps []string
		want  string // in the output of the last one
		code  int
	}{
		"a heartbeat that is left":   {[]string{"alter --user alice --set session.timeout.ms=60000 --set heartbeat.interval.ms=20000", "alter --user alice --delete session.timeout.ms"}, "late-heartbeat", codeFailed},
		"a heartbeat after a trial":  {[]string{"alter --user alice --set session.timeout.ms=60000 --for 30m", "alter --user alice --set heartbeat.interval.ms=20000"}, "late-heartbeat", codeFailed},
		"acks=0 for more":            {[]string{"alter --user bob --set acks=0 --percent 99 --force acks-0,violation", "confirm"}, "--force acks-0", codeFailed},
		"resume":                     {[]string{"alter --user alice --set session.timeout.ms=8000 --force late-heartbeat", "suspend", "resume"}, "Done", codeDone},
		"a trial over another":       {[]string{"alter --user alice --set heartbeat.interval.ms=2005 --percent 99", "alter --user alice --set heartbeat.interval.ms=2006 --for 1h"}, "first end it with kcfg confirm or kcfg undo", codeFailed},
		"another end":                {[]string{"alter --user alice --set heartbeat.interval.ms=2005 --percent 99", "alter --user alice --set heartbeat.interval.ms=2005 --for 1h"}, "Done", codeDone},
		"no percentage helps":        {[]string{"alter --user alice --set fetch.min.bytes=5 --percent 1"}, "no client would apply the change", codeFailed},
		"undo after a trial":         {[]string{"alter --user alice --set heartbeat.interval.ms=2005", "alter --user alice --set heartbeat.interval.ms=2006 --for 5m", "wait", "undo 2"}, "2005  -\n", codeDone},
		"confirm after a trial":      {[]string{"alter --user alice --set heartbeat.interval.ms=2006 --for 5m", "wait", "confirm"}, "has expired", codeFailed},
		"a change while suspended":   {[]string{"suspend", "alter --user alice --set heartbeat.interval.ms=2006"}, "after \"kcfg resume\", and then within 1m0s", codeDone},
		"history after a trial":      {[]string{"alter --user alice --set heartbeat.interval.ms=2006 --for 5m", "wait", "history"}, " ended\n", codeDone},
		"undo without what it undid": {[]string{"alter --topic _kcfg_dynamic_configs --set retention.ms=-1", "alter --user alice --set heartbeat.interval.ms=2005", "undo", "compact", "undo"}, "no change of yours", codeFailed},
		"quotas are not undone":      {[]string{"alter --user alice --set heartbeat.interval.ms=2005 --set producer_byte_rate=5"}, "but not the quotas", codeDone},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.ok("setup", "--interval", "1m")
				w.report(aReport("one", nil), aReport("two", func(r *pushconfig.Report) {
					r.User, r.Kind, r.Accepts, r.Limits.MinAcks = "bob", pushconfig.Producer, []string{"acks"}, "0"
					r.Configs = configs("acks", "enable.idempotence=false")
				}))
				var last result
				for i, step := range tt.steps {
					switch args := strings.Fields(step); args[0] {
					case "wait":
						time.Sleep(10 * time.Minute)
						continue
					case "compact":
						time.Sleep(31 * 24 * time.Hour)
						w.kfake.Compact()
						continue
					case "history":
						last = w.run(args...)
					default:
						last = w.run(append(args, "--yes")...)
					}
					if i < len(tt.steps)-1 {
						require.Equal(t, codeDone, last.code, "%s: %s%s", step, last.out, last.err)
					}
				}
				assert.Equal(t, tt.code, last.code, last.err)
				assert.Contains(t, last.out+last.err, tt.want)
			})
		})
	}
}

func TestASmallerPercentageIsForUsersThatItDoesNotReachToo(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.report(aReport("one", nil), aReport("two", func(r *pushconfig.Report) { r.User, r.Group = "bob", "other" }))
		reached := 0 // users of two, by the smallest percentage that reaches one
		percent := "1"
		for n := 1; reached == 0; n++ {
			percent = strconv.Itoa(n)
			for _, group := range []string{"billing", "other"} {
				if (&dynconfig.Trial{Percent: n}).Covers(group) {
					reached++
				}
			}
		}
		require.Equal(t, 1, reached)
		for _, p := range []string{"99", percent} {
			w.ok("alter", "--all-users", "--set", "heartbeat.interval.ms=2005", "--percent", p, "--yes")
		}
		for _, user := range []string{"alice", "bob"} {
			assert.Contains(t, w.ok("describe", "--user", user), "for "+percent+"%", user)
		}
	})
}

func TestTheTimeOfATrialBeginsWithTheAnswer(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup", "--interval", "1m")
		w.report(aReport("one", nil))
		r := w.asked(slowly{func() { time.Sleep(time.Hour) }, strings.NewReader("yes\n")}, "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--for", "10m")
		require.Equal(t, codeDone, r.code, r.err)
		time.Sleep(9 * time.Minute)
		assert.Contains(t, w.ok("describe", "--user", "alice"), "2005")
	})
}

func TestConfirmChangesNothingIfATrialExpiresBeforeTheAnswer(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup", "--interval", "1m")
		w.report(aReport("one", nil))
		w.ok(words("alter --user alice --set heartbeat.interval.ms=2005 --for 10m --yes")...)
		w.ok(words("alter --user alice --set session.timeout.ms=60000 --for 5h --yes")...)
		r := w.asked(slowly{func() { time.Sleep(time.Hour) }, strings.NewReader("yes\n")}, "confirm")
		assert.Equal(t, codeFailed, r.code)
		assert.Contains(t, r.err, "has just expired")
	})
}
