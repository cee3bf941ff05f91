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

// world is a cluster in a bubble.
type world struct {
	*testing.T
	kfake   *kfake.Cluster
	connect []kgo.Opt
	ahead   time.Duration // the times of reports; kfake keeps them
}

func inWorld(t *testing.T, do func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen), kfake.SeedTopics(3, demo.Topics()...))
		require.NoError(t, err)
		t.Cleanup(c.Close)
		do(&world{t, c, []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(network.DialContext)}, 0})
	})
}

// result is what a run of the command left behind.
type result struct {
	code     int
	out, err string
}

func (w *world) run(args ...string) result {
	w.Helper()
	return w.runAs(anonymous, args...) // the output must not depend on who runs the tests
}

func (w *world) runAs(osUser string, args ...string) result {
	w.Helper()
	var out, err bytes.Buffer
	a := &app{errOut: &err, print: output.Printer{Out: &out}, kopts: w.connect, osUser: osUser}
	code := a.run(w.Context(), append([]string{"--bootstrap-server", "localhost:1"}, args...))
	return result{code, out.String(), err.String()}
}

func (w *world) ok(args ...string) string {
	w.Helper()
	r := w.run(args...)
	require.Equal(w, codeDone, r.code, "%s%s", r.out, r.err)
	require.Empty(w, watchProgress.ReplaceAllString(r.err, ""))
	return r.out
}

// watchProgress matches the lines of a --watch, whose duration depends on the jitter of the polls.
var watchProgress = regexp.MustCompile(`(?m)^kcfg: still waiting after \w+: some clients have not applied.*\n`)

var moments = regexp.MustCompile(`2000-01-01T[0-9:.]+Z`)

// golden compares what the command prints with a file of testdata.
func (w *world) golden(name string, args ...string) {
	w.Helper()
	w.compare(name, w.ok(args...))
}

func (w *world) compare(name, out string) {
	w.Helper()
	got := moments.ReplaceAllString(out, "2000-01-01T00:00:00Z")
	file := filepath.Join("testdata", name+".golden")
	if *update {
		require.NoError(w, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(w, err, "run the test with -update once")
	assert.Equal(w, string(want), got)
}

// report writes reports as clients do.
func (w *world) report(all ...pushconfig.Report) {
	w.Helper()
	cl, err := kgo.NewClient(append(w.connect, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	require.NoError(w, err)
	defer cl.Close()
	for _, r := range all {
		b, err := json.Marshal(r)
		require.NoError(w, err)
		require.NoError(w, cl.ProduceSync(w.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte(r.Instance), Value: b, Timestamp: time.Now().Add(w.ahead)}).FirstErr())
	}
}

// aReport is that of a consumer, with changes.
func aReport(instance string, change func(*pushconfig.Report)) pushconfig.Report {
	r := pushconfig.Report{
		Version: 1, Cluster: "kfake", Instance: instance, User: "alice", ClientID: "orders", Group: "billing", Host: "host-1", Kind: pushconfig.Consumer,
		Software: "kgo/v1.22.4", Application: "github.com/example/orders/v2@v2.1.0", Since: time.Now(), IntervalMillis: 60_000,
		Accepts: []string{"heartbeat.interval.ms", "session.timeout.ms"}, Limits: pushconfig.Limits{MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1800000},
		Configs: configs("client.id=orders", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms"),
	}
	if change != nil {
		change(&r)
	}
	return r
}

// configs are keys with their defaults, or key=value.
func configs(all ...string) []sensitive.Clean {
	defaults := map[string]string{"fetch.min.bytes": "1", "heartbeat.interval.ms": "3000", "session.timeout.ms": "45000", "acks": "all"}
	var entries []sensitive.Entry
	for _, one := range all {
		key, value, own := strings.Cut(one, "=")
		if !own {
			value = defaults[key]
		}
		entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key), IsDefault: !own})
	}
	clean, _ := sensitive.Filter(entries...)
	return clean
}
