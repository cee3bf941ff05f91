package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// BenchmarkManyUsers reports the cost of commands that concern every user, for 10,000 users, and as ratios to 1,000
// users and to -baseline. A ratio to 1,000 users far above 10 shows a scan inside a loop. Run it with -benchtime 1x.
func BenchmarkManyUsers(b *testing.B) {
	path := commandToMeasure(b)
	large := measureUsers(b, path, 10_000)
	others := map[string][]measuredStep{"smaller": measureUsers(b, path, 1000)}
	if *baselinePath != "" {
		others["baseline"] = measureUsers(b, *baselinePath, 10_000)
	}
	for i, step := range large {
		b.Run(step.name, func(b *testing.B) {
			samples := make(metrics)
			samples.add(step.usage)
			for name, steps := range others {
				samples.addRatios(name, step.usage, steps[i].usage)
			}
			samples.report(b)
		})
	}
}

type measuredStep struct {
	name string
	usage
}

// measureUsers runs a series of commands on a new cluster, so each command has the history of the earlier ones.
func measureUsers(b *testing.B, kcfg string, users int) (steps []measuredStep) {
	b.Helper()
	f := newLargeFleet(b, kcfg, users, time.Hour)
	run := func(name, line string, more ...string) string {
		u := f.measureUntil(append(strings.Fields(line), more...), func() bool { return false })
		steps = append(steps, measuredStep{name, u})
		return u.out
	}
	f.publishUsers()
	run("canary", "alter --all-users --set acks=all --percent 5 --for 4h --yes")
	confirmed := run("confirm", "confirm --yes --force untested-trial,silent-client") // no client has reported since
	run("undo", withPrintedID("undo ID --yes", confirmed))
	run("alter", "alter --all-users --set acks=all --yes")
	f.publishUsers()
	run("status", "status")
	run("history", "history")
	export := run("export", "describe --entity-type overrides --output yaml")
	run("apply-watch", "apply --yes --watch", f.writeFile(strings.ReplaceAll(export, `value: "all"`, "value: \"all\"\n    reason: edited")))
	run("apply-other-users", "apply --prune --overwrite --dry-run --force unknown-target,unlisted-user,violation", f.writeFile(strings.ReplaceAll(export, "service-", "renamed-")))
	_, err := kadm.NewClient(f.producer).DeleteTopic(b.Context(), control.DefaultNames("").Overrides)
	require.NoError(b, err)
	run("restore", "restore --yes", f.writeFile(export))
	return steps
}

// publishUsers reports one producer for each user, which has applied the stored overrides.
func (f *largeFleet) publishUsers() {
	stored, err := f.admin.Overrides(f.Context())
	require.NoError(f, err)
	byUser := make(map[string][]dynconfig.Override)
	for _, o := range stored.All {
		byUser[o.Entity.User()] = append(byUser[o.Entity.User()], o)
	}
	configs, _ := sensitive.Filter(
		sensitive.Entry{Key: dynconfig.Acks, Value: "1", Type: pushconfig.TypeOf(dynconfig.Acks)},
		sensitive.Entry{Key: "enable.idempotence", Value: "false", Type: pushconfig.TypeOf("enable.idempotence")},
	)
	for i := range f.clients {
		r := &pushconfig.Report{
			Version: pushconfig.ReportVersion, Cluster: stored.Header.Cluster, Instance: fmt.Sprintf("%036d", i),
			User: fmt.Sprint("service-", i), ClientID: fmt.Sprint("app-", i), Kind: pushconfig.Producer, Software: "kgo/v1.22.4",
			IntervalMillis: time.Hour.Milliseconds(), Configs: configs, Accepts: dynconfig.Keys(), Limits: pushconfig.Limits{MinAcks: "1"},
		}
		r.Overrides = dynconfig.Decide(r, byUser[r.User], time.Now()).States
		f.produce(r)
	}
	require.NoError(f, f.producer.Flush(f.Context()))
}
