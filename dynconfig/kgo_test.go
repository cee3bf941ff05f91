package dynconfig_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// kgoOption returns the kgo option that sets key to n, which is a result of Parse.
func kgoOption(key string, n int32) kgo.Opt {
	d := time.Duration(n) * time.Millisecond
	switch key {
	case "acks":
		return kgo.RequiredAcks(map[int32]kgo.Acks{-1: kgo.AllISRAcks(), 0: kgo.NoAck(), 1: kgo.LeaderAck()}[n])
	case "session.timeout.ms":
		return kgo.SessionTimeout(d)
	case "heartbeat.interval.ms":
		return kgo.HeartbeatInterval(d)
	case "fetch.min.bytes":
		return kgo.FetchMinBytes(n)
	}
	return kgo.FetchMaxWait(d)
}

func TestDecideRefusesValuesThatKgoRejectsAsOptions(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	value := func(key string) int32 {
		if key == "acks" {
			return rnd.Int32N(3) - 1
		}
		return rnd.Int32() >> rnd.IntN(32) // small values are as likely as large values
	}
	refused, used := make(map[string]int), make(map[string]int)
	for range 100 {
		configured := []kgo.Opt{kgo.ConsumerGroup("g")}
		if rnd.IntN(2) == 0 {
			configured = append(configured, kgo.DisableIdempotentWrite())
		}
		for _, key := range dynconfig.Keys() {
			if rnd.IntN(3) == 0 {
				configured = append(configured, kgoOption(key, value(key)|1)) // |1 avoids a heartbeat interval of 0, with which kgo panics
			}
		}
		cl, err := kgo.NewClient(configured...)
		if err != nil {
			continue
		}
		interval := cl.OptValue(kgo.HeartbeatInterval).(time.Duration)
		r := &pushconfig.Report{User: "alice", Kind: pushconfig.Producer | pushconfig.Consumer, Accepts: dynconfig.Keys(), Limits: pushconfig.Limits{MinAcks: "0", MaxHeartbeatMillis: interval.Milliseconds()}}
		r.Configs, _ = sensitive.Filter(pushconfig.Collect(cl, r.Kind)...)
		cl.Close()
		for range 20 {
			var all []dynconfig.Override
			values := make(map[string]int32)
			for _, key := range dynconfig.Keys() {
				if rnd.IntN(2) == 0 {
					values[key] = value(key)
					all = append(all, permanent(alice, key, dynconfig.Text(key, values[key])))
				}
			}
			got := dynconfig.Decide(r, all, now).Values
			for key, n := range values {
				_, uses := got[key]
				if err := kgo.ValidateOpts(append(slices.Clip(configured), kgoOption(key, n))...); err != nil {
					refused[key]++
					require.False(t, uses, "%s=%d: %v", key, n, err)
				} else if uses {
					used[key]++
				}
			}
		}
	}
	assert.Len(t, refused, 4, "kgo accepts every fetch.min.bytes")
	assert.Len(t, used, 5)
	t.Log(refused, used)
}
