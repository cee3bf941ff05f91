//go:build synctests

package cli

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// newClientIn creates clients until one has an instance ID in the decile. It has acks=1 and the client ID orders.
func (fx *fixture) newClientIn(d decile, user string, more ...kgo.Opt) *client.Client {
	kopts := []kgo.Opt{kgo.ClientID("orders"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	for {
		cl, err := client.New(slices.Concat(kopts, more, fx.clientOpts), client.Principal(user))
		require.NoError(fx, err)
		if d.has(cl.Status().Instance) {
			fx.Cleanup(cl.Close)
			return cl
		}
		cl.Close()
	}
}

func (fx *fixture) startProducerIn(d decile, user string, more ...kgo.Opt) *client.Client {
	cl := fx.newClientIn(d, user, more...)
	fx.repeat(func() { cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}) })
	return cl
}

// startGroupIn starts the only member of a group whose name is in the decile.
func (fx *fixture) startGroupIn(d decile, user string) *client.Client {
	cl := fx.newClientIn(d, user, kgo.ConsumerGroup(d.name(user)), kgo.ConsumeTopics("orders"))
	go testcluster.Poll(cl.Client)
	return cl
}

// startThreeUsers sets up the cluster, and starts a client of alice, bob and carol. Canaries select them from 10%, 50% and 90%.
func (fx *fixture) startThreeUsers(start func(d decile, user string) *client.Client) []*client.Client {
	fx.mustRunLine("setup --interval 1m")
	clients := []*client.Client{start(0, "alice"), start(4, "bob"), start(8, "carol")}
	time.Sleep(time.Minute)
	return clients
}

func (fx *fixture) startThreeProducers() []*client.Client {
	return fx.startThreeUsers(func(d decile, user string) *client.Client { return fx.startProducerIn(d, user) })
}

// startPods starts a producer of alice for each decile, each in a process of its own, and waits for their reports.
func (fx *fixture) startPods(deciles ...decile) (started []*client.Client) {
	for _, d := range deciles {
		time.Sleep(1500 * time.Millisecond)
		timex.RestartProcess()
		started = append(started, fx.startProducerIn(d, "alice"))
	}
	time.Sleep(time.Minute)
	return started
}

func (fx *fixture) startMergedPod(instance string) *mergedPod {
	p := &mergedPod{fx: fx}
	p.report.Store(new(producerReport(instance, func(r *pushconfig.Report) { r.Host = instance })))
	p.update(func(*pushconfig.Report) {})
	fx.repeat(func() {
		if r := p.report.Load(); r != nil {
			fx.produceReports(*r)
		}
	})
	time.Sleep(time.Second)
	return p
}

func (fx *fixture) assertEffective(clients []*client.Client, key, want string) {
	fx.Helper()
	var got []string
	for _, cl := range clients {
		got = append(got, cl.Status().Effective[key])
	}
	assert.Equal(fx, want, strings.Join(got, ","))
}

func (fx *fixture) newPlugin(opts ...client.Option) *client.Plugin {
	p, err := client.NewPlugin(nil, append(opts, client.Principal("alice"))...)
	require.NoError(fx, err)
	return p
}

// startWithHook starts a client, and gives it the time to join and report.
func (fx *fixture) startWithHook(hook kgo.Hook, opts ...kgo.Opt) *client.Client {
	cl, err := kgo.NewClient(slices.Concat(fx.clientOpts, opts, []kgo.Opt{kgo.WithHooks(hook)})...)
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.Ping(fx.Context()))
	time.Sleep(20 * time.Second)
	return client.From(cl)
}

