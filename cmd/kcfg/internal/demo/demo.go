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
	"github.com/kcfg-go/kcfg/internal/timex"
)

// interval is how often each client reports, and how often it produces a record.
const interval = 5 * time.Second

// Topics returns the topics that must exist before Start is called.
func Topics() []string {
	return []string{"customers", "orders", "page-views", "payments", "products", "shipments"}
}

// Start sets up the kcfg topics and runs the example clients until stop is called. It returns once every
// client that uses kcfg has reported.
func Start(ctx context.Context, prefix string, connectOpts ...kgo.Opt) (stop func(), err error) {
	setupClient, err := kgo.NewClient(connectOpts...)
	if err != nil {
		return nil, err
	}
	defer setupClient.Close()
	adm, err := admin.New(setupClient, admin.TopicsPrefix(prefix))
	if err != nil {
		return nil, err
	}
	if err := setUp(ctx, adm); err != nil {
		return nil, err
	}
	// kfake ignores min.compaction.lag.ms, and would compact the history away.
	keepForever := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}, {Name: "retention.ms", Value: new("-1")}}
	if _, err := kadm.NewClient(setupClient).AlterTopicConfigs(ctx, keepForever, prefix+"_kcfg_dynamic_configs"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	stop = func() {
		cancel()
		running.Wait()
	}
	reportingClients := 0
	for _, app := range applications() {
		for range app.clients {
			cl, startErr := app.newClient(prefix, connectOpts)
			if startErr != nil {
				stop()
				return nil, startErr
			}
			running.Go(func() {
				if app.name == tunedApplication {
					app.runWithRestarts(ctx, cl, prefix, connectOpts)
				} else {
					app.run(ctx, cl)
				}
			})
		}
		if app.mode != noKcfg {
			reportingClients += app.clients
		}
	}
	for err == nil {
		var got admin.Reports
		got, err = adm.Reports(ctx)
		if len(got.Clients) == reportingClients {
			return stop, nil
		}
		if !timex.Sleep(ctx, 100*time.Millisecond) {
			err = ctx.Err()
		}
	}
	stop()
	return nil, err
}

// setUp creates the kcfg topics and sets the example overrides.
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

// newClient creates one client of the application.
func (app *application) newClient(prefix string, connectOpts []kgo.Opt) (*kgo.Client, error) {
	opts := append(slices.Clone(connectOpts), kgo.ClientID(app.name), kgo.DefaultProduceTopic(app.produceTopic))
	if app.consumeTopic != "" {
		opts = append(opts, kgo.ConsumerGroup(app.name), kgo.ConsumeTopics(app.consumeTopic))
	}
	opts = append(opts, app.opts...)
	kcfgOpts := []client.Option{client.TopicsPrefix(prefix), client.Principal(app.team)}
	switch app.mode {
	case withOverrides:
		cl, err := client.New(opts, append(kcfgOpts, client.MinAcks(client.LeaderAck))...) // so that a guard has something to stop
		if err != nil {
			return nil, err
		}
		return cl.Client, nil
	case reportsOnly:
		opts = append(opts, kgo.WithHooks(client.NewReporter(kcfgOpts...)))
	}
	return kgo.NewClient(opts...)
}

// runWithRestarts is like run, but repeatedly replaces the client with one that has a different linger.ms.
// The web UI therefore has a change to show no matter when "kcfg serve" starts.
func (app *application) runWithRestarts(ctx context.Context, cl *kgo.Client, prefix string, connectOpts []kgo.Opt) {
	for n := 0; cl != nil; n++ {
		runCtx, cancel := context.WithTimeout(ctx, 17*time.Second)
		app.run(runCtx, cl)
		cancel()
		if ctx.Err() != nil {
			return
		}
		// Only the linger differs from the first client, which was created without an error.
		cl, _ = app.newClient(prefix, append(slices.Clone(connectOpts), kgo.ProducerLinger(time.Duration(20+n%200)*time.Millisecond)))
	}
}

// run produces and polls once per interval until ctx ends, and then closes the client.
func (app *application) run(ctx context.Context, cl *kgo.Client) {
	defer cl.Close()
	_ = cl.Ping(ctx) // a client that makes no connection does not report
	for ok := true; ok; ok = timex.Sleep(ctx, interval) {
		if app.produceTopic != "" {
			cl.Produce(ctx, kgo.StringRecord("{}"), nil)
		}
		if app.consumeTopic != "" {
			cl.PollFetches(nil) //nolint:staticcheck // a nil context returns the buffered records without waiting
		}
	}
}
