//go:build synctests

package promises

import (
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// situation is all that a seed decides.
type situation struct {
	brokers                    string // their version
	group                      string // a balancer, or how else the members consume
	producer                   string
	sasl, static               bool
	session, heartbeat, revoke time.Duration
	fetchWait                  time.Duration
	fetchBytes                 int32
	events                     []event
}

// event is something that happens. Overrides happen only in the run with an operator.
type event struct {
	kind       string
	n          int // which member or broker
	key, value string
	forAll     bool // the override is for the user, and not for one client id
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func newSituation(seed uint64) situation {
	r := rand.New(rand.NewPCG(seed, 0))
	s := situation{
		brokers:  pick(r, "2.8", "3.2", "3.9", "newest", "newest"),
		group:    pick(r, "range", "roundrobin", "sticky", "cooperative", "cooperative", "server", "share", "none"),
		producer: pick(r, "idempotent", "transactional", "all", "all", "1", "0"),
		sasl:     r.IntN(2) == 0, static: r.IntN(4) == 0,
		session:   pick[time.Duration](r, 20, 45, 60) * time.Second,
		heartbeat: pick[time.Duration](r, 2, 3, 7) * time.Second,
		revoke:    pick[time.Duration](r, 0, 0, 15) * time.Second,
		fetchWait: pick[time.Duration](r, 3, 5, 10) * time.Second, fetchBytes: pick[int32](r, 1, 1000),
		events: []event{{kind: "start"}},
	}
	if s.group == "share" {
		s.brokers = "newest"
	}
	values := map[string][]string{
		dynconfig.Acks:              {"all", "1", "0"},
		dynconfig.SessionTimeout:    {"1000", "6000", "7001", "30000", "60000", "1700000"},
		dynconfig.HeartbeatInterval: {"1", "1500", "6000", "600000"},
		dynconfig.FetchMaxWait:      {"0", "2000", "11000", "600000"},
		dynconfig.FetchMinBytes:     {"7", "100000"},
	}
	if s.revoke > 0 { // unlike Kafka, kfake ends the session of a member that waits in a join
		values[dynconfig.SessionTimeout] = []string{"1000", "30000", "60000", "1700000"}
		s.session = max(s.session, 30*time.Second)
	}
	for range 8 {
		e := event{n: r.IntN(6), kind: pick(r, "start", "clone", "close", "rebalance", "broker", "user", "rights", "cluster", "suspend")}
		if r.IntN(5) < 2 {
			e.kind, e.key, e.forAll = "override", pick(r, append(dynconfig.Keys(), dynconfig.SessionTimeout)...), r.IntN(2) == 0
			e.value = pick(r, append(values[e.key], "")...)
		}
		s.events = append(s.events, e)
	}
	s.events = append(s.events, event{kind: "restore"}, event{kind: "rebalance"})
	return s
}

func (s *situation) inGroup() bool { return s.group != "share" && s.group != "none" }

// opts returns the options that all members have.
func (s *situation) opts() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.ConsumeTopics(topic), kgo.FetchMaxWait(s.fetchWait), kgo.FetchMinBytes(s.fetchBytes),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMaxAge(time.Minute),
	}
	if acks, ok := map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}[s.producer]; ok {
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks))
	}
	if s.inGroup() {
		opts = append(opts, kgo.ConsumerGroup("g"), kgo.SessionTimeout(s.session), kgo.HeartbeatInterval(s.heartbeat))
	}
	return append(opts, map[string][]kgo.Opt{
		"range":      {kgo.Balancers(kgo.RangeBalancer())},
		"roundrobin": {kgo.Balancers(kgo.RoundRobinBalancer())},
		"sticky":     {kgo.Balancers(kgo.StickyBalancer())},
		"server":     {kgo.ServerSideBalancer()},
		"share":      {kgo.ShareGroup("g")},
	}[s.group]...)
}
