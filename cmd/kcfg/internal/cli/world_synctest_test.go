//go:build synctests

package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/demo"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// fixture is an in-memory cluster inside a synctest bubble, with helpers that run kcfg against it.
type fixture struct {
	*testing.T
	kfake       *kfake.Cluster
	clientOpts  []kgo.Opt
	clockOffset time.Duration // added to the timestamps of reports, which kfake does not overwrite
}

func withCluster(t *testing.T, fn func(w *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen), kfake.SeedTopics(3, demo.Topics()...))
		require.NoError(t, err)
		t.Cleanup(c.Close)
		fn(&fixture{t, c, []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(network.DialContext)}, 0})
	})
}

// runResult is the exit code and the output of one run of kcfg.
type runResult struct {
	code     int
	out, err string
}

func (w *fixture) run(args ...string) runResult {
	w.Helper()
	return w.runAs(anonymous, args...) // the output must not depend on who runs the tests
}

func (w *fixture) runAs(osUser string, args ...string) runResult {
	w.Helper()
	var out, err bytes.Buffer
	a := &app{errOut: &err, printer: output.Printer{Out: &out}, kopts: w.clientOpts, osUser: osUser}
	code := a.run(w.Context(), append([]string{"--bootstrap-server", "localhost:1"}, args...))
	return runResult{code, out.String(), err.String()}
}

// mustRun runs kcfg, requires it to succeed without warnings, and returns its standard output.
func (w *fixture) mustRun(args ...string) string {
	w.Helper()
	r := w.run(args...)
	require.Equal(w, exitOK, r.code, "%s%s", r.out, r.err)
	require.Empty(w, watchProgress.ReplaceAllString(r.err, ""))
	return r.out
}

// watchProgress matches the lines of a --watch, whose duration depends on the jitter of the polls.
var watchProgress = regexp.MustCompile(`(?m)^kcfg: still waiting after \w+: some clients have not applied.*\n`)

var timestampPattern = regexp.MustCompile(`2000-01-01T[0-9:.]+Z`)

// runGolden runs kcfg and compares its output with a golden file.
func (w *fixture) runGolden(name string, args ...string) {
	w.Helper()
	w.assertGolden(name, w.mustRun(args...))
}

// assertGolden compares out with testdata/NAME.golden, ignoring timestamps. With -update, it first rewrites
// the file.
func (w *fixture) assertGolden(name, out string) {
	w.Helper()
	got := timestampPattern.ReplaceAllString(out, "2000-01-01T00:00:00Z")
	file := filepath.Join("testdata", name+".golden")
	if *update {
		require.NoError(w, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(w, err, "run the test with -update once")
	assert.Equal(w, string(want), got)
}

// produceReports writes reports to the reports topic, as clients do.
func (w *fixture) produceReports(all ...pushconfig.Report) {
	w.Helper()
	cl, err := kgo.NewClient(append(w.clientOpts, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	require.NoError(w, err)
	defer cl.Close()
	for _, r := range all {
		b, err := json.Marshal(r)
		require.NoError(w, err)
		require.NoError(w, cl.ProduceSync(w.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte(r.Instance), Value: b, Timestamp: time.Now().Add(w.clockOffset)}).FirstErr())
	}
}

// newReport returns the report of a consumer of the user alice. If modify is not nil, it edits the report.
func newReport(instance string, modify func(*pushconfig.Report)) pushconfig.Report {
	r := pushconfig.Report{
		Version:        1,
		Cluster:        "kfake",
		Instance:       instance,
		User:           "alice",
		ClientID:       "orders",
		Group:          "billing",
		Host:           "host-1",
		Kind:           pushconfig.Consumer,
		Software:       "kgo/v1.22.4",
		Application:    "github.com/example/orders/v2@v2.1.0",
		Since:          time.Now(),
		IntervalMillis: 60_000,
		Accepts:        []string{"heartbeat.interval.ms", "session.timeout.ms"},
		Limits:         pushconfig.Limits{MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1800000},
		Configs:        configs("client.id=orders", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms"),
	}
	if modify != nil {
		modify(&r)
	}
	return r
}

// configs builds the configs of a report. Each argument is key=value, or only a key for its default value.
func configs(args ...string) []sensitive.Clean {
	defaults := map[string]string{"fetch.min.bytes": "1", "heartbeat.interval.ms": "3000", "session.timeout.ms": "45000", "acks": "all"}
	var entries []sensitive.Entry
	for _, arg := range args {
		key, value, hasValue := strings.Cut(arg, "=")
		if !hasValue {
			value = defaults[key]
		}
		entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key), IsDefault: !hasValue})
	}
	clean, _ := sensitive.Filter(entries...)
	return clean
}
