//go:build synctests

package cli

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The brokers of a silentCluster.
const (
	leaderNode      = iota // leads both topics
	coordinatorNode        // coordinates the transactions
	otherNode              // has nothing of kcfg's
)

// silences are the ways in which a listed broker fails to answer.
var silences = map[string]dialFunc{
	"refuses": new(memnet.Network).DialContext,
	"mute":    dialMute,
	"hangs up": func(context.Context, string, string) (net.Conn, error) {
		local, remote := net.Pipe()
		go func() {
			_, _ = remote.Read(make([]byte, 1<<10))
			_ = remote.Close()
		}()
		return local, nil
	},
	"drops packets": func(ctx context.Context, network, _ string) (net.Conn, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(10 * time.Second): // kgo's dial timeout
			return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
		}
	},
}

// silentCluster has three brokers, one override and one reporting client.
type silentCluster struct {
	*fixture
	network *memnet.Network
	addrs   []string
	dialers sync.Map // replaces the dialer of an address
}

// withSilentCluster runs fn on a cluster in which groupNode coordinates the client's group. kgo seeds its choice of
// brokers with the clock, so each run starts at another time.
func withSilentCluster(t *testing.T, run int, groupNode int32, fn func(*silentCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Duration(run) * 7919 * time.Microsecond)
		c := &silentCluster{network: &memnet.Network{Latency: 5 * time.Millisecond}}
		fake, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.ListenFn(c.network.Listen))
		require.NoError(t, err)
		t.Cleanup(fake.Close)
		c.addrs = fake.ListenAddrs()
		c.fixture = &fixture{t, fake, []kgo.Opt{kgo.SeedBrokers(c.addrs[leaderNode]), kgo.Dialer(c.dial)}, 0}
		c.mustRun("setup")
		c.lead(leaderNode, "_kcfg_clients", "_kcfg_dynamic_configs")
		for fake.CoordinatorFor("_kcfg_dynamic_configs") != coordinatorNode {
			fake.RehashCoordinators()
		}
		group := "billing"
		for i := 0; fake.CoordinatorFor(group) != groupNode; i++ {
			group = fmt.Sprint("billing-", i)
		}
		c.produceReports(newReport("one", func(r *pushconfig.Report) { r.Group, r.IntervalMillis = group, 3_600_000 }))
		c.mustRunLine(alterHeartbeat)
		fn(c)
	})
}

func (c *silentCluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if dial, ok := c.dialers.Load(addr); ok {
		return dial.(dialFunc)(ctx, network, addr)
	}
	return c.network.DialContext(ctx, network, addr)
}

func (c *silentCluster) lead(node int32, topics ...string) {
	for _, topic := range topics {
		for _, p := range c.kfake.PartitionInfos(topic) {
			require.NoError(c, c.kfake.MoveTopicPartition(topic, p.Partition, node))
		}
	}
}

// silentResult is the result of a command, its duration, and how many changes it has added to the history.
type silentResult struct {
	runResult
	took    time.Duration
	changes int
}

// runDuring runs a command while dial replaces the connections to otherNode.
func (c *silentCluster) runDuring(dial dialFunc, line string) (r silentResult) {
	countChanges := func() int { return strings.Count(c.mustRunLine("history -o json"), `"id":`) }
	before, start := countChanges(), time.Now()
	c.dialers.Store(c.addrs[otherNode], dial)
	r.runResult = c.runLine(line)
	r.took = time.Since(start)
	c.dialers.Clear()
	r.changes = countChanges() - before
	return r
}

func (r silentResult) assertStored(t *testing.T, within time.Duration) {
	t.Helper()
	assert.Equal(t, exitOK, r.code, r.err)
	assert.Equal(t, 1, r.changes)
	assert.LessOrEqual(t, r.took, within)
}

func TestEveryChangeIsStoredWhileAnUnneededBrokerIsSilent(t *testing.T) {
	run := 0
	for _, command := range []string{"alter", "quota and override", "apply", "undo", "confirm", "suspend", "resume"} {
		for _, silence := range slices.Sorted(maps.Keys(silences)) {
			run++
			t.Run(command+"/"+silence, func(t *testing.T) {
				withSilentCluster(t, run, leaderNode, func(c *silentCluster) {
					r := c.runDuring(silences[silence], countingCommands[command](c.fixture)+" --yes --max-clients 1")
					r.assertStored(c.T, 20*time.Second) // each discovery can take 2 seconds
				})
			})
		}
	}
}

func TestSuspendAndResumeWorkWhileTheLeaderOfTheReportsIsSilent(t *testing.T) {
	for silence, dial := range silences {
		t.Run(silence, func(t *testing.T) {
			withSilentCluster(t, 0, otherNode, func(c *silentCluster) {
				c.lead(otherNode, "_kcfg_clients")
				for range 3 {
					c.runDuring(dial, "suspend --yes").assertStored(c.T, 10*time.Second)
					c.runDuring(dial, "resume --yes").assertStored(c.T, 16*time.Second)
				}

				r := c.runDuring(dial, "undo LAST --yes")
				assert.Equal(c, exitUnreliablePlan, r.code, r.err)
				assert.Zero(c, r.changes)

				c.dialers.Store(c.addrs[otherNode], dial)
				prompted := c.runInteractive(strings.NewReader("yes\n"), "undo")
				assert.Equal(c, exitOK, prompted.code, prompted.err)
				assert.Contains(c, prompted.err, "some clients are missing")
			})
		})
	}
}

