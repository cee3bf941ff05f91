package stored

import (
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// This file has the values that commit 40868f9 encoded as its samples. Similar fields have different values, so that
// a test notices if two of them swap their meaning. Some combinations therefore occur in no real client.

func minute(m int) time.Time { return time.Date(2027, 1, 4, 9, m, 0, 0, time.UTC) }

func reports40868f9() []pushconfig.Report {
	configs, _ := sensitive.Filter([]sensitive.Entry{
		{Key: "acks", Value: "1", Type: sensitive.String},
		{Key: "delivery.timeout.ms", Value: "30000", Type: sensitive.Int},
		{Key: "enable.idempotence", Value: "false", Type: sensitive.Boolean},
		{Key: "metadata.max.age.ms", Value: "300000", Type: sensitive.Long, IsDefault: true},
		{Key: "orders.copies", Value: "3", Type: sensitive.Short},
		{Key: "orders.regions", Value: "us-1,us-2", Type: sensitive.List},
		{Key: "orders.sample.rate", Value: "0.5", Type: sensitive.Double},
		{Key: "session.timeout.ms", Value: "45000", Type: sensitive.Int, IsDefault: true},
	}...)
	return []pushconfig.Report{{
		Version: 1, Cluster: "kfake", Instance: "0b1f6f2e-93a1-4f0c-8f5e-1c9d8f1f7a10",
		User: "alice", ClientID: "orders-api", Group: "orders", Member: "orders-api-5d1", Host: "orders-7f9c",
		Kind: pushconfig.Producer | pushconfig.Consumer, Software: "kgo/v1.22.4", Since: minute(1), IntervalMillis: 60000,
		Application: "example.com/orders@v1.4.2", ApplicationName: "checkout", MainClass: "com.example.Orders",
		Configs: configs,
		Accepts: []string{"acks", "compression.type", "fetch.max.wait.ms", "session.timeout.ms"},
		Limits: pushconfig.Limits{
			MinAcks: "1", MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1800000, MaxFetchWaitMillis: 10000,
			RefusedSessionMillis: []int64{7000}, FirstSessionMillis: 45000, FixedSession: true, MaxHeartbeatMillis: 3000,
			Transactional: true, FixedCompression: "the client has a custom compressor",
		},
		Overrides: []pushconfig.Override{
			{Key: "acks", Entity: "client-id", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1", Problem: "NOT_ENOUGH_REPLICAS"},
			{Key: "compression.type", Entity: "user", Value: "zstd", State: pushconfig.NotApplicable, InForce: "lz4", Own: "lz4"},
			{Key: "fetch.max.wait.ms", Entity: "user", Value: "100", State: pushconfig.Pending, InForce: "200", Own: "5000", Reason: "waiting for the next fetch request"},
			{Key: "session.timeout.ms", Entity: "user", Value: "7000", State: pushconfig.Refused, InForce: "45000", Own: "45000"},
		},
		PollProblem:    "the client may not read the overrides topic",
		RejectedTopics: map[string][]string{"acks": {"orders"}},
		RepeatMillis:   15000,
		PendingMillis:  map[string]int64{"fetch.max.wait.ms": 240000},
	}, {
		Version: 1, Cluster: "kfake", Instance: "1c2a7a3f-04b2-4a1d-9a6f-2d0e9a2a8b21",
		Kind: pushconfig.Share, Software: "apache-kafka-java/4.4.0", Since: minute(2),
		Withheld: pushconfig.Withheld{ClientID: "about the client ID", Group: "about the group", User: "about the user", Host: "about the host"},
		Partial:  true, Configs: configs[3:4], Limits: pushconfig.Limits{StaticMember: true, Transactional: true},
	}, {
		Version: 1, Cluster: "kfake", Instance: "2d3b8b4a-15c3-4b2e-8b7a-3e1f0b3b9c32", User: "bob", ClientID: "audit",
		Kind: pushconfig.Admin, Software: "kgo/v1.22.4", Since: minute(3), IntervalMillis: 1000,
		Configs: configs[3:4], Limits: pushconfig.Limits{NoGroup: true},
	}}
}

func headers40868f9() []dynconfig.Header {
	const topicID = "f3pzwKSyQvGbV2ULJRDXlA"
	return []dynconfig.Header{
		{Version: 1, Cluster: "kfake", TopicID: topicID, Name: "prod-eu", IntervalMillis: 60000, Restored: true, By: "ops", At: minute(4)},
		{Version: 1, Cluster: "kfake", TopicID: topicID, Name: "prod-eu", IntervalMillis: 60000, Suspended: true, By: "oncall", Reason: "an incident", At: minute(5)},
	}
}

func overrides40868f9() []dynconfig.Override {
	return []dynconfig.Override{{
		Entity: dynconfig.User("alice").Client("orders-api"), Key: "session.timeout.ms",
		Setting: dynconfig.Setting{
			Standing: new("60000"), Fallback: new("50000"),
			Trial: &dynconfig.Trial{Value: new("70000"), Percent: 20, Until: minute(6).AddDate(70, 0, 0)},
		},
		Before: dynconfig.Setting{
			Standing: new("50000"), Fallback: new("40000"),
			Trial: &dynconfig.Trial{Value: new("80000"), Percent: 10, Until: minute(7)},
		},
		By: "ops", Reason: "widen the canary", At: minute(10), NoUndo: true,
		StandingOrigin: &dynconfig.Origin{By: "oncall", Reason: "long pauses", At: minute(8)},
		TrialOrigin:    &dynconfig.Origin{By: "deploy", Reason: "longer pauses", At: minute(9)},
	}, {
		Entity: dynconfig.User("alice"), Key: "acks",
		Setting: dynconfig.Setting{Trial: &dynconfig.Trial{Percent: 50}},
		By:      "ops", Reason: "try the configured value", At: minute(11), OutsideCanary: true,
	}, {
		Entity: dynconfig.User("bob").Client(""), Key: "acks",
		Setting: dynconfig.Setting{Standing: new("all")}, Before: dynconfig.Setting{Standing: new("all")},
		By: "ops", Reason: "no record may be lost", At: minute(12), ReasonEdited: true,
	}, {
		Entity: dynconfig.User("bob"), Key: "fetch.max.wait.ms", // removed
		Before: dynconfig.Setting{Standing: new("100")}, By: "ops", At: minute(13),
	}}
}
