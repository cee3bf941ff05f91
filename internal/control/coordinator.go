package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// explainNoCoordinator adds the usual cause to a failed InitProducerId on a small cluster.
// Kafka writes that cause only to the broker's log.
func explainNoCoordinator(err error, brokers int) error {
	const defaultReplicas = 3
	unavailable := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kerr.CoordinatorNotAvailable)
	if !unavailable || brokers >= defaultReplicas {
		return err
	}
	return fmt.Errorf("%w; by default, transactions need %d brokers, and this cluster has %d online: "+
		"start more brokers, or set transaction.state.log.replication.factor=%d and transaction.state.log.min.isr=1 and restart the brokers",
		err, defaultReplicas, brokers, brokers)
}
