package outage

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/internal/timex"
)

func TestRaisingAcksKeepsRecordsWhenTheLeaderDies(t *testing.T) {
	const leader, follower1, follower2 = 1, 2, 3
	c := startCluster(t)
	c.createTopic("plain", leader, follower1, follower2)
	c.createTopic("raised", leader, follower1, follower2)
	plain := &producer{Client: c.newBareClient(producerOpts("plain", "plain")...), t: t, topic: "plain"}
	raised, cl := c.newProducer("raised", "raised")
	c.mustRun("alter --client-id raised --set acks=all --yes")
	c.await("the producer has the override", func() bool { _, ok := cl.Status().Override("acks"); return ok })
	for _, p := range []*producer{plain, raised} {
		p.send(1000)
		require.Zero(t, c.countLost(p))
	}
	c.awaitInSync(3, "plain", "raised")

	// A paused follower still receives the response to its last fetch, so send many requests.
	require.NoError(t, c.Pause(follower1))
	require.NoError(t, c.Pause(follower2))
	for range 20 {
		raised.send(50)
		plain.send(50)
		plain.flush()
	}
	require.NoError(t, c.Kill(leader))
	require.NoError(t, c.Resume(follower1))
	require.NoError(t, c.Resume(follower2))

	plainLost, raisedLost := c.countLost(plain), c.countLost(raised)
	t.Logf("of 1000 records sent while the followers lagged, acks=1 lost %d and the override lost %d", plainLost, raisedLost)
	assert.Positive(t, plainLost)
	assert.Zero(t, raisedLost)
}

func TestAnOperatorEndsAnOutageThatAnOverrideCauses(t *testing.T) {
	c := startCluster(t)
	describe, lower, restore := recoveryCommands(t)
	c.createTopic("orders", 1, 2)
	p, cl := c.newProducer("orders-api", "orders")
	stop := p.sendRegularly()

	// With one broker down, the application's topic lacks a replica, but overrides can still be changed.
	require.NoError(t, c.Kill(2))
	c.awaitInSync(1, "orders")
	c.awaitInSync(2, "_kcfg_clients", "_kcfg_dynamic_configs", "__transaction_state")
	c.awaitReport(cl)
	c.awaitProgress(p)
	out, code := c.run("alter --client-id orders-api --set acks=all --yes --watch")
	require.Equal(t, 2, code)
	assert.Contains(t, out, "NOT_ENOUGH_REPLICAS")
	assert.Contains(t, out, "recovery.md")
	_, acknowledged := p.counts()

	// With two brokers down, reports must still arrive.
	require.NoError(t, c.Kill(3))
	c.awaitInSync(1, "_kcfg_clients", "_kcfg_dynamic_configs")
	c.awaitReport(cl)
	out, code = c.run("status")
	require.Equal(t, 2, code)
	assert.Contains(t, out, "failing")
	assert.Contains(t, out, "NOT_ENOUGH_REPLICAS")
	connection := " --bootstrap-server " + strings.Join(c.Addrs(), ",") + "\n"
	assert.Contains(t, out, "topic orders has 1 of 2 replicas in sync and needs 2:\n    kcfg "+lower+connection)
	assert.Contains(t, c.mustRun("undo --client-id orders-api --dry-run"), "_kcfg_dynamic_configs has 1 of 3 replicas in sync and needs 2")
	_, stillAcknowledged := p.counts()
	require.Equal(t, acknowledged, stillAcknowledged, "the producer has stopped")

	assert.Contains(t, c.mustRun(describe), "min.insync.replicas")
	c.mustRun(lower + " --dry-run")
	assert.Contains(t, c.mustRun(lower+" --yes"), "kcfg "+restore+connection, "the printed command reverts the change")
	c.awaitProgress(p)
	c.await("the override is applied again", func() bool {
		out, code := c.run("status")
		return code == 0 && strings.Contains(out, "applied by 1 of 1")
	})

	require.NoError(t, c.Restart(t.Context(), 2))
	c.awaitInSync(2, "orders")
	c.mustRun(restore + " --yes")
	c.awaitProgress(p)
	stop()
	assert.Zero(t, c.countLost(p))
}

