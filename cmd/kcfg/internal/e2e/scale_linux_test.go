package e2e

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

var (
	baselinePath = flag.String("baseline", "", "an earlier build of kcfg, which the benchmarks compare with")
	runs         = flag.Int("runs", 1, "how often BenchmarkCommands runs each command")
)

// fleetCommands are the command lines of BenchmarkCommands. None of them changes the cluster.
var fleetCommands = []struct{ name, line string }{
	{"status", "status"},
	{"watch", "status --watch"},
	{"check", "check"},
	{"clients", "clients"},
	{"show", "show app-0-worker"},
	{"history", "history"},
	{"alter", "alter --user user-0 --client-id app-0-worker --set fetch.max.wait.ms=700 --dry-run"},
	{"canary", "alter --all-users --set fetch.max.wait.ms=700 --percent 10 --for 4h --dry-run"},
	{"apply", "apply FILE --overwrite --dry-run"},
	{"undo", "undo ID --dry-run"},
	{"confirm", "confirm --dry-run --force foreign-trial,untested-trial"},
	{"serve", "serve"},
}

// largeFleet is a fake cluster with simulated consumers. Half of the applications have an override, and every tenth
// override has a trial.
type largeFleet struct {
	*testing.B
	kcfg, broker   string
	clients        int
	hasDistinctIDs bool // each consumer has its own client ID
	hasPast        bool
	producer       *kgo.Client
	admin          *admin.Client
	interval       time.Duration
	change         int64 // which has stored the overrides
}

// BenchmarkCommands reports the median CPU time and peak memory of each command on each fleet. With -baseline, it also
// reports their ratios to another build. Run it with -benchtime 1x.
func BenchmarkCommands(b *testing.B) {
	path := commandToMeasure(b)
	for _, clients := range []int{200, 10_000, 100_000} {
		b.Run(fmt.Sprint("new-", clients), func(b *testing.B) {
			f := newLargeFleet(b, path, clients, time.Hour)
			f.publish()
			f.compareAll()
		})
		b.Run(fmt.Sprint("past-", clients), func(b *testing.B) {
			f := newLargeFleet(b, path, clients, control.DefaultInterval)
			f.publishWithPast(false)
			f.compareAll()
		})
		b.Run(fmt.Sprint("aged-", clients), func(b *testing.B) {
			f := newLargeFleet(b, path, clients, control.DefaultInterval)
			f.publishWithPast(true)
			f.compareAll()
		})
	}
	b.Run("distinct-10000", func(b *testing.B) {
		f := newLargeFleet(b, path, 10_000, time.Hour)
		f.hasDistinctIDs = true
		f.publish()
		f.compareAll()
	})
	b.Run("violations-900", func(b *testing.B) {
		f := newLargeFleet(b, path, 900, time.Hour)
		f.publishBadProducers()
		f.compare("check", "check")
	})
}

// compareAll calls compare for each of fleetCommands.
func (f *largeFleet) compareAll() {
	export := f.measure("describe --entity-type overrides --output yaml").out
	file := f.writeFile(strings.ReplaceAll(export, fleetValue, "51000"))
	for _, command := range fleetCommands {
		f.compare(command.name, strings.NewReplacer("FILE", file, "ID", fmt.Sprint(f.change)).Replace(command.line))
	}
}

// compare is a sub-benchmark that runs a command line alternately with both builds.
func (f *largeFleet) compare(name, line string) {
	f.Run(name, func(b *testing.B) {
		current := &largeFleet{B: b, kcfg: f.kcfg, broker: f.broker, clients: f.clients}
		baseline := &largeFleet{B: b, kcfg: *baselinePath, broker: f.broker, clients: f.clients}
		samples := make(metrics)
		for range *runs {
			u := current.measure(line)
			if name == "check" && f.hasPast {
				require.Contains(b, u.out, nightlyJob)
			}
			samples.add(u)
			if *baselinePath != "" {
				samples.addRatios("baseline", u, baseline.measure(line))
			}
		}
		samples.report(b)
	})
}

// metrics holds the samples of a benchmark by their unit.
type metrics map[string][]float64

func (m metrics) add(u usage) {
	m["cpu-s"] = append(m["cpu-s"], u.cpu.Seconds())
	m["MiB"] = append(m["MiB"], u.peakMiB)
}

