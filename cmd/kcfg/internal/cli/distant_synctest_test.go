//go:build synctests

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// withRoundTrip returns a fixture in which each request is delayed.
func (fx *fixture) withRoundTrip(delay time.Duration) *fixture {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(dialFunc)
	return fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		return delayedConn{conn, delay}, err
	}))
}

// repeatReport writes a report now and after each pause, until the test ends. Partition 0 is read first, so its
// reports are the oldest at the end of a read.
func (fx *fixture) repeatReport(r pushconfig.Report, partition int32, pause time.Duration) {
	value, err := json.Marshal(r)
	require.NoError(fx, err)
	cl, err := kgo.NewClient(fx.withOpts(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())).clientOpts...)
	require.NoError(fx, err)
	var wg sync.WaitGroup
	fx.Cleanup(wg.Wait)
	wg.Go(func() {
		defer cl.Close()
		for ok := true; ok; ok = timex.Sleep(fx.Context(), pause) {
			cl.ProduceSync(fx.Context(), &kgo.Record{
				Topic: "_kcfg_clients", Partition: partition, Key: []byte(r.Instance), Value: value, Timestamp: time.Now().Add(fx.clockOffset),
			})
		}
	})
}

func withTwoSecondInterval(r *pushconfig.Report) { r.IntervalMillis = 2000 }

func TestTheREADMEsFirstOverrideWorksOnADistantCluster(t *testing.T) {
	for _, delay := range []time.Duration{80 * time.Millisecond, 150 * time.Millisecond, 250 * time.Millisecond} {
		for run := range 2 { // a client's partition is random
			t.Run(fmt.Sprint(delay, " ", run), func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.Cleanup(func() { time.Sleep(time.Minute) }) // lets the delayed requests end
					distant := fx.withRoundTrip(delay)
					succeed := func(line string) string {
						r := distant.runLine(line)
						require.Equal(fx, exitOK, r.code, "%s\n%s%s", line, r.out, r.err)
						return r.out
					}
					succeed("setup --interval 2s")
					topic := fx.newReplicatedTopic("healthy", 1, kerr.NotEnoughReplicas)
					producer := fx.newLeaderAckProducer(kgo.ClientID("orders-api"))
					fx.produceEvery(producer, topic, time.Second, time.Minute)
					consumer, err := client.New(fx.withOpts(kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic.name)).clientOpts)
					require.NoError(fx, err)
					defer consumer.Close()
					time.Sleep(10 * time.Second)

					assert.Regexp(fx, `billing .* reporting .*\norders-api .* reporting `, succeed("clients"))
					for _, change := range []string{"orders-api --set acks=all", "billing --set session.timeout.ms=60000"} {
						assert.Contains(fx, succeed("alter --client-id "+change+" --yes --watch"), "applied by 1 of 1 client")
					}
					assert.Equal(fx, "60000", consumer.Status().Effective["session.timeout.ms"])
					succeed("undo LAST --yes --watch")
					assert.Equal(fx, "45000", consumer.Status().Effective["session.timeout.ms"])
					assert.Equal(fx, "all", producer.Status().Effective["acks"])
				})
			})
		}
	}
}

func TestASlowReadMeasuresAgesAtItsStartByTheBrokersClock(t *testing.T) {
	for name, read := range map[string]func(*admin.Client, context.Context) (admin.Reports, error){
		"Reports": (*admin.Client).Reports,
		"Follower": func(a *admin.Client, ctx context.Context) (admin.Reports, error) {
			follower := a.Follow()
			defer follower.Close()
			reports, _, err := follower.Read(ctx)
			return reports, err
		},
	} {
		for _, offset := range []time.Duration{-3 * time.Hour, 0, 3 * time.Hour} {
			withCluster(t, func(fx *fixture) {
				fx.shiftBrokersClock(offset)
				fx.mustRunLine("setup --interval 2s")
				fx.repeatReport(newReport("healthy", withTwoSecondInterval), 0, 2*time.Second)
				for _, instance := range []string{"expired", "silent"} {
					fx.produceReports(newReport(instance, withTwoSecondInterval))
					time.Sleep(4500 * time.Millisecond)
				}
				cl, err := kgo.NewClient(fx.withRoundTrip(250 * time.Millisecond).clientOpts...)
				require.NoError(fx, err)
				defer cl.Close()
				a, err := admin.New(cl)
				require.NoError(fx, err)

				began := time.Now()
				reports, err := read(a, fx.Context())
				require.NoError(fx, err)
				require.Greater(fx, time.Since(began), 8*time.Second)
				isSilent := make(map[string]bool)
				for i := range reports.Clients {
					isSilent[reports.Clients[i].Instance] = reports.Clients[i].Silent
				}
				assert.Equal(fx, map[string]bool{"healthy": false, "silent": true}, isSilent, "%s, %v", name, offset)
				assert.WithinDuration(fx, time.Now().Add(offset), a.Now(), time.Second)
			})
		}
	}
}

