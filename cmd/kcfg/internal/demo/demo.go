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
	"github.com/kcfg-go/kcfg/internal/control"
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
	if _, err := kadm.NewClient(setupClient).AlterTopicConfigs(ctx, keepForever, control.DefaultNames(prefix).Overrides); err != nil {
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

// application describes a set of identical clients. Consumers join the group that is named after the
// application.
type application struct {
	name, team                 string
	clients                    int
	mode                       int    // noKcfg, reportsOnly or withOverrides
	consumeTopic, produceTopic string // "" if the application does not consume or does not produce
	opts                       []kgo.Opt
}

// How an application uses kcfg.
const (
	noKcfg        = iota // not at all
	reportsOnly          // with client.NewReporter
	withOverrides        // with client.New
)

// tunedApplication is the application that keeps restarting with a different linger.ms.
const tunedApplication = "inventory-api"

// applications returns the applications of an online shop, with some common misconfigurations.
func applications() []application {
	with := func(opts ...kgo.Opt) []kgo.Opt { return opts }
	leaderAck := with(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	oldVersion := with(kgo.SoftwareNameAndVersion("kgo", "v1.19.5"))
	return []application{
		{"orders-api", "team-orders", 2, withOverrides, "", "orders", nil},
		{"orders-api", "team-orders", 1, withOverrides, "", "orders", with(kgo.DisableIdempotentWrite(), kgo.ProducerLinger(50*time.Millisecond))},
		{"orders-fulfillment", "team-orders", 3, withOverrides, "orders", "shipments", nil},
		{"orders-history", "team-orders", 2, reportsOnly, "orders", "", nil},
		{"returns", "team-orders", 1, reportsOnly, "orders", "", with(kgo.ClientID("kgo"))},

		{"payments-gateway", "team-payments", 3, withOverrides, "", "payments", leaderAck},
		{"payments-fraud", "team-payments", 3, reportsOnly, "payments", "", with(kgo.HeartbeatInterval(20 * time.Second))},
		{"payments-settlement", "team-payments", 2, withOverrides, "payments", "", nil},

		{"billing-orders", "team-billing", 2, withOverrides, "orders", "", nil},
		{"billing-invoices", "team-billing", 1, withOverrides, "", "", leaderAck},
		{"finance-reports", "", 2, noKcfg, "payments", "", with(kgo.ClientID("sarama"))},

		{"shipping-tracker", "team-shipping", 2, withOverrides, "", "shipments", leaderAck},
		{"shipping-labels", "team-shipping", 2, reportsOnly, "shipments", "", with(kgo.SessionTimeout(10 * time.Second))},
		{"partner-feed", "", 2, noKcfg, "shipments", "", with(kgo.ClientID("rdkafka"))},

		{tunedApplication, "team-inventory", 2, reportsOnly, "", "products", with(kgo.RecordDeliveryTimeout(10 * time.Second))},
		{"inventory-stock", "team-inventory", 2, withOverrides, "orders", "products", nil},
		{"pricing", "team-inventory", 2, reportsOnly, "products", "", nil},

		{"search-indexer", "team-search", 4, withOverrides, "products", "", nil},
		{"search-suggestions", "team-search", 2, reportsOnly, "page-views", "", with(kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))},
		{"recommendations", "team-search", 2, reportsOnly, "page-views", "", nil},
		{"recommendations", "team-search", 1, reportsOnly, "page-views", "", with(kgo.SessionTimeout(20 * time.Second))},
		{"ml-features", "", 3, noKcfg, "page-views", "", nil},

		{"customers-api", "team-customers", 2, withOverrides, "", "customers", oldVersion},
		{"notifications-email", "team-customers", 2, withOverrides, "orders", "", nil},
		{"notifications-sms", "team-customers", 1, reportsOnly, "shipments", "", oldVersion},
		{"crm-sync", "", 3, noKcfg, "customers", "", with(kgo.ClientID("consumer-crm-sync-1"))},

		{"clickstream", "team-analytics", 3, reportsOnly, "", "page-views", with(kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))},
		{"analytics-sessions", "team-analytics", 2, reportsOnly, "page-views", "", nil},
		{"analytics-warehouse", "team-analytics", 3, withOverrides, "orders", "", nil},
	}
}

// override is an example override, which is set before the clients start.
type override struct{ team, clientID, key, value, reason string }

func overrides() []override {
	return []override{
		{"team-shipping", "shipping-tracker", dynconfig.Acks, "all", "tracking events were lost in the last failover"},
		{"team-billing", "billing-invoices", dynconfig.Acks, "all", "no invoice may be lost"}, // never sent: it produces nothing
		{"team-search", "search-indexer", dynconfig.SessionTimeout, "5000", "take over sooner when an indexer dies"},
		{"team-analytics", "analytics-warehouse", dynconfig.FetchMinBytes, "100000", "fewer and larger fetches"},
	}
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