func (m metrics) addRatios(name string, u, other usage) {
	m["cpu/"+name] = append(m["cpu/"+name], float64(u.cpu)/float64(other.cpu))
	m["MiB/"+name] = append(m["MiB/"+name], u.peakMiB/other.peakMiB)
}

// report reports the median of each unit.
func (m metrics) report(b *testing.B) {
	b.Helper()
	b.ReportMetric(0, "ns/op")
	for unit, values := range m {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
}

func commandToMeasure(b *testing.B) string {
	b.Helper()
	if *kcfgPath != "" {
		return *kcfgPath
	}
	return buildCommand(b.TempDir())
}

const (
	clientsPerApplication = 10
	fleetValue            = "50000" // valid for both overridden keys
)

func newLargeFleet(b *testing.B, kcfg string, clients int, interval time.Duration) *largeFleet {
	b.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(b, err)
	b.Cleanup(cluster.Close)
	f := &largeFleet{B: b, kcfg: kcfg, broker: cluster.ListenAddrs()[0], clients: clients, interval: interval}
	f.producer, err = kgo.NewClient(kgo.SeedBrokers(f.broker), kgo.ProducerBatchMaxBytes(pushconfig.MaxReport),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(b, err)
	b.Cleanup(f.producer.Close)
	f.admin, err = admin.New(f.producer)
	require.NoError(b, err)
	_, err = f.admin.Setup(b.Context(), admin.Setup{Interval: interval})
	require.NoError(b, err)
	return f
}

func entityOfApplication(app int) dynconfig.Entity {
	return dynconfig.User(fmt.Sprint("user-", app%20)).Client(fmt.Sprintf("app-%d-worker", app))
}

// storeOverrides stores the overrides of the fleet. It returns a function that makes the report of a consumer, which has
// applied the override of its application.
func (f *largeFleet) storeOverrides() (report func(app int, instance string) *pushconfig.Report) {
	overrides := make([]dynconfig.Override, f.clients/clientsPerApplication/2)
	end := time.Now().Add(24 * time.Hour).Truncate(time.Second)
	for app := range overrides {
		o := dynconfig.Override{Entity: entityOfApplication(app), Key: dynconfig.FetchMinBytes}
		if app%2 == 0 {
			o.Key = dynconfig.SessionTimeout
		}
		o.Standing = new(fleetValue)
		if app%10 == 0 {
			o.Trial = &dynconfig.Trial{Value: new("55000"), Until: end.Add(time.Duration(app) * time.Second)}
		}
		overrides[app] = o
	}
	_, err := f.admin.SetOverrides(f.Context(), admin.Change{}, overrides...)
	require.NoError(f, err)
	history, err := f.admin.History(f.Context())
	require.NoError(f, err)
	f.change = history[0].ID
	stored, err := f.admin.Overrides(f.Context())
	require.NoError(f, err)
	configs, _ := sensitive.Filter(pushconfig.Defaults(pushconfig.Consumer)...)
	return func(app int, instance string) *pushconfig.Report {
		entity := entityOfApplication(app)
		id, _ := entity.ClientID()
		r := &pushconfig.Report{
			Version: pushconfig.ReportVersion, Cluster: stored.Header.Cluster, Instance: instance,
			User: entity.User(), ClientID: id, Group: id, Member: "member-" + instance[29:], Host: id + "-7f9c6d5b4x-" + instance[31:],
			Kind: pushconfig.Consumer, Software: "kgo/v1.22.4", Application: id + "@v1.0.0", Since: time.Now().Add(-time.Hour),
			IntervalMillis: f.interval.Milliseconds(), Configs: configs, Accepts: dynconfig.Keys(),
			Limits: pushconfig.Limits{MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 300_000, MaxHeartbeatMillis: 3000},
		}
		if f.hasDistinctIDs {
			r.ClientID += "-" + instance[29:]
		}
		if app < len(overrides) {
			r.Overrides = dynconfig.Decide(r, overrides[app:app+1], time.Now()).States
		}
		return r
	}
}

// publish stores the overrides, and one report for each client.
func (f *largeFleet) publish() {
	report := f.storeOverrides()
	for i := range f.clients {
		r := report(i/clientsPerApplication, fmt.Sprintf("%036d", i))
		r.ProcessStart = r.Since
		f.produce(r)
	}
	require.NoError(f, f.producer.Flush(f.Context()))
}

// publishBadProducers reports Java producers instead. Each is its own application, with its own values and
// several violations whose fixes depend on each other.
func (f *largeFleet) publishBadProducers() {
	stored, err := f.admin.Overrides(f.Context())
	require.NoError(f, err)
	for i := range f.clients {
		var entries []sensitive.Entry
		for pair := range strings.FieldsSeq(fmt.Sprintf("acks=1 compression.type=none delivery.timeout.ms=%d enable.idempotence=false "+
			"linger.ms=0 request.timeout.ms=%d retries=0 retry.backoff.ms=1", 20_000+i, 2000+i)) {
			key, value, _ := strings.Cut(pair, "=")
			entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)})
		}
		configs, _ := sensitive.Filter(entries...)
		f.produce(&pushconfig.Report{
			Version: pushconfig.ReportVersion, Cluster: stored.Header.Cluster, Instance: fmt.Sprintf("%036d", i),
			ClientID: fmt.Sprintf("app-%d-writer", i), Kind: pushconfig.Producer, Software: "apache-kafka-java/3.6.1",
			IntervalMillis: time.Hour.Milliseconds(), Configs: configs,
		})
	}
	require.NoError(f, f.producer.Flush(f.Context()))
}