func TestMaxClientsCountsEveryClientOnADistantCluster(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 2s")
		for partition := range int32(reportPartitions) {
			fx.repeatReport(producerReport(fmt.Sprint(partition), withTwoSecondInterval), partition, 2*time.Second)
		}
		r := fx.withRoundTrip(250 * time.Millisecond).runLine("alter --user alice --set acks=all --yes --max-clients 11")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "the change affects 12 clients")
	})
}

func TestStatusFailsForAFailingProducerOnADistantCluster(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 2s")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target --yes")
		failing := producerReport("rejected", rejectedOn("orders"))
		withTwoSecondInterval(&failing)
		fx.repeatReport(failing, 0, 2*time.Second)
		r := fx.withRoundTrip(250 * time.Millisecond).runLine("status")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, "1 failing")
	})
}

func TestAReadOfMinutesDoesNotTakeAFailingProducerForReplaced(t *testing.T) {
	for _, line := range []string{"status", "status --watch", "show rejected"} {
		for pause, isFailing := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup")
				fx.mustRunLine("alter --user alice --set acks=all --force unknown-target --yes")
				fx.repeatReport(producerReport("rejected", rejectedOn("orders")), 0, pause)
				fx.repeatReport(producerReport("healthy", withAcksAll("")), reportPartitions-1, time.Minute)
				time.Sleep(3 * time.Minute)
				began := time.Now()
				r := fx.withRoundTrip(4 * time.Second).runLine(line + " --timeout 10m")
				assert.Greater(fx, time.Since(began), 3*time.Minute)
				assert.NotEmpty(fx, r.out, r.err)
				assert.Equal(fx, isFailing, strings.Contains(r.out, "failing"), "%s\n%s", line, r.out)
				time.Sleep(time.Minute) // lets the delayed requests end
			})
		}
	}
}

func TestASilentBrokerHidesNoClientOfAnotherBroker(t *testing.T) {
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
		require.NoError(c, c.kfake.MoveTopicPartition("_kcfg_clients", 1, otherNode))
		c.withOpts(kgo.Dialer(c.network.DialContext)).repeatReport(producerReport("healthy", withTwoSecondInterval), 0, 2*time.Second)
		time.Sleep(time.Second)
		for name, dial := range silences {
			r := c.runDuring(dial, "clients")
			assert.Contains(c, r.err, "some clients are missing", name)
			assert.Regexp(c, ` producer .* reporting `, r.out, name)
		}
	})
}

// withDistantClients calls fn with a round trip of 250 ms, after a setup and a report in every partition. The last client
// uses an override if usesOverride is set.
func withDistantClients(t *testing.T, usesOverride bool, fn func(distant *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.Cleanup(func() { time.Sleep(time.Minute) }) // lets the delayed requests end
		fx.mustRunLine("setup --reports-only")
		for partition := range int32(reportPartitions) {
			r := producerReport(fmt.Sprint(partition), nil)
			if usesOverride && partition == reportPartitions-1 {
				withAcksAll("")(&r)
			}
			fx.repeatReport(r, partition, time.Minute)
		}
		time.Sleep(time.Second)
		fn(fx.withRoundTrip(250 * time.Millisecond))
	})
}

func TestRestoreSeesAnOverrideInUseOnADistantCluster(t *testing.T) {
	withDistantClients(t, true, func(distant *fixture) {
		r := distant.runLine("restore --yes --interval 5m " + distant.writeTempFile(emptyBackup))
		assert.Contains(t, r.err, "add --force lost-overrides")
	})
}

func TestSetupAddsTheOverridesTopicOnADistantCluster(t *testing.T) {
	withDistantClients(t, false, func(distant *fixture) {
		r := distant.runLine("setup")
		assert.Equal(t, exitOK, r.code, r.err)
	})
}
