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
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

var baselinePath = flag.String("baseline", "", "an earlier build of kcfg, which BenchmarkReads compares with")

// BenchmarkReads reports the CPU time and peak memory of the commands that read every report. With -baseline, it
// also reports their ratios to another build. Run it with -benchtime 1x.
func BenchmarkReads(b *testing.B) {
	path := commandToMeasure(b)
	for _, fleet := range []struct {
		name     string
		clients  int
		publish  func(*largeFleet)
		commands []string
	}{
		{"consumers", 10_000, (*largeFleet).publish, []string{"status", "clients", "clients -o json", "check", "serve"}},
		{"consumers", 100_000, (*largeFleet).publish, []string{"status", "clients", "clients -o json", "check", "serve"}},
		{"distinct-consumers", 10_000, func(f *largeFleet) { f.hasDistinctIDs = true; f.publish() }, []string{"status", "clients", "check"}},
		{"producers", 900, (*largeFleet).publishBadProducers, []string{"check", "serve"}},
	} {
		b.Run(fmt.Sprint(fleet.name, "-", fleet.clients), func(b *testing.B) {
			f := newLargeFleet(b, path, fleet.clients)
			f.addTrials()
			fleet.publish(f)
			for _, command := range fleet.commands {
				b.Run(command, func(b *testing.B) {
					u := measureRead(b, path, f.broker, command)
					b.ReportMetric(0, "ns/op")
					b.ReportMetric(u.cpu.Seconds(), "cpu-s")
					b.ReportMetric(u.peakMiB, "MiB")
					if *baselinePath != "" {
						baseline := measureRead(b, *baselinePath, f.broker, command)
						b.ReportMetric(float64(u.cpu)/float64(baseline.cpu), "cpu/baseline")
						b.ReportMetric(u.peakMiB/baseline.peakMiB, "MiB/baseline")
					}
				})
			}
		})
	}
}

// measureRead measures one command of a build. It lets serve run for a minute.
func measureRead(b *testing.B, kcfg, broker, command string) usage {
	b.Helper()
	f := &largeFleet{B: b, kcfg: kcfg, broker: broker}
	args := strings.Fields(command)
	if command != "serve" {
		return f.measure(args, func() bool { return false })
	}
	start := time.Now()
	return f.measure(append(args, "--listen", "127.0.0.1:0"), func() bool { return time.Since(start) > time.Minute })
}

func commandToMeasure(b *testing.B) string {
	b.Helper()
	if *kcfgPath != "" {
		return *kcfgPath
	}
	return buildCommand(b.TempDir())
}

// BenchmarkLargeFleet reports the CPU time of plans and trials, as ratios. Run it with -benchtime 1x.
func BenchmarkLargeFleet(b *testing.B) {
	path := commandToMeasure(b)
	var smallerAlter time.Duration
	for _, clients := range []int{10_000, 100_000} {
		b.Run(strconv.Itoa(clients), func(b *testing.B) {
			f := newLargeFleet(b, path, clients)
			f.publish()
			serveWithoutTrials := f.serve()
			f = newLargeFleet(b, path, clients) // in the first cluster, each client would have two reports
			f.addTrials()
			f.publish()
			serve := f.serve()
			status := f.run("status")
			alter := f.run("alter", "--user", "user-0", "--client-id", "app-0-worker", "--set", "fetch.max.wait.ms=700", "--dry-run")
			export := f.run("describe", "--entity-type", "overrides", "--output", "yaml").out
			file := filepath.Join(b.TempDir(), "overrides.yaml")
			require.NoError(b, os.WriteFile(file, []byte(strings.ReplaceAll(export, fleetValue, "51000")), 0o600))
			apply := f.run("apply", file, "--dry-run")

			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(alter.cpu)/float64(status.cpu), "alter/status")
			b.ReportMetric(float64(apply.cpu)/float64(status.cpu), "apply/status")
			b.ReportMetric(float64(serve.cpu)/float64(serveWithoutTrials.cpu), "serve-trials/none")
			if smallerAlter > 0 {
				b.ReportMetric(float64(alter.cpu)/float64(smallerAlter), "alter/smaller")
			}
			smallerAlter = alter.cpu
		})
	}
}

const (
	clientsPerApplication = 10
	fleetValue            = "50000" // valid for both overridden keys
)

// largeFleet is a fake cluster with simulated consumers. Half of the applications have an override.
type largeFleet struct {
	*testing.B
	kcfg, broker   string
	clients        int
	hasDistinctIDs bool // each consumer has its own client ID
	producer       *kgo.Client
	admin          *admin.Client
	overrides      []dynconfig.Override // by application
}