// newLeaderAckProducer creates a client with acks=1 for the user alice and the client ID orders.
func (fx *fixture) newLeaderAckProducer(more ...kgo.Opt) *client.Client {
	kopts := []kgo.Opt{kgo.ClientID("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	cl, err := client.New(slices.Concat(kopts, more, fx.clientOpts), client.Principal("alice"))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	return cl
}

// produceEvery sends a record to each partition in turn, until the test ends.
func (fx *fixture) produceEvery(cl *client.Client, topic *replicatedTopic, pause, deadline time.Duration) {
	var wg sync.WaitGroup
	fx.Cleanup(wg.Wait)
	wg.Go(func() {
		for n := int32(0); fx.Context().Err() == nil; n++ {
			ctx, cancel := context.WithTimeout(fx.Context(), deadline)
			cl.ProduceSync(ctx, &kgo.Record{Topic: topic.name, Partition: n % topic.partitions})
			cancel()
			timex.Sleep(fx.Context(), pause)
		}
	})
}

// startBusyProducer starts a producer and waits until it has reported. The broker rejects a request with err,
// after the given delay.
func (fx *fixture) startBusyProducer(err *kerr.Error, delay time.Duration) *busyProducer {
	p := new(busyProducer)
	id := fx.kfake.TopicInfo("orders").TopicID
	intercept(fx, kmsg.Produce, func(r *kmsg.ProduceRequest) kmsg.Response {
		if r.Acks != -1 || r.Topics[0].TopicID != id || p.rejectNext.Load() == 0 {
			return nil
		}
		p.rejectNext.Add(-1)
		fx.kfake.SleepControl(func() { time.Sleep(delay) })
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: err.Code}}
		return &kmsg.ProduceResponse{Version: r.Version, Topics: []kmsg.ProduceResponseTopic{{TopicID: id, Partitions: partitions}}}
	})
	kopts := []kgo.Opt{
		kgo.ClientID("orders"), kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()),
	}
	cl, newErr := client.New(append(kopts, fx.clientOpts...), client.Principal("alice"))
	require.NoError(fx, newErr)
	ctx, cancel := context.WithCancel(fx.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for timex.Sleep(ctx, time.Second) {
			cl.TryProduce(ctx, kgo.StringRecord("order"), func(_ *kgo.Record, err error) {
				if err == nil {
					p.written.Add(1)
				}
			})
		}
	})
	fx.Cleanup(func() {
		cancel()
		wg.Wait()
		cl.Close()
		time.Sleep(delay) // lets the broker finish a delayed response
	})
	time.Sleep(time.Minute)
	return p
}

// startQuietProducer starts a producer of alice that sends one record.
func (fx *fixture) startQuietProducer() {
	require.NoError(fx, fx.newLeaderAckProducer().ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	time.Sleep(time.Minute)
}

// closeFailingProducer calls failAndClose for a new producer of alice.
func (fx *fixture) closeFailingProducer() {
	fx.failAndClose(fx.newLeaderAckProducer(kgo.RecordRetries(3), kgo.ConsumeTopics("orders")))
}

// failAndClose makes the brokers reject a producer's record, and closes the producer.
func (fx *fixture) failAndClose(cl *client.Client) {
	id := fx.kfake.TopicInfo("orders").TopicID
	intercept(fx, kmsg.Produce, func(r *kmsg.ProduceRequest) kmsg.Response {
		if r.Topics[0].TopicID != id {
			return nil
		}
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotEnoughReplicas.Code}}
		return &kmsg.ProduceResponse{Version: r.Version, Topics: []kmsg.ProduceResponseTopic{{TopicID: id, Partitions: partitions}}}
	})
	time.Sleep(30 * time.Second) // for the first fetch
	require.Error(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	cl.Close()
}

func (fx *fixture) newSensor() sensor {
	cl, err := client.New(slices.Concat(fx.clientOpts, []kgo.Opt{kgo.ClientID("sensor")}), client.AcceptOverrides(dynconfig.CompressionType))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.Refresh(fx.Context()))
	return sensor{cl, fx}
}

// newAcksSensor returns a sensor with acks=1 in its code.
func (fx *fixture) newAcksSensor() sensor {
	opts := []kgo.Opt{kgo.ClientID("sensor"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	cl, err := client.New(slices.Concat(fx.clientOpts, opts), client.AcceptOverrides(dynconfig.Acks, dynconfig.CompressionType))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.Refresh(fx.Context()))
	return sensor{cl, fx}
}

// runJobClient sends one record with a real client of the job. It has acks=1 in its code, unless isSafe is set.
func (fx *fixture) runJobClient(isSafe bool) {
	fx.Helper()
	opts := []kgo.Opt{kgo.ClientID("job")}
	if !isSafe {
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	}
	cl, err := client.New(slices.Concat(fx.clientOpts, opts), client.Principal("alice"))
	require.NoError(fx, err)
	defer cl.Close()
	require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	time.Sleep(time.Second)
}

// runNightlyJob runs the job as a new process, and waits until noon. A healthy consumer then reports.
func (fx *fixture) runNightlyJob(isSafe bool) {
	fx.Helper()
	timex.RestartProcess()
	fx.runJobClient(isSafe)
	fx.waitBesideService(12 * time.Hour)
}

func (fx *fixture) waitBesideService(d time.Duration) {
	time.Sleep(d)
	fx.produceReports(newReport("service", func(r *pushconfig.Report) { r.User = "bob" }))
}