func (f *largeFleet) produce(r *pushconfig.Report) {
	value, err := json.Marshal(r)
	require.NoError(f, err)
	f.producer.Produce(f.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte(r.Instance), Value: value}, nil)
}

// usage is what one run of the command consumed and printed.
type usage struct {
	cpu     time.Duration
	peakMiB float64
	out     string
}

func (f *largeFleet) writeFile(content string) (path string) {
	path = filepath.Join(f.TempDir(), "overrides.yaml")
	require.NoError(f, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// measure runs a command line to its end.
func (f *largeFleet) measure(line string) usage {
	if line == "serve" {
		return f.serve()
	}
	return f.measureUntil(strings.Fields(line), func() bool { return false })
}

// serve runs the web UI until it lists every client.
func (f *largeFleet) serve() usage {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(f, err)
	addr := listener.Addr().String()
	require.NoError(f, listener.Close())
	poll := time.NewTicker(200 * time.Millisecond) // requests cost CPU time too
	defer poll.Stop()
	return f.measureUntil([]string{"serve", "--no-auth", "--listen", addr}, func() bool {
		<-poll.C
		resp, err := http.Get("http://" + addr + "/api/overview")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		var overview struct{ Clients, Skipped int }
		return json.NewDecoder(resp.Body).Decode(&overview) == nil && overview.Clients+overview.Skipped >= f.clients
	})
}

// measureUntil runs the command until it exits, and interrupts it once isDone returns true.
func (f *largeFleet) measureUntil(args []string, isDone func() bool) (u usage) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(f.Context(), f.kcfg, append(args, "--bootstrap-server", f.broker, "--timeout", "10m")...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	require.NoError(f, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for interrupted := false; ; {
		select {
		case err := <-exited:
			const exitPending, exitViolation = 4, 5 // simulated clients fall silent in a long run
			if isYoungTrial := strings.Contains(stdout.String()+stderr.String(), "it is too early"); !isYoungTrial {
				require.Contains(f, []int{0, exitPending, exitViolation}, cmd.ProcessState.ExitCode(), "%s: %v: %.2000s", f.kcfg, err, &stderr)
			}
			u.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			u.out = stdout.String()
			return u
		case <-time.After(5 * time.Millisecond):
		}
		done := !interrupted && isDone()
		u.peakMiB = max(u.peakMiB, peakMiB(cmd.Process.Pid))
		if done {
			interrupted = true
			require.NoError(f, cmd.Process.Signal(os.Interrupt))
		}
	}
}

// peakMiB returns the peak resident memory of a running process. The figure in os.ProcessState would include
// the memory of this process at the fork.
func peakMiB(pid int) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	var kib float64
	for line := range strings.Lines(string(status)) {
		_, _ = fmt.Sscanf(line, "VmHWM: %f", &kib)
	}
	return kib / 1024
}
