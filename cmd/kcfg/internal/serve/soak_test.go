//go:build soak

package serve

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// TestSoakAFleetIsServed runs the server in a separate process while the clients of a simulated fleet report.
// It logs the server's latency and memory use, and enforces limits on both for 10,000 clients.
func TestSoakAFleetIsServed(t *testing.T) {
	for _, n := range []int{10_000, 100_000} {
		t.Run(fmt.Sprint(n), func(t *testing.T) { soak(t, n, n == 10_000) })
	}
}

func soak(t *testing.T, clients int, enforceLimits bool) {
	t.Helper()
	b, err := fakebroker.New()
	require.NoError(t, err)
	defer b.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("_kcfg_clients"), kgo.MaxBufferedRecords(clients),
		kgo.ProducerBatchMaxBytes(pushconfig.MaxReport)) // the topic rejects large batches
	require.NoError(t, err)
	defer cl.Close()
	adm, err := admin.New(cl)
	require.NoError(t, err)
	_, err = adm.Setup(t.Context(), admin.Setup{Interval: 5 * time.Minute})
	require.NoError(t, err)
	all, _ := simulateFleet(clients, time.Now())
	report := func(i int) {
		value, err := json.Marshal(all[i].Report)
		require.NoError(t, err)
		cl.Produce(t.Context(), &kgo.Record{Key: []byte(all[i].Instance), Value: value}, nil)
	}
	for i := range all {
		report(i)
	}
	require.NoError(t, cl.Flush(t.Context()))

	start := time.Now()
	cmd := exec.CommandContext(t.Context(), os.Args[0], serveArg, b.Addrs()[0])
	cmd.Env = append(os.Environ(), "GOGC=100") // measure with Go's default, and not with that of testenv.SaveCPU
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	defer func() { assert.NoError(t, errors.Join(in.Close(), cmd.Wait())) }()
	url, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	url = strings.TrimSpace(url)
	get := func(path string) string {
		resp, err := http.Get(url + path)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		require.Equal(t, 200, resp.StatusCode, "%s: %s", path, body)
		return string(body)
	}
	tick := time.NewTicker(30 * time.Millisecond) // 10,000 clients send 33 reports a second
	defer tick.Stop()
	var overviewJSON struct{ Clients int }
	// Wait for 90% of the clients, not for all. admin.Client skips the reports that exceed its memory limit of
	// roughly 100,000 reports, so the larger fleet may never appear in full.
	for ; overviewJSON.Clients < clients*9/10; <-tick.C {
		require.NoError(t, json.Unmarshal([]byte(get("/api/overview")), &overviewJSON))
	}
	get("/")
	timeToFirstPage := time.Since(start)

	paths := []string{
		"/", "/applications", "/applications?q=orders", "/applications?q=acks+%3D%3D+%221%22", "/applications?sort=owner&from=51", "/application?id=" + all[7].ClientID,
		"/application?instance=" + all[9].Instance, "/keys", "/key?key=linger.ms", "/rules", "/groups", "/metrics", "/api/clients?q=producer", "/api/keys?q=billing",
	}
	var latencies []time.Duration
	slowest := make(map[string]time.Duration)
	for i := range 1000 {
		<-tick.C
		report(rand.IntN(clients))
		path := paths[i%len(paths)]
		begin := time.Now()
		get(path)
		d := time.Since(begin)
		latencies = append(latencies, d)
		slowest[path] = max(slowest[path], d)
	}
	slices.Sort(latencies)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
	require.NoError(t, err)
	var peakKiB int
	_, err = fmt.Sscan(regexp.MustCompile(`VmHWM:\s+(\d+)`).FindStringSubmatch(string(status))[1], &peakKiB)
	require.NoError(t, err)
	p99 := latencies[len(latencies)*99/100]
	t.Logf("%d clients: first full page after %v; then half of the answers within %v, 99%% within %v, the slowest %v; at most %d MiB of memory",
		overviewJSON.Clients, timeToFirstPage.Round(time.Millisecond), latencies[len(latencies)/2].Round(time.Microsecond), p99.Round(time.Microsecond), latencies[len(latencies)-1].Round(time.Microsecond), peakKiB>>10)
	t.Log(slowest)
	if enforceLimits {
		assert.Equal(t, clients, overviewJSON.Clients)
		assert.Less(t, timeToFirstPage, 2*time.Second)
		assert.Less(t, p99, 50*time.Millisecond)
		assert.Less(t, peakKiB, 200<<10)
	}
}
