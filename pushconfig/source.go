package pushconfig

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Collect returns the entries that the client reports by default for the given kinds, sorted by
// key. If the kind is 0, Collect uses [KindOf]. If the kinds include Producer, request.timeout.ms
// and retries describe the producer. A client of any kind reports acks if they are weaker than all.
//
// Do not call Collect concurrently with the client's UpdateFetchMaxBytes, because kgo does not
// synchronize reads of the two fetch sizes.
func Collect(cl *kgo.Client, kind Kind) []sensitive.Entry {
	if kind == 0 {
		kind = KindOf(cl, 0)
	}
	return NewSource(cl).Collect(kind)
}

// Defaults returns the result of [Collect] for a client whose only option is a group. Keys without
// a default, such as group.id, are omitted. Only tools such as the kcfg command need Defaults.
func Defaults(kind Kind) []sensitive.Entry {
	var opts []kgo.Opt
	switch {
	case kind.Has(Share):
		opts = append(opts, kgo.ShareGroup("kcfg-defaults"))
	case kind.Has(Consumer):
		opts = append(opts, kgo.ConsumerGroup("kcfg-defaults"))
	}
	s := &Source{optValues: kgox.ReferenceValues(opts)}
	return slices.DeleteFunc(s.Collect(kind), func(e sensitive.Entry) bool { return !e.IsDefault })
}

// A Source reads the configuration of one client. It is safe for concurrent use.
//
// Each call creates a temporary kgo client to determine the defaults, and takes about a
// millisecond.
type Source struct {
	optValues func(opt any) []any // kgo.Client.OptValues
}

// Skip describes a key that is omitted although the client may have a value for it.
type Skip struct {
	Key    string
	Reason string // never contains the value
}

// NewSource returns a Source for a client. Call it from an OnNewClient hook, where Collect is safe
// too.
//
// NewSource copies the values that can change while the client runs, because a later read would be
// a data race. The Source therefore does not reflect calls to UpdateFetchMaxBytes. Likewise,
// bootstrap.servers does not reflect UpdateSeedBrokers, and auto.offset.reset does not reflect
// AddConsumePartitions or SetOffsets.
func NewSource(cl *kgo.Client) *Source {
	s := &Source{func(opt any) []any { return kgox.ConfiguredValues(cl, opt) }}
	// UpdateFetchMaxBytes changes these two values.
	s = s.with(kgo.FetchMaxBytes, cl.OptValue(kgo.FetchMaxBytes))
	s = s.with(kgo.FetchMaxPartitionBytes, cl.OptValue(kgo.FetchMaxPartitionBytes))
	// kgo rewrites this slice whenever it creates another client from the same option.
	s = s.with(kgo.ProducerBatchCompression, cloneOption(cl, kgo.ProducerBatchCompression, slices.Clone[[]kgo.CompressionCodec]))
	// The application owns this slice and this map, and may reuse them.
	s = s.with(kgo.Balancers, cloneOption(cl, kgo.Balancers, slices.Clone[[]kgo.GroupBalancer]))
	return s.with(kgo.ConsumePartitions, cloneOption(cl, kgo.ConsumePartitions, clonePartitions))
}

// with returns a Source that differs from s only in the value of one option.
func (s *Source) with(replaced, value any) *Source {
	return &Source{func(opt any) []any {
		if kgox.SameCode(opt, replaced) {
			return []any{value}
		}
		return s.optValues(opt)
	}}
}

// cloneOption returns a copy of an option's value, or nil if the value does not have type T.
func cloneOption[T any](cl *kgo.Client, opt any, clone func(T) T) any {
	if value, ok := cl.OptValue(opt).(T); ok {
		return clone(value)
	}
	return nil
}

func clonePartitions(topics map[string]map[int32]kgo.Offset) map[string]map[int32]kgo.Offset {
	topics = maps.Clone(topics)
	for topic, partitions := range topics {
		topics[topic] = maps.Clone(partitions)
	}
	return topics
}

// Classic returns a Source that describes the client as a member of a classic group. Use it for a client with
// kgo.ServerSideBalancer that has fallen back to that protocol, which its options do not reveal.
func (s *Source) Classic() *Source {
	return s.with(kgo.ServerSideBalancer, false).with(kgo.WithContext, nil) // see contextEnablesKIP848
}

// Kind returns the result of [KindOf] for the Source's client.
func (s *Source) Kind(extra Kind) Kind { return (&optionView{optValues: s.optValues}).kindOf(extra) }

// Collect returns the entries that the client reports by default for the given kinds, sorted by
// key.
func (s *Source) Collect(kind Kind) []sensitive.Entry {
	entries, _ := s.collect(kind)
	return entries
}

// Skipped returns the keys that Collect omits for a reason that matters to operators, sorted by
// key.
func (s *Source) Skipped(kind Kind) []Skip {
	_, skips := s.collect(kind)
	return skips
}

func (s *Source) collect(kind Kind) (entries []sensitive.Entry, skips []Skip) {
	v := newOptionView(s.optValues, kind)
	for _, def := range keyTable {
		if !kind.Overlaps(def.reportedBy()) && (def.key != "acks" || !hasWeakAcks(v)) {
			continue
		}
		e, skipReason := def.read(v)
		if skipReason != "" {
			skips = append(skips, Skip{def.key, skipReason})
		} else if e.Key != "" {
			entries = append(entries, e)
		}
	}
	return entries, skips
}

// Read returns the entry for one key, even if the key is not reported by default. It returns false
// if the key does not apply to the given kinds, or if its value cannot be determined.
func (s *Source) Read(key string, kind Kind) (sensitive.Entry, bool) {
	def := lookupKey(key)
	if !kind.Overlaps(def.kinds) {
		return sensitive.Entry{}, false
	}
	e, _ := def.read(newOptionView(s.optValues, kind))
	return e, e.Key != ""
}
