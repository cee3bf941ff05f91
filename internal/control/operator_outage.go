package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// explainOutage adds the next step to an error that missing replicas can cause. The metadata does not always
// show them: it lags behind a broker's failure, and stops changing when the controllers lose their quorum.
func (t *topic) explainOutage(err error) error {
	if IsCertificateRefused(err) { // the broker is up
		return err
	}
	const nextStep = `see "Replicas are missing" in docs/recovery.md`
	if t.shortage == "" {
		return fmt.Errorf("%w; usually, brokers are unreachable or replicas are missing; %s", err, nextStep)
	}
	return fmt.Errorf("%w; replicas are missing: %s; %s", err, t.shortage, nextStep)
}

// explainRead explains an error that shows that a partition has no working leader. A timeout does not show
// that, because a read can also be too large.
func (t *topic) explainRead(err error) error {
	_, unreachable := errors.AsType[*dialError](err)
	if unreachable || errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.OffsetNotAvailable) {
		return t.explainOutage(err)
	}
	return err
}

// explainWrite explains a transaction that the brokers could not complete. kgo retries NOT_ENOUGH_REPLICAS
// and the coordinator's errors, so the error is usually a timeout.
func (t *topic) explainWrite(err error) error {
	// A broker that is slow to learn about a new topic is not an outage.
	transient := cfgerrors.Retriable(err) && !errors.Is(err, kerr.UnknownTopicOrPartition) || kgo.IsRetryableBrokerErr(err)
	if transient || errors.Is(err, context.DeadlineExceeded) {
		return t.explainOutage(err)
	}
	return err
}

// explainNoCoordinator explains a failed InitProducerId. On a small cluster, the usual cause is that Kafka
// cannot create the coordinator's topic, which it writes only to the broker's log. That cause is ruled out if
// the overrides topic ends after offset 0, because a transaction has then written to it.
func (t *topic) explainNoCoordinator(err error, brokers int, end int64) error {
	const defaultReplicas = 3
	unavailable := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kerr.CoordinatorNotAvailable)
	if !unavailable || brokers >= defaultReplicas || end > 0 || t.shortage != "" {
		return t.explainWrite(err)
	}
	return fmt.Errorf("%w; by default, transactions need %d brokers, and this cluster has %d online: "+
		"start more brokers, or set transaction.state.log.replication.factor=%d and transaction.state.log.min.isr=1 and restart the brokers",
		err, defaultReplicas, brokers, brokers)
}
