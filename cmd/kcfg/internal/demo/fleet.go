package demo

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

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

		{"payments-gateway", "team-payments", 3, reportsOnly, "", "payments", leaderAck},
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
