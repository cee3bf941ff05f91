package probe

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/internal/control"
)

// maxConnectionRate is the number of connections per second that the syncs of all clients may open per broker.
const maxConnectionRate = 20

// reportPartitions is the number of partitions with which setup creates the reports topic.
const reportPartitions = 12

// SyncLoad estimates how many connections per second a number of clients would open with an interval.
// It warns from one connection per second, and objects if the average over all brokers exceeds
// maxConnectionRate. The busiest broker only causes a warning, because more brokers do not relieve it: a refusal
// would deny the default interval to any cluster with more than 5,500 clients.
func SyncLoad(ctx context.Context, cl *kgo.Client, clients int, interval time.Duration, warn func(string, ...any)) (objection string, _ error) {
	if clients == 0 {
		return "", nil
	}
	brokers, err := control.ListBrokers(ctx, cl)
	if err != nil {
		return "", err
	}
	connsPerSecond := 2 * float64(clients) / interval.Seconds() // one connection to poll and one to report
	if maxConnsPerSecond := float64(maxConnectionRate * len(brokers)); connsPerSecond > maxConnsPerSecond {
		minInterval := time.Duration(2*float64(clients)/maxConnsPerSecond*float64(time.Second)).Truncate(time.Second) + time.Second
		return fmt.Sprintf("with an --interval of %v, %s would open %.0f connections per second; use at least %v",
			interval, output.Plural(clients, "client"), connsPerSecond, minInterval), nil
	}
	// Every poll goes to the leader of the overrides topic, which also receives its share of the reports.
	leaderConns := float64(clients) + float64(clients)/float64(min(len(brokers), reportPartitions))
	leaderConnsPerSecond := leaderConns / interval.Seconds()
	if connsPerSecond >= 1 {
		warn("with this interval, the regular syncs of %s will open up to %.0f connections per second, "+
			"%.0f of them to the broker that leads the overrides topic; "+
			`for the peak after a change, see "Load on the cluster" (docs/compatibility.md#load-on-the-cluster)`,
			output.Plural(clients, "client"), connsPerSecond, leaderConnsPerSecond)
	}
	if leaderConnsPerSecond > maxConnectionRate {
		warn("to keep that broker within %d connections per second, use an --interval of at least %v",
			maxConnectionRate, time.Duration(math.Ceil(leaderConns/maxConnectionRate))*time.Second)
	}
	return "", nil
}
