package kgox

import (
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FirstSeed is the node ID that kgo gives the first seed. Each further seed gets the next ID.
const FirstSeed int32 = math.MinInt32

// SplitSeeds returns the addresses in a value of kgo.SeedBrokers. From franz-go 1.22.6, each seed can be a list that is
// separated by commas, and OptValue returns it as it was given.
func SplitSeeds(seeds []string) (addrs []string) {
	for _, list := range seeds {
		for addr := range strings.SplitSeq(strings.Trim(list, ", "), ",") {
			addrs = append(addrs, strings.TrimSpace(addr))
		}
	}
	return addrs
}

// AskSeedNext makes cl choose the seed with the given node ID for its next request that any broker can answer. That
// includes the FindCoordinator and Metadata requests that kgo sends for a caller, whose broker no option selects. It
// sends nothing. Retries still go to other brokers, and a concurrent request or metadata response undoes the choice.
//
// kgo uses each discovered broker in random order, then one seed, and then starts over with the next seed. So
// AskSeedNext uses up the turns before the wanted one, with requests that are already canceled.
func AskSeedNext(cl *kgo.Client, seed int32) {
	ctx := canceledContext()
	skipTurn := func() int32 { return cl.RequestSharded(ctx, kmsg.NewPtrApiVersionsRequest())[0].Meta.NodeID }
	brokers, seeds := len(cl.DiscoveredBrokers()), len(cl.SeedBrokers())
	previousSeed := seed - 1
	if seed == FirstSeed {
		previousSeed = FirstSeed + int32(seeds-1)
	}
	for range (brokers + 1) * seeds {
		if skipTurn() == previousSeed {
			break
		}
	}
	for range brokers {
		skipTurn()
	}
}
