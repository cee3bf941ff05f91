package demo

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// application has clients that are alike. One that consumes is in the group of its name.
type application struct {
	name, team string
	clients    int
	uses       int    // unseen, reports or managed
	from, to   string // topics
	opts       []kgo.Opt
}

// How an application uses kcfg.
const (
	unseen  = iota // not at all
	reports        // with client.NewReporter
	managed        // with client.New
)

// tunedApplication is the application whose team tries one value after the other.
const tunedApplication = "inventory-api"

// applications has the applications of a shop, with the faults that many clusters have.
func applications() []application {
	with := func(opts ...kgo.Opt) []kgo.Opt { return opts }
	leaderAck := with(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	oldVersion := with(kgo.SoftwareNameAndVersion("kgo", "v1.19.5"))
	return []application{
		{"orders-api", "team-orders", 2, managed, "", "orders", nil},
		{"orders-api", "team-orders", 1, managed, "", "orders", with(kgo.DisableIdempotentWrite(), kgo.ProducerLinger(50*time.Millisecond))},
		{"orders-fulfillment", "team-orders", 3, managed, "orders", "shipments", nil},
		{"orders-history", "team-orders", 2, reports, "orders", "", nil},
		{"returns", "team-orders", 1, reports, "orders", "", with(kgo.ClientID("kgo"))},

		{"payments-gateway", "team-payments", 3, reports, "", "payments", leaderAck},
		{"payments-fraud", "team-payments", 3, reports, "payments", "", with(kgo.HeartbeatInterval(20 * time.Second))},
		{"payments-settlement", "team-payments", 2, managed, "payments", "", nil},

		{"billing-orders", "team-billing", 2, managed, "orders", "", nil},
		{"billing-invoices", "team-billing", 1, managed, "", "", leaderAck},
		{"finance-reports", "", 2, unseen, "payments", "", with(kgo.ClientID("sarama"))},

		{"shipping-tracker", "team-shipping", 2, managed, "", "shipments", leaderAck},
		{"shipping-labels", "team-shipping", 2, reports, "shipments", "", with(kgo.SessionTimeout(10 * time.Second))},
		{"partner-feed", "", 2, unseen, "shipments", "", with(kgo.ClientID("rdkafka"))},

		{tunedApplication, "team-inventory", 2, reports, "", "products", with(kgo.RecordDeliveryTimeout(10 * time.Second))},
		{"inventory-stock", "team-inventory", 2, managed, "orders", "products", nil},
		{"pricing", "team-inventory", 2, reports, "products", "", nil},

		{"search-indexer", "team-search", 4, managed, "products", "", nil},
		{"search-suggestions", "team-search", 2, reports, "page-views", "", with(kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))},
		{"recommendations", "team-search", 2, reports, "page-views", "", nil},
		{"recommendations", "team-search", 1, reports, "page-views", "", with(kgo.SessionTimeout(20 * time.Second))},
		{"ml-features", "", 3, unseen, "page-views", "", nil},

		{"customers-api", "team-customers", 2, managed, "", "customers", oldVersion},
		{"notifications-email", "team-customers", 2, managed, "orders", "", nil},
		{"notifications-sms", "team-customers", 1, reports, "shipments", "", oldVersion},
		{"crm-sync", "", 3, unseen, "customers", "", with(kgo.ClientID("consumer-crm-sync-1"))},

		{"clickstream", "team-analytics", 3, reports, "", "page-views", with(kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))},
		{"analytics-sessions", "team-analytics", 2, reports, "page-views", "", nil},
		{"analytics-warehouse", "team-analytics", 3, managed, "orders", "", nil},
	}
}

// override is set before the clients start.
type override struct{ team, clientID, key, value, reason string }

func overrides() []override {
	return []override{
		{"team-shipping", "shipping-tracker", dynconfig.Acks, "all", "tracking events were lost in the last failover"},
		{"team-billing", "billing-invoices", dynconfig.Acks, "all", "no invoice may be lost"}, // pending: it produces nothing
		{"team-search", "search-indexer", dynconfig.SessionTimeout, "5000", "take over sooner when an indexer dies"},
		{"team-analytics", "analytics-warehouse", dynconfig.FetchMinBytes, "100000", "fewer and larger fetches"},
	}
}