func newLargeFleet(b *testing.B, kcfg string, clients int) *largeFleet {
	b.Helper()
	return newFleetWithInterval(b, kcfg, clients, time.Hour)
}

func newFleetWithInterval(b *testing.B, kcfg string, clients int, interval time.Duration) *largeFleet {
	b.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(b, err)
	b.Cleanup(cluster.Close)
	f := &largeFleet{B: b, kcfg: kcfg, broker: cluster.ListenAddrs()[0], clients: clients}
	f.producer, err = kgo.NewClient(kgo.SeedBrokers(f.broker), kgo.ProducerBatchMaxBytes(pushconfig.MaxReport),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(b, err)
	b.Cleanup(f.producer.Close)
	f.admin, err = admin.New(f.producer)
	require.NoError(b, err)
	_, err = f.admin.Setup(b.Context(), admin.Setup{Interval: interval})
	require.NoError(b, err)
	for app := range clients / clientsPerApplication / 2 {
		o := dynconfig.Override{Entity: entityOfApplication(app), Key: dynconfig.FetchMinBytes}
		if app%2 == 0 {
			o.Key = dynconfig.SessionTimeout
		}
		o.Standing = new(fleetValue)
		f.overrides = append(f.overrides, o)
	}
	return f
}

func entityOfApplication(app int) dynconfig.Entity {
	return dynconfig.User(fmt.Sprint("user-", app%20)).Client(fmt.Sprintf("app-%d-worker", app))
}

// addTrials adds a trial to every tenth override. Each trial ends at another time.
func (f *largeFleet) addTrials() {
	end := time.Now().Add(24 * time.Hour).Truncate(time.Second)
	for i := 0; i < len(f.overrides); i += 10 {
		f.overrides[i].Trial = &dynconfig.Trial{Value: new("55000"), Until: end.Add(time.Duration(i) * time.Second)}
	}
}

// publish stores the overrides, and reports every client as having applied them.
func (f *largeFleet) publish() {
	_, err := f.admin.SetOverrides(f.Context(), admin.Change{}, f.overrides...)
	require.NoError(f, err)
	stored, err := f.admin.Overrides(f.Context())
	require.NoError(f, err)
	configs, _ := sensitive.Filter(pushconfig.Defaults(pushconfig.Consumer)...)
	for i := range f.clients {
		app := i / clientsPerApplication
		entity := entityOfApplication(app)
		id, _ := entity.ClientID()
		r := &pushconfig.Report{
			Version: pushconfig.ReportVersion, Cluster: stored.Header.Cluster, Instance: fmt.Sprintf("%036d", i),
			User: entity.User(), ClientID: id, Group: id, Member: fmt.Sprint("member-", i), Host: fmt.Sprint("host-", i),
			Kind: pushconfig.Consumer, Software: "kgo/v1.22.4", ApplicationName: id, Since: time.Now().Add(-time.Hour),
			IntervalMillis: time.Hour.Milliseconds(), Configs: configs, Accepts: dynconfig.Keys(),
			Limits: pushconfig.Limits{MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 300_000, MaxHeartbeatMillis: 3000},
		}
		if f.hasDistinctIDs {
			r.ClientID += fmt.Sprint("-", i)
		}
		if app < len(f.overrides) {
			r.Overrides = dynconfig.Decide(r, f.overrides[app:app+1], time.Now()).States
		}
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

// run returns the cheaper of two runs.
func (f *largeFleet) run(args ...string) (best usage) {
	for range 2 {
		if u := f.measure(args, func() bool { return false }); best.cpu == 0 || u.cpu < best.cpu {
			best = u
		}
	}
	return best
}

// serve runs the web UI until it lists every client.
func (f *largeFleet) serve() usage {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(f, err)
	addr := listener.Addr().String()
	require.NoError(f, listener.Close())
	return f.measure([]string{"serve", "--no-auth", "--listen", addr}, func() bool {
		resp, err := http.Get("http://" + addr + "/api/overview")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		var overview struct{ Clients, Skipped int }
		return json.NewDecoder(resp.Body).Decode(&overview) == nil && overview.Clients+overview.Skipped >= f.clients
	})
}

// measure runs the command until it exits, and interrupts it once isDone returns true.
func (f *largeFleet) measure(args []string, isDone func() bool) (u usage) {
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
			const exitViolation = 5
			require.Contains(f, []int{0, exitViolation}, cmd.ProcessState.ExitCode(), "%v: %s", err, &stderr)
			u.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			u.out = stdout.String()
			return u
		case <-time.After(20 * time.Millisecond):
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
