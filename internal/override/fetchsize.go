package override

import (
	"cmp"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// FetchSizes are fetch.max.bytes and max.partition.fetch.bytes.
type FetchSizes struct{ Max, Partition int32 }

// with returns the sizes under overrides. Like kgo.NewClient, it keeps Partition within Max.
func (s FetchSizes) with(values map[string]int32) FetchSizes {
	s.Max = cmp.Or(values[dynconfig.FetchMaxBytes], s.Max)
	s.Partition = min(cmp.Or(values[dynconfig.MaxPartitionFetchBytes], s.Partition), s.Max)
	return s
}

func (o *Overrides) setFetchSizes(before, after map[string]int32) {
	if sizes := o.cl.FetchSizes.with(after); sizes != o.cl.FetchSizes.with(before) {
		o.cl.UpdateFetchMaxBytes(sizes.Max, sizes.Partition)
	}
}

// noteFetchSizes marks the sizes as effective. Call it when kgo sends a Fetch.
func (o *Overrides) noteFetchSizes() {
	for _, key := range []string{dynconfig.FetchMaxBytes, dynconfig.MaxPartitionFetchBytes} {
		if v, ok := o.value(key); ok {
			o.note(key, v, "")
		}
	}
}
