package outage

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

// waitTimeout limits every wait. The tests take real time, because Kafka does.
const waitTimeout = 2 * time.Minute

// cluster is a Kafka cluster on which kcfg setup has run.
type cluster struct {
	*kafkatest.Cluster
	t       *testing.T
	kafka   *kgo.Client
	command string // the path of kcfg
}

// startCluster starts three brokers with the usual production settings.
func startCluster(t *testing.T) *cluster {
	t.Helper()
	return startClusterWith(t, kafkatest.Options{SeparateController: true, Config: map[string]string{
		"min.insync.replicas":       "2",
		"broker.session.timeout.ms": "9000", // Kafka's default, which outlasts a pause
	}})
}

func startClusterWith(t *testing.T, opts kafkatest.Options) *cluster {
	t.Helper()
	version, requested := kafkatest.RequestedVersion()
	if !requested {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	c := &cluster{t: t, command: filepath.Join(t.TempDir(), "kcfg")}
	out, err := exec.Command("go", "build", "-o", c.command, "../..").CombinedOutput()
	require.NoError(t, err, "%s", out)

	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute) // includes downloading Kafka
	defer cancel()
	opts.Version = version
	c.Cluster, err = kafkatest.Start(ctx, opts)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	c.kafka = c.newBareClient()
	c.mustRun("setup --interval 2s")
	require.NoError(t, c.AwaitTopic(ctx, "_kcfg_clients"))
	require.NoError(t, c.AwaitTopic(ctx, "_kcfg_dynamic_configs"))
	return c
}

// run runs kcfg with the arguments in line.
func (c *cluster) run(line string) (out string, code int) {
	cmd := exec.CommandContext(c.t.Context(), c.command, append(strings.Fields(line), "--bootstrap-server", strings.Join(c.Addrs(), ","))...)
	began := time.Now()
	text, _ := cmd.CombinedOutput()
	c.t.Logf("$ kcfg %s (%v)\n%.1000s", line, time.Since(began).Round(time.Second/10), text)
	return string(text), cmd.ProcessState.ExitCode()
}

func (c *cluster) mustRun(line string) string {
	c.t.Helper()
	out, code := c.run(line)
	require.Zero(c.t, code, out)
	return out
}

func (c *cluster) await(description string, condition func() bool) {
	c.t.Helper()
	require.Eventually(c.t, condition, waitTimeout, 500*time.Millisecond, description)
}

// createTopic creates a topic with one partition, which the first replica leads.
func (c *cluster) createTopic(name string, replicas ...int32) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	resp, err := req.RequestWith(c.t.Context(), c.kafka)
	require.NoError(c.t, err)
	require.NoError(c.t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	require.NoError(c.t, c.AwaitTopic(c.t.Context(), name))
}

// moveLeaders makes broker 1 the leader of each partition of a topic that has a replica on all three brokers.
func (c *cluster) moveLeaders(topic string) {
	c.t.Helper()
	ctx, adm := c.t.Context(), kadm.NewClient(c.kafka)
	metadata, err := adm.Metadata(ctx, topic)
	require.NoError(c.t, err)
	var order kadm.AlterPartitionAssignmentsReq
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) { order.Assign(topic, p.Partition, []int32{1, 2, 3}) })
	assigned, err := adm.AlterPartitionAssignments(ctx, order)
	require.NoError(c.t, err)
	require.NoError(c.t, assigned.Error())

	c.await("broker 1 leads each partition", func() bool {
		_, electErr := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, metadata.Topics.TopicsSet())
		now, err := adm.Metadata(ctx, topic)
		done := electErr == nil && err == nil && now.Topics.Error() == nil
		now.Topics.EachPartition(func(p kadm.PartitionDetail) { done = done && p.Leader == 1 })
		return done
	})
}

// awaitInSync waits until each partition of the topics has n replicas in sync.
func (c *cluster) awaitInSync(n int, topics ...string) {
	c.t.Helper()
	c.await("the number of in-sync replicas changes", func() bool {
		metadata, err := kadm.NewClient(c.kafka).Metadata(c.t.Context(), topics...)
		done := err == nil && metadata.Topics.Error() == nil
		metadata.Topics.EachPartition(func(p kadm.PartitionDetail) { done = done && len(p.ISR) == n })
		return done
	})
}

func (c *cluster) newBareClient(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addrs()...), kgo.MetadataMinAge(250*time.Millisecond))...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

// producer sends numbered records, and remembers which were acknowledged.
type producer struct {
	*kgo.Client
	t     *testing.T
	topic string

	padding string // added to each record, so that it can be compressed

	mu           sync.Mutex
	sent         int
	acknowledged []string
}

func producerOpts(clientID, topic string) []kgo.Opt {
	return []kgo.Opt{
		kgo.ClientID(clientID), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0),
		kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(),
	}
}

// newProducer creates a producer that is configured with acks=1 and accepts overrides.
func (c *cluster) newProducer(clientID, topic string, opts ...kgo.Opt) (*producer, *client.Client) {
	cl, err := client.New(append(slices.Concat(producerOpts(clientID, topic), opts), kgo.SeedBrokers(c.Addrs()...)),
		client.AcceptOverrides(dynconfig.Acks, dynconfig.CompressionType))
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	require.NoError(c.t, cl.Refresh(c.t.Context()))
	return &producer{Client: cl.Client, t: c.t, topic: topic}, cl
}

// send produces n records without waiting for the brokers.
func (p *producer) send(n int) {
	for range n {
		p.mu.Lock()
		p.sent++
		value := strconv.Itoa(p.sent) + p.padding
		p.mu.Unlock()
		p.Produce(context.Background(), kgo.StringRecord(value), func(_ *kgo.Record, err error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if err == nil {
				p.acknowledged = append(p.acknowledged, value)
			}
		})
	}
}

// flush waits until every record that was sent is acknowledged.
func (p *producer) flush() {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), waitTimeout)
	defer cancel()
	require.NoError(p.t, p.Flush(ctx))
	sent, acknowledged := p.counts()
	require.Equal(p.t, sent, acknowledged, "no record fails")
}

func (p *producer) counts() (sent, acknowledged int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent, len(p.acknowledged)
}

// countLost returns how many of the acknowledged records a consumer does not receive.
func (c *cluster) countLost(p *producer) (lost int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	p.flush()
	const last = "last"
	require.NoError(c.t, p.ProduceSync(ctx, kgo.StringRecord(last)).FirstErr())
	consumer := c.newBareClient(kgo.ConsumeTopics(p.topic))
	defer consumer.Close()
	received := make(map[string]bool)
	for !received[last] {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { received[string(r.Value)] = true })
		require.NoError(c.t, ctx.Err())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, value := range p.acknowledged {
		if !received[value] {
			lost++
		}
	}
	return lost
}
