package pushconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Kind is the set of roles that a client has, which determines the keys that it reports. For
// example, a transactional client that consumes is both a Producer and a Consumer.
type Kind uint8

// These are the client kinds. They are bit flags and can be combined.
const (
	Producer Kind = 1 << iota
	Consumer
	Share
	Admin
)

var kindNames = [...]string{"producer", "consumer", "share", "admin"}

// Has reports whether k includes every kind in o.
func (k Kind) Has(o Kind) bool { return k&o == o }

// Overlaps reports whether k and o have a kind in common.
func (k Kind) Overlaps(o Kind) bool { return k&o != 0 }

// String returns the names of the kinds, joined by a comma.
func (k Kind) String() string {
	var names []string
	for i, name := range kindNames {
		if k&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// MarshalText returns String.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (k *Kind) UnmarshalText(text []byte) error {
	var parsed Kind
	if len(text) > 0 {
		for name := range strings.SplitSeq(string(text), ",") {
			i := slices.Index(kindNames[:], name)
			if i < 0 {
				return fmt.Errorf("kcfg: unknown kind of client %q: it must be one of %q", name, kindNames)
			}
			parsed |= 1 << i
		}
	}
	*k = parsed
	return nil
}

// KindOf infers a client's kind from its options:
//
//   - A client with a share group is a share consumer.
//   - Any other client with a group, topics or partitions to consume is a consumer.
//   - A client with a transactional ID, or with no other kind, is a producer.
//
// The extra argument adds kinds that options cannot reveal, such as Admin.
func KindOf(cl *kgo.Client, extra Kind) Kind {
	return (&optionView{optValues: cl.OptValues}).kindOf(extra)
}

func (v *optionView) kindOf(extra Kind) Kind {
	kind := extra & (Producer | Admin)
	runRecovered(func() {
		switch {
		case optValue[string](v, kgo.ShareGroup) != "":
			kind |= Share
		case extra.Has(Consumer),
			optValue[string](v, kgo.ConsumerGroup) != "",
			len(optValue[[]string](v, kgo.ConsumeTopics)) > 0,
			len(optValue[map[string]map[int32]kgo.Offset](v, kgo.ConsumePartitions)) > 0:
			kind |= Consumer
		}
		if optValue[string](v, kgo.TransactionalID) != "" {
			kind |= Producer
		}
	})
	if kind == 0 {
		kind = Producer
	}
	return kind
}