func TestStatusFailsWhileAnOutageStopsTheReports(t *testing.T) {
	c := startCluster(t)
	c.createTopic("orders", 1, 2, 3)
	// A leader that is elected with too few replicas may never commit its last record. It then refuses to list offsets.
	c.moveLeaders("_kcfg_clients")
	c.mustRun("alter --topic _kcfg_clients --set min.insync.replicas=2 --yes")
	p, cl := c.newProducer("orders-api", "orders")
	stop := p.sendRegularly()
	c.awaitReport(cl)
	const raiseAcks = "alter --client-id orders-api --set acks=all --yes --watch"
	c.mustRun(raiseAcks)
	exitsWith := func(want int, text string) func() bool {
		return func() bool {
			out, code := c.run("status")
			return code == want && strings.Contains(out, text)
		}
	}

	require.NoError(t, c.Kill(2))
	c.awaitInSync(2, "orders", "_kcfg_clients", "_kcfg_dynamic_configs")
	c.await("one missing replica is no problem", exitsWith(0, "applied by 1 of 1"))

	require.NoError(t, c.Kill(3))
	c.awaitInSync(1, "orders", "_kcfg_clients", "_kcfg_dynamic_configs")
	c.await("the stuck producer is no longer listed", func() bool {
		out, _ := c.run("status")
		return strings.Contains(out, "client matches")
	})
	for _, line := range []string{"status", "status --watch", raiseAcks} {
		out, code := c.run(line)
		assert.Equal(t, 4, code, line)
		assert.Contains(t, out, "_kcfg_clients has 1 of 3 replicas in sync and needs 2", line)
	}

	const lower = "alter --topic=_kcfg_clients --set min.insync.replicas=1"
	c.await("status gives the remedy", exitsWith(4, "kcfg "+lower))
	c.mustRun(lower + " --yes")
	c.await("the producer reports its failure", exitsWith(2, "NOT_ENOUGH_REPLICAS"))

	require.NoError(t, c.Restart(t.Context(), 2))
	c.awaitProgress(p)
	stop()
}

// The broker unpacks the native library of zstd into its temporary directory. Its gzip needs no such library.
func TestACodecThatTheBrokerCannotLoadIsFailing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	c := startClusterWith(t, kafkatest.Options{Nodes: 1, JVMFlags: []string{"-Djava.io.tmpdir=" + filepath.Join(file, "tmp")}})
	c.createTopic("orders", 1)
	p, cl := c.newProducer("orders-api", "orders", kgo.ProducerBatchCompression(kgo.NoCompression()))
	p.padding = strings.Repeat(" order", 100)
	p.sendRegularly()
	c.awaitProgress(p)
	c.awaitReport(cl)

	const setCodec = "alter --client-id orders-api --yes --watch --set compression.type="
	out, code := c.run(setCodec + "zstd")
	assert.Equal(t, 2, code)
	assert.Contains(t, out, "is failing with UNKNOWN_SERVER_ERROR for topic orders")
	c.mustRun(setCodec + "gzip")
	c.awaitProgress(p)
}

var rolling = flag.Bool("rolling", false, "also test a rolling restart, which takes about two minutes")

func TestAHealthyRollingRestartIsNeverFailing(t *testing.T) {
	if !*rolling {
		t.Skip("needs -rolling")
	}
	c := startCluster(t)
	c.createTopic("orders", 1, 2, 3)
	p, cl := c.newProducer("orders-api", "orders", kgo.MaxProduceRequestsInflightPerBroker(20))
	p.padding = strings.Repeat(" order", 100)
	stop := p.sendRegularly()
	c.awaitProgress(p)
	c.awaitReport(cl)
	c.mustRun("alter --client-id orders-api --set acks=all --set compression.type=zstd --yes --watch")

	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		for timex.Sleep(ctx, 10*time.Millisecond) {
			for _, o := range cl.Status().Overrides {
				if !assert.Empty(t, o.Problem, o.Key) {
					return
				}
			}
		}
	})
	for node := 1; node <= 3; node++ {
		require.NoError(t, c.Stop(node))
		c.awaitProgress(p)
		assert.NotContains(t, c.mustRun("status"), "replicas")
		assert.NotContains(t, c.mustRun("undo --client-id orders-api --dry-run"), "replicas")
		require.NoError(t, c.Restart(t.Context(), node))
		c.awaitInSync(3, "orders", "_kcfg_clients", "_kcfg_dynamic_configs")
	}
	stop()
	assert.Zero(t, c.countLost(p))
}

// recoveryCommands returns the arguments of the commands in the numbered steps of the recovery page.
func recoveryCommands(t *testing.T) (describe, lower, restore string) {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/recovery.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Replicas are missing\n")
	section, _, _ = strings.Cut(section, "\n#")
	commands := regexp.MustCompile(`(?m)^ +kcfg (.*)`).FindAllStringSubmatch(section, -1)
	require.Len(t, commands, 3)
	return commands[0][1], commands[1][1], commands[2][1]
}

// sendRegularly sends ten records per second, until stop is called or the test ends.
func (p *producer) sendRegularly() (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
			p.send(1)
		}
	})
	stop = func() {
		cancel()
		sending.Wait()
	}
	p.t.Cleanup(stop)
	return stop
}

// awaitProgress waits until the brokers have acknowledged the producer's backlog and a new record.
func (c *cluster) awaitProgress(p *producer) {
	c.t.Helper()
	sent, _ := p.counts()
	c.await("the producer writes", func() bool { _, acknowledged := p.counts(); return acknowledged > sent })
}

// awaitReport waits until the client has polled and reported again.
func (c *cluster) awaitReport(cl *client.Client) {
	c.t.Helper()
	now := time.Now()
	c.await("the client syncs", func() bool { s := cl.Status(); return s.Reported.After(now) && s.Polled.After(now) })
	c.t.Logf("the client synced after %v", time.Since(now).Round(time.Second))
}
