package fleet

import (
	"context"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// kgoOptions maps the options that cause or fix a violation to their effect.
var kgoOptions = map[string]kgo.Opt{
	"kgo.DisableIdempotentWrite()":                          kgo.DisableIdempotentWrite(),
	"kgo.MaxProduceRequestsInflightPerBroker":               kgo.MaxProduceRequestsInflightPerBroker(3),
	"kgo.RequiredAcks(kgo.AllISRAcks())":                    kgo.RequiredAcks(kgo.AllISRAcks()),
	"kgo.RecordDeliveryTimeout(2*time.Minute)":              kgo.RecordDeliveryTimeout(2 * time.Minute),
	"kgo.RecordRetries(math.MaxInt32)":                      kgo.RecordRetries(math.MaxInt32),
	"kgo.HeartbeatInterval(2*time.Second)":                  kgo.HeartbeatInterval(2 * time.Second),
	"kgo.SessionTimeout(45*time.Second)":                    kgo.SessionTimeout(45 * time.Second),
	"kgo.RequestTimeoutOverhead(10*time.Second)":            kgo.RequestTimeoutOverhead(10 * time.Second),
	`kgo.ClientID("YOUR-APP-NAME")`:                         kgo.ClientID("YOUR-APP-NAME"),
	"kgo.ProducerBatchCompression(kgo.SnappyCompression())": kgo.ProducerBatchCompression(kgo.SnappyCompression()),
	"kgo.ProducerLinger(5*time.Millisecond)":                kgo.ProducerLinger(5 * time.Millisecond),
	"kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())":     kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
	"kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())":     kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	"kgo.ProduceRequestTimeout(10*time.Second)":             kgo.ProduceRequestTimeout(10 * time.Second),

	"leader-ack":    kgo.RequiredAcks(kgo.LeaderAck()),
	"brief-records": kgo.RecordDeliveryTimeout(2 * time.Second),
	"one-retry":     kgo.RecordRetries(1),
	"rare-beats":    kgo.HeartbeatInterval(16 * time.Second),
	"short-session": kgo.SessionTimeout(20 * time.Second),
	"impatient":     kgo.RequestTimeoutOverhead(time.Second),
	"uncompressed":  kgo.ProducerBatchCompression(kgo.NoCompression()),
	"no-linger":     kgo.ProducerLinger(0),
	"from-end":      kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
}

// sample is an application that can follow advice. code holds kgoOptions for kgo, and otherwise properties.
// Later entries win.
type sample struct{ software, code, overrides string }

func (p sample) configs(t *testing.T) (entries []sensitive.Entry) {
	t.Helper()
	if !strings.HasPrefix(p.software, "kgo") {
		properties := make(map[string]string)
		for property := range strings.FieldsSeq(p.code) {
			key, value, _ := strings.Cut(property, "=")
			properties[key] = value
		}
		for key, value := range properties {
			entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)})
		}
		return entries
	}
	opts := []kgo.Opt{
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }),
	}
	for name := range strings.FieldsSeq(p.code) {
		require.Contains(t, kgoOptions, name)
		opts = append(opts, kgoOptions[name])
	}
	cl, err := kgo.NewClient(opts...)
	require.NoError(t, err, "%v must start", p)
	defer cl.Close()
	return pushconfig.Collect(cl, pushconfig.Producer|pushconfig.Consumer)
}

func (p sample) violations(t *testing.T, set *rules.Set) map[string]Violation {
	t.Helper()
	r := admin.ClientReport{Report: pushconfig.Report{Software: p.software, Kind: pushconfig.Producer | pushconfig.Consumer}}
	r.Configs, _ = sensitive.Filter(p.configs(t)...)
	for override := range strings.FieldsSeq(p.overrides) {
		key, value, _ := strings.Cut(override, "=")
		configured, _ := r.Config(key)
		r.Overrides = append(r.Overrides, pushconfig.Override{Key: key, Value: value, State: pushconfig.Applied, InForce: value, Own: configured})
	}
	clients := new(Scope).Clients([]admin.ClientReport{r}, set)
	out := make(map[string]Violation)
	for _, v := range NewDirectory(clients).Applications(set, clients, nil)[0].Violations {
		out[v.Rule] = v
	}
	return out
}

func (p sample) follow(v Violation) sample {
	for _, o := range v.Overrides {
		p.overrides = strings.ReplaceAll(p.overrides, o, "")
	}
	for _, fix := range v.Fixes {
		if strings.HasPrefix(fix, "update ") || strings.HasPrefix(fix, "go get ") {
			name, _, _ := strings.Cut(p.software, "/")
			p.software = name + "/" + map[string]string{"kgo": "v1.22.4", "java": "4.1.2", "librdkafka": "2.5.3"}[name]
			continue
		}
		removing := false
		for word := range strings.FieldsSeq(strings.ReplaceAll(fix, ", and ", " and ")) {
			switch {
			case word == "and":
			case word == "remove" || word == "use":
				removing = word == "remove"
			case removing:
				p.code = strings.ReplaceAll(p.code, word, "")
			default:
				p.code += " " + word
			}
		}
	}
	return p
}

func TestAdviceRemovesTheViolationAndCausesNoWorseOne(t *testing.T) {
	set, err := rules.Parse("", rules.BuiltIn())
	require.NoError(t, err)
	const (
		current    = "kgo/v1.22.4"
		unsafe     = "kgo.DisableIdempotentWrite() "
		properties = "acks=1 enable.idempotence=false retries=0 delivery.timeout.ms=5000 request.timeout.ms=1000 linger.ms=0 retry.backoff.ms=1 " +
			"session.timeout.ms=6000 heartbeat.interval.ms=3000 compression.type=none auto.offset.reset=latest group.id=g client.id=rdkafka"
	)
	samples := []sample{
		{"kgo/v1.22.1", unsafe + "leader-ack brief-records one-retry rare-beats short-session impatient uncompressed no-linger from-end", ""},
		{current, unsafe + "leader-ack", "acks=all"},
		{current, unsafe + "leader-ack kgo.MaxProduceRequestsInflightPerBroker", "acks=all"},
		{current, unsafe + "leader-ack", "acks=0"},
		{current, unsafe, "acks=1"},
		{current, "short-session", "session.timeout.ms=10000"},
		{current, "short-session", "session.timeout.ms=45000 heartbeat.interval.ms=16000"},
		{current, "rare-beats", "session.timeout.ms=46000"},
		{current, "", "session.timeout.ms=6000"},
	}
	for _, software := range []string{"java/3.7.0", "librdkafka/2.5.0"} {
		for _, more := range []string{"", " acks=all", " acks=all enable.idempotence=true max.in.flight.requests.per.connection=9"} {
			samples = append(samples, sample{software, properties + more, ""})
		}
	}
	rank := map[string]int{"info": 0, "warning": 1, "error": 2}
	tested := make(map[string]bool)
	for _, p := range samples {
		before := p.violations(t, set)
		for rule, v := range before {
			tested[rule] = true
			after := p.follow(v).violations(t, set)
			assert.NotContains(t, slices.Collect(maps.Keys(after)), rule, "%v", p)
			for name, caused := range after {
				if _, existed := before[name]; !existed {
					assert.Less(t, rank[caused.Severity], rank[v.Severity], "the advice for %s causes %s in %v", rule, name, p)
				}
			}
		}
	}
	for i := range set.Rules {
		assert.True(t, tested[set.Rules[i].Name], "add a program that violates %s", set.Rules[i].Name)
	}
}
