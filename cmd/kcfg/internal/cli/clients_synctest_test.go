//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// sampleReports returns the reports of a plain consumer, a consumer with overrides, a producer without names,
// and a client that reports hostile strings.
func sampleReports() []pushconfig.Report {
	return []pushconfig.Report{
		newReport("00000001-93a1", nil),
		newReport("00000002-93a1", func(r *pushconfig.Report) {
			r.Configs = configs("client.id=orders", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms=30000")
			r.Overrides = []pushconfig.Override{
				{Key: "heartbeat.interval.ms", Value: "40000", State: pushconfig.Refused, InForce: "3000", Own: "3000", Reason: "not below session.timeout.ms"},
				{Key: "session.timeout.ms", Value: "20000", State: pushconfig.Applied, InForce: "20000", Own: "30000"},
			}
		}),
		newReport("00000003-93a1", func(r *pushconfig.Report) {
			r.User, r.ClientID, r.Group, r.Host, r.Application = "", "", "", "", ""
			r.Kind = pushconfig.Producer
			r.Accepts = nil
			r.Configs = configs("acks=1")
		}),
		newReport("00000004-93a1", func(r *pushconfig.Report) {
			r.User = "a\x1b[31mb \"c\""
			r.ClientID = "-"
			r.Host = "zo\u00eb  \u202e"
			r.Software = strings.Repeat("k", 300)
			r.Application = "x\nkcfg: done"
			r.Since = time.Date(9999, 12, 31, 23, 59, 59, 0, time.FixedZone("", -3600))
			r.Configs = configs("acks=a\x1b[2J")
			r.Overrides = []pushconfig.Override{{Key: "\x07", Own: "\x1b[2J", State: pushconfig.Pending, Reason: "\nkcfg: done"}}
		}),
	}
}

// withSampleReports calls fn with a cluster that contains sampleReports. The first client is silent.
func withSampleReports(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1m")
		fx.mustRun(splitArgs("alter --user alice --set session.timeout.ms=20000 --set heartbeat.interval.ms=40000 --yes --force unknown-target,refused-by-all")...)
		fx.produceReports(sampleReports()...)
		time.Sleep(2*time.Minute + time.Second)
		fx.produceReports(sampleReports()[1:]...)
		fn(fx)
	})
}

func TestClientsShowAndDriftMatchGoldenFiles(t *testing.T) {
	withSampleReports(t, func(fx *fixture) {
		fx.runGolden("clients", "clients")
		fx.runGolden("clients.json", "clients", "--output", "json", "--where", "'refused' in overrides and not silent")
		fx.runGolden("show", "show", "orders")
		fx.runGolden("show-hostile", "show", "--", "-")
		fx.runGolden("show.yaml", "show", "00000003", "-o", "yaml")
		fx.runGolden("drift", "drift")
		fx.runGolden("drift-group.yaml", "drift", "--by", "group", "-o", "yaml")
		fx.runGolden("drift-defaults", "drift", "--from-defaults")
		assert.Equal(t, "No differences found.\n", fx.mustRun("drift", "--key", "acks"))
		for _, command := range []string{"show", "check"} {
			r := fx.run(command, "none")
			assert.Equal(t, exitFailed, r.code, "a pipeline has to notice a wrong name")
			assert.Contains(t, r.err, "no reporting client matches")
		}
	})
}

// Each digit of an expected value identifies one selected client: "2" is the instance 00000002-93a1.
func TestFiltersSelectClients(t *testing.T) {
	withSampleReports(t, func(fx *fixture) {
		for args, want := range map[string]string{
			"":                                    "3412",
			"--where silent":                      "1",
			`--where "billing host-1"`:            "12",
			`--where "'applied' in overrides"`:    "2",
			`--where "session.timeout.ms==20000"`: "2",
			`--where "severity=='error'"`:         "34", // a consumer can have weak acks too
			`--where "owner=='payments'"`:         "",
			`--where "owner=='payments'" --rules testdata/rules.yaml`: "12",
			"--where consumer --where host-1":                         "12",
			"--where consumer --user alice":                           "12",
			"--user=":                                                 "3",
			"--client-id=":                                            "3",
			"--client-id=-":                                           "4",
			"--group=billing":                                         "412",
		} {
			out := fx.mustRun(append([]string{"clients", "-o", "json"}, splitArgs(args)...)...)
			got := ""
			for _, part := range strings.Split(out, `"instance": "0000000`)[1:] {
				got += part[:1]
			}
			assert.Equal(t, want, got, args)
		}
	})
}