func TestAnUnknownTargetIsExplainedByUnreadReportsBeforeASuggestion(t *testing.T) {
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
		const (
			alter  = "alter --client-id order --set heartbeat.interval.ms=1000"
			caveat = "some reports could not be read"
		)
		file := c.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: alice, clientId: order, key: acks, value: all}]}")
		own := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: []byte("one")}, 12)
		require.NoError(c, c.kfake.MoveTopicPartition("_kcfg_clients", int32(own+1)%12, otherNode))
		run := func(line string) runResult {
			return c.runInteractive(strings.NewReader("yes\n"), strings.Fields(line)...)
		}
		for _, line := range []string{alter, alter + " --user alice", "apply " + file} {
			c.dialers.Store(c.addrs[otherNode], silences["mute"])
			r := run(line)
			assert.Equal(c, exitFailed, r.code, r.err)
			assert.Regexp(c, caveat+".*did you mean .*orders", r.out+r.err)

			c.dialers.Clear()
			r = run(line)
			assert.Equal(c, exitFailed, r.code, r.err)
			assert.Contains(c, r.out+r.err, "did you mean")
			assert.NotContains(c, r.out+r.err, caveat)
		}
	})
}

// delayedConn delays each request.
type delayedConn struct {
	net.Conn
	delay time.Duration
}

func (c delayedConn) Write(b []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(b)
}

func TestAChangeGetsPastASlowLeaderWithEnoughTimeout(t *testing.T) {
	for _, line := range []string{"suspend", "undo 2", "alter --user alice --set heartbeat.interval.ms=2500 --for 4h"} {
		withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
			c.lead(otherNode, "_kcfg_dynamic_configs")
			slow := func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := c.network.DialContext(ctx, network, addr)
				return delayedConn{conn, 3 * time.Second}, err
			}
			r := c.runDuring(slow, line+" --yes --timeout 20s")
			assert.Equal(c, exitTimedOut, r.code, r.err)
			assert.Zero(c, r.changes)
			c.runDuring(slow, line+" --yes --timeout 1m").assertStored(c.T, 2*time.Minute)
			time.Sleep(time.Minute) // lets the delayed requests end
		})
	}
}

func TestSuspendPassesASilentBootstrapServer(t *testing.T) {
	for silence, dial := range silences {
		t.Run(silence, func(t *testing.T) {
			withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
				c.fixture = c.withOpts(kgo.SeedBrokers(c.addrs[otherNode], c.addrs[leaderNode]))
				c.runDuring(dial, "suspend --yes --max-clients 1").assertStored(c.T, 35*time.Second) // kgo tries the first seed for 20 seconds
			})
		})
	}
}

func TestASilentGroupCoordinatorStopsAChangeOnlyWithMaxClients(t *testing.T) {
	for silence, dial := range silences {
		t.Run(silence, func(t *testing.T) {
			withSilentCluster(t, 0, otherNode, func(c *silentCluster) {
				r := c.runDuring(dial, "undo LAST --yes --max-clients 5")
				assert.Equal(c, exitUnreliablePlan, r.code, r.err)
				assert.Zero(c, r.changes)

				c.runDuring(dial, "undo LAST --yes").assertStored(c.T, 25*time.Second)
				r = c.runDuring(dial, shortenSession+" --timeout 10s")
				r.assertStored(c.T, 20*time.Second)
				assert.Contains(c, r.err, "groups may have more members")
				assert.NotContains(c, r.err, "could not check for quotas")
			})
		})
	}
}

const shortenSession = "alter --user alice --set session.timeout.ms=30000 --yes"

func TestASlowCoordinatorStillCountsItsMembers(t *testing.T) {
	withSilentCluster(t, 0, otherNode, func(c *silentCluster) {
		for _, key := range []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe} {
			c.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				c.kfake.KeepControl()
				c.kfake.SleepControl(func() { time.Sleep(9 * time.Second) })
				return nil, nil, false
			})
		}
		r := c.runDuring(c.network.DialContext, shortenSession)
		r.assertStored(c.T, 30*time.Second)
		assert.Greater(c, r.took, 27*time.Second)
		assert.NotContains(c, r.err, "groups may have more members")
	})
}

func TestUnansweredQuotasDoNotUseUpTheTimeOfTheWrite(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.kfake.ControlKey(kmsg.DescribeClientQuotas.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			return nil, nil, true
		})
		r := fx.runLine(shortenSession)
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.err, "could not check for quotas")
		fx.mustRunLine("suspend --yes")
		start := time.Now()
		r = fx.runLine("resume --yes")
		assert.Less(fx, time.Since(start), 4*time.Second)
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.err, "could not check for quotas")
	})
}
