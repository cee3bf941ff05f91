//go:build synctests

package differential_test

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// kgoOptions maps each key to the option that sets the same value in code.
var kgoOptions = map[string]struct {
	build     func(value int) kgo.Opt
	groupOnly bool
}{
	dynconfig.Acks:              {build: requiredAcks},
	dynconfig.SessionTimeout:    {build: func(v int) kgo.Opt { return kgo.SessionTimeout(millis(v)) }, groupOnly: true},
	dynconfig.HeartbeatInterval: {build: func(v int) kgo.Opt { return kgo.HeartbeatInterval(millis(v)) }, groupOnly: true},
	dynconfig.FetchMinBytes:     {build: func(v int) kgo.Opt { return kgo.FetchMinBytes(int32(v)) }},
	dynconfig.FetchMaxWait:      {build: func(v int) kgo.Opt { return kgo.FetchMaxWait(millis(v)) }},

	dynconfig.CompressionType:        {build: compression},
	dynconfig.FetchMaxBytes:          {build: func(v int) kgo.Opt { return kgo.FetchMaxBytes(int32(v)) }},
	dynconfig.MaxPartitionFetchBytes: {build: func(v int) kgo.Opt { return kgo.FetchMaxPartitionBytes(int32(v)) }},
}

// compression returns the option for the codec with the given Kafka ID.
func compression(id int) kgo.Opt {
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	return kgo.ProducerBatchCompression(codecs[id])
}

func requiredAcks(value int) kgo.Opt {
	return kgo.RequiredAcks(map[int]kgo.Acks{-1: kgo.AllISRAcks(), 0: kgo.NoAck(), 1: kgo.LeaderAck()}[value])
}

func millis(value int) time.Duration { return time.Duration(value) * time.Millisecond }

// valueOpts returns the options that set the given values.
func (s *situation) valueOpts(values map[string]int) (opts []kgo.Opt) {
	inGroup := s.kind != noGroup && s.kind != share
	for key, value := range values {
		if option := kgoOptions[key]; inGroup || !option.groupOnly {
			opts = append(opts, option.build(value))
		}
	}
	return opts
}
