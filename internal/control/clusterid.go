package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// An advertised address can lead to another cluster, as with a forwarded port or a pod's reused IP. The check of KIP-1242
// skips seeds, and each of our connections is the seed of its own client. So we compare cluster IDs when we look up the
// topics. Other requests are not checked, because their responses name no cluster.

// wrongClusterError describes a broker of another cluster. It is transient, because the address may be corrected, or the
// kgo client may move to that cluster.
type wrongClusterError struct{ addr, got, want string }

func (e *wrongClusterError) Error() string {
	return fmt.Sprintf("address %+.300q leads to cluster %+.100q instead of %+.100q; unless the cluster has moved, check advertised.listeners",
		e.addr, e.got, e.want)
}

func (*wrongClusterError) Unwrap() error { return kerr.BrokerNotAvailable }

// IsWrongCluster reports whether err says that a broker's address leads to another cluster.
func IsWrongCluster(err error) bool {
	_, ok := errors.AsType[*wrongClusterError](err)
	return ok
}

// checkCluster returns a *dialError if the broker at addr must be skipped, because it belongs to the cluster got instead
// of want. An empty ID proves nothing.
func (s *Session) checkCluster(ctx context.Context, addr, got, want string) error {
	if got == "" || want == "" || got == want {
		return nil
	}
	var err error = &wrongClusterError{addr, got, want}
	if s.followsSeeds {
		hasMoved, rejection := s.seedsLeadTo(ctx, got)
		if hasMoved {
			return nil
		}
		err = errors.Join(err, rejection) // so that package admin does not retry a failed login
	}
	return &dialError{err}
}

// seedTimeout is how long a seed may take to answer. It is as long as kgo's default for a dial, because the only seed that
// disagrees may be slow. Without it, kgo would dial a silent seed twice, and two lookups would outlast a call of 30 seconds.
const seedTimeout = 10 * time.Second

// seedsLeadTo reports whether all seeds that answer name a cluster, as they do after a failover by DNS. A seed that rejects
// the credentials counts as another cluster, because the caller has just authenticated to this cluster with them. kgo
// reveals only its original seeds, not those of UpdateSeedBrokers.
//
// It opens new connections, because an open one shows only where a seed used to lead. Asking through the caller's client
// could also move that client to the wrong cluster.
func (c *Control) seedsLeadTo(ctx context.Context, cluster string) (agree bool, rejection error) {
	fresh := c.NewSession()
	defer fresh.CloseConns()
	ask := func(ctx context.Context, addr string) (_ string, err error) {
		defer c.cfg.OnPanic.Recover("a metadata request", &err)
		conn, err := fresh.brokerAt(addr, "seed")
		if err != nil {
			return "", err
		}
		ctx, cancel := context.WithTimeout(ctx, seedTimeout)
		defer cancel()
		found, err := fetchMetadata(ctx, conn)
		if cfgerrors.Final(err) {
			return "", err
		}
		return found.cluster, nil // empty for a dead seed; after three errors, the search would skip the remaining seeds
	}
	for got := range searchBrokers(ctx, c.seeds(), ask) {
		if got.err != nil || got.value != "" && got.value != cluster {
			return false, got.err
		}
		agree = agree || got.value == cluster
	}
	return agree && ctx.Err() == nil, nil
}
