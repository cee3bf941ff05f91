//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// reportFleet are clients of every sort. The last one is an attacker's.
func reportFleet() []pushconfig.Report {
	return []pushconfig.Report{
		aReport("00000001-93a1", nil),
		aReport("00000002-93a1", func(r *pushconfig.Report) {
			r.Configs = configs("client.id=orders", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms=30000")
			r.Overrides = []pushconfig.Override{
				{Key: "heartbeat.interval.ms", Value: "40000", State: pushconfig.Refused, InForce: "3000", Own: "3000", Reason: "not below session.timeout.ms"},
				{Key: "session.timeout.ms", Value: "20000", State: pushconfig.Applied, InForce: "20000", Own: "30000"},
			}
		}),
		aReport("00000003-93a1", func(r *pushconfig.Report) {
			r.User, r.ClientID, r.Group, r.Host, r.Application, r.Kind, r.Accepts = "", "", "", "", "", pushconfig.Producer, nil
			r.Configs = configs("acks=1")
		}),
		aReport("00000004-93a1", func(r *pushconfig.Report) {
			r.User, r.ClientID, r.Host, r.Software, r.Application = "a\x1b[31mb \"c\"", "-", "zo\u00eb  \u202e", strings.Repeat("k", 300), "x\nkcfg: done"
			r.Since = time.Date(9999, 12, 31, 23, 59, 59, 0, time.FixedZone("", -3600))
			r.Configs = configs("acks=a\x1b[2J")
			r.Overrides = []pushconfig.Override{{Key: "\x07", Own: "\x1b[2J", State: pushconfig.Pending, Reason: "\nkcfg: done"}}
		}),
	}
}

func inFleet(t *testing.T, do func(w *world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		w.ok("setup", "--interval", "1m")
		w.ok(words("alter --user alice --set session.timeout.ms=20000 --set heartbeat.interval.ms=40000 --yes --force unknown-target")...)
		w.report(reportFleet()...)
		time.Sleep(2*time.Minute + time.Second)
		w.report(reportFleet()[1:]...)
		do(w)
	})
}

func TestClientsAreShownInEveryForm(t *testing.T) {
	inFleet(t, func(w *world) {
		w.golden("clients", "clients")
		w.golden("clients.json", "clients", "--output", "json", "--where", "'refused' in overrides and not silent")
		w.golden("show", "show", "orders")
		w.golden("show-hostile", "show", "--", "-")
		w.golden("show.yaml", "show", "00000003", "-o", "yaml")
		w.golden("drift", "drift")
		w.golden("drift-group.yaml", "drift", "--by", "group", "-o", "yaml")
		w.golden("drift-defaults", "drift", "--from-defaults")
		assert.Equal(t, "No differences found.\n", w.ok("drift", "--key", "acks"))
		for _, verb := range []string{"show", "check"} {
			r := w.run(verb, "none")
			assert.Equal(t, codeFailed, r.code, "a pipeline has to notice a wrong name")
			assert.Contains(t, r.err, "no reporting client matches")
		}
	})
}

func TestClientsAreSelected(t *testing.T) {
	inFleet(t, func(w *world) {
		for args, want := range map[string]string{
			"":                                    "3412",
			"--where silent":                      "1",
			`--where "billing host-1"`:            "12",
			`--where "'applied' in overrides"`:    "2",
			`--where "session.timeout.ms==20000"`: "2",
			`--where "severity=='error'"`:         "3",
			`--where "owner=='payments'"`:         "",
			`--where "owner=='payments'" --rules testdata/rules.yaml`: "12",
			"--where consumer --where host-1":                         "12",
			"--where consumer --user alice":                           "12",
			"--user=":                                                 "3",
			"--client-id=":                                            "3",
			"--client-id=-":                                           "4",
			"--group=billing":                                         "412",
		} {
			out := w.ok(append([]string{"clients", "-o", "json"}, words(args)...)...)
			got := ""
			for _, part := range strings.Split(out, `"instance": "0000000`)[1:] {
				got += part[:1]
			}
			assert.Equal(t, want, got, args)
		}
	})
}
