package e2e

import (
	"fmt"
	"os"
	"path/filepath"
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

// BenchmarkManyUsers reports the CPU time of commands that concern every user, for 10,000 users and as a ratio to
// 1,000 users. A ratio far above 10 shows a scan inside a loop. Run it with -benchtime 1x.
func BenchmarkManyUsers(b *testing.B) {
	path := commandToMeasure(b)
	small, large := measureUsers(b, path, 1000), measureUsers(b, path, 10_000)
	for i, step := range large {
		b.Run(step.name, func(b *testing.B) {
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(step.cpu.Seconds(), "cpu-s")
			b.ReportMetric(float64(step.cpu)/float64(small[i].cpu), "cpu/smaller")
		})
	}
}

type measuredStep struct {
	name string
	cpu  time.Duration
}

// measureUsers runs a series of commands on a new cluster, so each command has the history of the earlier ones.
func measureUsers(b *testing.B, kcfg string, users int) (steps []measuredStep) {
	b.Helper()
	f := newLargeFleet(b, kcfg, users)
	run := func(name, line string, more ...string) string {
		u := f.measure(append(strings.Fields(line), more...), func() bool { return false })
		steps = append(steps, measuredStep{name, u.cpu})
		return u.out
	}
	write := func(content string) string {
		file := filepath.Join(b.TempDir(), "overrides.yaml")
		require.NoError(b, os.WriteFile(file, []byte(content), 0o600))
		return file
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
	run("apply-other-users", "apply --prune --overwrite --dry-run --force unknown-target,unlisted-user,violation", write(strings.ReplaceAll(export, "service-", "renamed-")))
	run("apply-watch", "apply --yes --watch", write(strings.ReplaceAll(export, `value: "all"`, "value: \"all\"\n    reason: edited")))
	_, err := kadm.NewClient(f.producer).DeleteTopic(b.Context(), control.DefaultNames("").Overrides)
	require.NoError(b, err)
	run("restore", "restore --yes", write(export))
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
