// Package demo provides the example clients and the push policy of "kcfg broker".
package demo

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// interval is how often the clients report, and produce a record.
const interval = 5 * time.Second

// Topics returns the topics that must exist before Start is called.
func Topics() []string {
	return []string{"customers", "orders", "page-views", "payments", "products", "shipments"}
}

// Start sets a cluster up and runs clients there until end is called. They have
// reported when it returns.
func Start(ctx context.Context, prefix string, connect ...kgo.Opt) (end func(), err error) {
	own, err := kgo.NewClient(connect...)
	if err != nil {
		return nil, err
	}
	defer own.Close()
	adm, err := admin.New(own, admin.TopicsPrefix(prefix))
	if err != nil {
		return nil, err
	}
	if err := setUp(ctx, adm); err != nil {
		return nil, err
	}
	// kfake ignores min.compaction.lag.ms, and would compact the history away.
	forEver := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}, {Name: "retention.ms", Value: new("-1")}}
	if _, err := kadm.NewClient(own).AlterTopicConfigs(ctx, forEver, prefix+"_kcfg_dynamic_configs"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	end = func() { cancel(); running.Wait() }
	seen := 0
	for _, d := range applications() {
		for range d.clients {
			cl, startErr := d.start(prefix, connect)
			if startErr != nil {
				end()
				return nil, startErr
			}
			running.Go(func() {
				if d.name == tunedApplication {
					d.tune(ctx, cl, prefix, connect)
				} else {
					d.work(ctx, cl)
				}
			})
		}
		if d.uses != unseen {
			seen += d.clients
		}
	}
	for err == nil {
		var got admin.Reports
		if got, err = adm.Reports(ctx); len(got.Clients) == seen {
			return end, nil
		}
		if !wait(ctx, 100*time.Millisecond) {
			err = ctx.Err()
		}
	}
	end()
	return nil, err
}

// setUp does what operators did before the clients started.
func setUp(ctx context.Context, adm *admin.Client) error {
	_, err := adm.Setup(ctx, admin.Setup{Name: "demo", Interval: interval})
	for _, o := range overrides() {
		if err == nil {
			_, err = adm.AlterOverrides(ctx, admin.Change{By: "team-platform", Reason: o.reason}, admin.Alteration{
				Entity: dynconfig.User(o.team).Client(o.clientID), Set: map[string]string{o.key: o.value},
			})
		}
	}
	return err
}

// start makes one client of an application.
func (d *application) start(prefix string, connect []kgo.Opt) (*kgo.Client, error) {
	opts := append(slices.Clone(connect), kgo.ClientID(d.name), kgo.DefaultProduceTopic(d.to))
	if d.from != "" {
		opts = append(opts, kgo.ConsumerGroup(d.name), kgo.ConsumeTopics(d.from))
	}
	opts = append(opts, d.opts...)
	ours := []client.Option{client.TopicsPrefix(prefix), client.Principal(d.team)}
	switch d.uses {
	case managed:
		cl, err := client.New(opts, ours...)
		if err != nil {
			return nil, err
		}
		return cl.Client, nil
	case reports:
		opts = append(opts, kgo.WithHooks(client.NewReporter(ours...)))
	}
	return kgo.NewClient(opts...)
}

// tune works, and replaces the client again and again by one with another linger.ms. So there is a
// change to see whenever kcfg serve was started.
func (d *application) tune(ctx context.Context, cl *kgo.Client, prefix string, connect []kgo.Opt) {
	for n := 0; cl != nil; n++ {
		life, cancel := context.WithTimeout(ctx, 17*time.Second)
		d.work(life, cl)
		if cancel(); ctx.Err() != nil {
			return
		}
		cl, _ = d.start(prefix, append(slices.Clone(connect), kgo.ProducerLinger(time.Duration(20+n%200)*time.Millisecond))) // as the first one did
	}
}

// work produces and consumes a little.
func (d *application) work(ctx context.Context, cl *kgo.Client) {
	defer cl.Close()
	_ = cl.Ping(ctx) // a client that makes no connection does not report
	for ok := true; ok; ok = wait(ctx, interval) {
		if d.to != "" {
			cl.Produce(ctx, kgo.StringRecord("{}"), nil)
		}
		if d.from != "" {
			cl.PollFetches(nil) //nolint:staticcheck // nil: return what is there
		}
	}
}

// wait returns false if the context ends first.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
