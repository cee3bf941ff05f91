//go:build synctests

package differential_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// app is an application with one client.
type app struct {
	*kgo.Client
	config
	status func() client.Status // nil unless client.New created the client
	close  func()

	wantSession int // the desired session timeout after the previous step; 0 if unknown
}

// startApp creates a client according to the run's mode. The client consumes until it is closed.
func (r *run) startApp(c config) *app {
	a := &app{config: c}
	opts := slices.Concat(r.connectOpts(r.cluster()), r.clientOpts(c), []kgo.Opt{kgo.WithHooks(appConnMarker{})})
	var err error
	switch firstApp := r.apps["a"]; {
	case c.clone && firstApp != nil:
		a.Client, err = kgo.NewClient(slices.Concat(firstApp.Opts(), r.clientOpts(c))...)
	case r.mode == withNew || r.mode == overridden:
		cl, err := client.New(opts, client.MinAcks(client.NoAck), client.AcceptOverrides(dynconfig.AllKeys()...))
		require.NoError(r.t, err)
		a.Client = cl.Client
		a.status = cl.Status
	case r.mode == withReporter:
		a.Client, err = kgo.NewClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
	default:
		a.Client, err = kgo.NewClient(opts...)
	}
	require.NoError(r.t, err)

	var polling sync.WaitGroup
	polling.Go(func() {
		for {
			fetches := a.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			fetches.EachError(func(_ string, _ int32, err error) { r.recorder.recordError(c.id, err) })
			fetches.EachRecord(r.recorder.recordConsumed)
		}
	})
	a.close = sync.OnceFunc(func() {
		a.Close()
		polling.Wait()
	})
	r.t.Cleanup(a.close)
	// A consumer picks up an acks override only after it has produced a record.
	r.recorder.recordError(c.id, a.produce(r.t.Context(), unreadTopic, "start"))
	return a
}

func (r *run) clientOpts(c config) []kgo.Opt {
	opts := []kgo.Opt{
		kgo.SeedBrokers(r.cluster().Addrs()...), kgo.ClientID(c.id), kgo.Rack(c.rack), kgo.MetadataMaxAge(interval),
		kgo.RetryBackoffFn(func(int) time.Duration { return time.Second }), // without jitter
		kgo.DisableClientMetrics(), // they are pushed at random times
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(topic), kgo.FetchMaxBytes(c.maxBytes),
	}
	opts = append(opts, r.valueOpts(c.configured)...)
	switch c.producer {
	case "plain":
		opts = append(opts, kgo.DisableIdempotentWrite())
	case "transactional":
		opts = append(opts, kgo.TransactionalID(c.id))
	}
	if r.kind == share {
		return append(opts, kgo.ShareGroup(group))
	}
	if c.readCommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if r.kind == noGroup {
		return opts
	}
	if r.staticMembers {
		opts = append(opts, kgo.InstanceID(c.id))
	}
	return append(opts,
		kgo.ConsumerGroup(group),
		map[groupKind]kgo.Opt{
			cooperative: kgo.Balancers(kgo.CooperativeStickyBalancer()),
			sticky:      kgo.Balancers(kgo.StickyBalancer()),
			ranged:      kgo.Balancers(kgo.RangeBalancer()),
			roundRobin:  kgo.Balancers(kgo.RoundRobinBalancer()),
			serverSide:  kgo.ServerSideBalancer(),
		}[r.kind],
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) {
			time.Sleep(time.Duration(c.revokeSecs) * time.Second)
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			r.recorder.recordError(c.id, fmt.Errorf("lost %d partitions", len(lost[topic])))
		}),
	)
}

// produce writes a record to each partition.
func (a *app) produce(ctx context.Context, to, value string) error {
	var records []*kgo.Record
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: to, Partition: p, Key: []byte(a.id), Value: []byte(value)})
	}
	if a.producer != "transactional" {
		return a.ProduceSync(ctx, records...).FirstErr()
	}
	if err := a.BeginTransaction(); err != nil {
		return err
	}
	err := a.ProduceSync(ctx, records...).FirstErr()
	return cmp.Or(err, a.EndTransaction(ctx, err == nil))
}
