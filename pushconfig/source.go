package pushconfig

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Collect returns the configurations that a client of the kinds reports by default,
// sorted by key. Kind 0 stands for the client's [KindOf]. request.timeout.ms and
// retries have the producer's meaning if Producer is one of several kinds.
//
// Do not call it at the same time as the client's UpdateFetchMaxBytes: kgo cannot read
// those two values without a data race.
func Collect(cl *kgo.Client, kind Kind) []sensitive.Entry {
	if kind == 0 {
		kind = KindOf(cl, 0)
	}
	return NewSource(cl).Collect(kind)
}

// Defaults returns what Collect returns for a client that has no options but a group.
// Keys without a default, such as group.id, are left out.
func Defaults(kind Kind) []sensitive.Entry {
	var opts []kgo.Opt
	switch {
	case kind.Has(Share):
		opts = append(opts, kgo.ShareGroup("kcfg-defaults"))
	case kind.Has(Consumer):
		opts = append(opts, kgo.ConsumerGroup("kcfg-defaults"))
	}
	s := &Source{opts: kgox.ReferenceValues(opts)}
	return slices.DeleteFunc(s.Collect(kind), func(e sensitive.Entry) bool { return !e.IsDefault })
}

// A Source reads the configurations of one client. It is safe for concurrent use.
//
// Each call takes about a millisecond and makes a kgo client to compare with. Nothing of
// that client is kept.
type Source struct {
	opts func(opt any) []any // kgo.Client.OptValues
}

// Skip is a key that is left out although the client may have a value for it.
type Skip struct {
	Key    string
	Reason string // never contains the value
}

// NewSource returns the Source of a client. Call it in OnNewClient: it reads FetchMaxBytes
// and FetchMaxPartitionBytes, which are reported as they were then, since reading them
// later is a data race with UpdateFetchMaxBytes. bootstrap.servers does not follow
// UpdateSeedBrokers either. Collect works in OnNewClient too.
func NewSource(cl *kgo.Client) *Source {
	maxBytes, maxPartitionBytes := cl.OptValues(kgo.FetchMaxBytes), cl.OptValues(kgo.FetchMaxPartitionBytes)
	return &Source{func(opt any) []any {
		switch reflect.ValueOf(opt).Pointer() {
		case reflect.ValueOf(kgo.FetchMaxBytes).Pointer():
			return maxBytes
		case reflect.ValueOf(kgo.FetchMaxPartitionBytes).Pointer():
			return maxPartitionBytes
		}
		return kgox.ConfiguredValues(cl, opt)
	}}
}

// Collect returns the configurations that a client of the kinds reports by default,
// sorted by key.
func (s *Source) Collect(kind Kind) []sensitive.Entry {
	entries, _ := s.collect(kind)
	return entries
}

// Skipped returns the keys that Collect leaves out for a reason that operators should
// know, sorted by key.
func (s *Source) Skipped(kind Kind) []Skip {
	_, skips := s.collect(kind)
	return skips
}

func (s *Source) collect(kind Kind) (entries []sensitive.Entry, skips []Skip) {
	v := newView(s.opts, kind)
	for _, r := range table {
		if !kind.Overlaps(r.reportedBy()) {
			continue
		}
		e, skip := r.read(v)
		if skip != "" {
			skips = append(skips, Skip{r.key, skip})
		} else if e.Key != "" {
			entries = append(entries, e)
		}
	}
	return entries, skips
}

// Read returns the configuration of one key, reported by default or not. It returns false
// if the kinds do not have the key, or if it has no value that can be told.
func (s *Source) Read(key string, kind Kind) (sensitive.Entry, bool) {
	r := find(key)
	if !kind.Overlaps(r.kinds) {
		return sensitive.Entry{}, false
	}
	e, _ := r.read(newView(s.opts, kind))
	return e, e.Key != ""
}
