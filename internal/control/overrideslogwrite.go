package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

const (
	// writeTimeout bounds a change. An operator's tool that died in one holds up what
	// clients can read for as long.
	writeTimeout = 15 * time.Second
	// mostSkew is how much the clock of a tool that sets the end of a trial may be off.
	mostSkew = time.Minute
)

// ErrBusy is returned for a change that another one came before: read the log again.
var ErrBusy = errors.New("another operator is changing overrides; try again")

// ErrNoTransactions is returned if the cluster rejects a transaction as unsupported.
var ErrNoTransactions = errors.New("transactions are not supported")

// write appends records in a transaction, if the log still ends where it was read to. The
// transactional id is the name of the topic. So the next writer that starts ends a
// transaction that is still open, and only one of two can commit.
func (v *Session) write(ctx context.Context, t *topic, end int64, timed bool, records ...record) error {
	caller := ctx
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	to, err := v.leader(t, 0)
	if err != nil {
		return err
	}
	_, brokers := v.brokers()
	cl, err := v.session(brokers, kgo.TransactionalID(t.name), kgo.TransactionTimeout(writeTimeout),
		kgo.RequestRetries(20), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(time.Second), // a leader or the coordinator may die
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, _, err := cl.ProducerID(ctx); err != nil {
		return explainNoCoordinator(t.unwritten("InitProducerId", err), len(brokers))
	}
	switch now, err := offsetAt(ctx, to, t, 0, latest); {
	case err != nil:
		return err
	case now != end:
		return t.failed("Produce", ErrBusy)
	}
	if err := cl.BeginTransaction(); err != nil {
		return t.unwritten("Produce", err)
	}
	var all []*kgo.Record
	for _, r := range records {
		all = append(all, &kgo.Record{Topic: t.name, Key: r.key, Value: r.value})
	}
	err = cl.ProduceSync(ctx, all...).FirstErr()
	if err == nil && !v.toldTime && timed {
		err = t.checkClock(ctx, to, all[0].Offset)
	}
	over, cancelOver := context.WithTimeout(context.WithoutCancel(ctx), 2*writeTimeout)
	defer cancelOver()
	defer context.AfterFunc(caller, func() { time.AfterFunc(time.Second, cancelOver) })() // time to abort
	ended := cl.EndTransaction(over, kgo.TransactionEndTry(err == nil))
	if code, ok := errors.AsType[*kerr.Error](ended); err == nil && ended != nil && (!ok || code.Retriable) {
		// Not wrapped: another try could make the change twice.
		return fmt.Errorf("the change may or may not have been committed; check kcfg history: %s", errtext.Message(ended))
	}
	if err := cmp.Or(err, ended); err != nil {
		return t.unwritten("Produce", err)
	}
	// A broker answers before it has written the end of the transaction. A reader that
	// looks after the change must find it.
	for committed := int64(0); err == nil && committed <= all[len(all)-1].Offset; {
		committed, err = offsetAt(over, to, t, 0, latest)
	}
	return nil
}

// checkClock refuses the end of a trial that a wrong clock has set. The record at the offset
// has the time of the broker.
func (t *topic) checkClock(ctx context.Context, leader *broker, offset int64) error {
	ahead := time.Until(leader.clock.Now()) // before the record corrects the clock
	records, _, _, _, err := fetch(ctx, leader, t, 0, offset, 1, uncommitted)
	if err != nil || len(records) == 0 {
		return err
	}
	if skew := (time.Since(records[0].Timestamp) + ahead).Round(time.Second); skew.Abs() > mostSkew {
		return fmt.Errorf("the local clock differs by %v from the brokers' clock, which ends trials; correct the clock, or grant this user Describe on the cluster", skew)
	}
	return nil
}

// unwritten returns why a change was not made.
func (t *topic) unwritten(request string, err error) error {
	code, ok := errors.AsType[*kerr.Error](err)
	switch {
	case !ok && err != nil:
		return t.failed(request, err)
	case !ok:
		return nil
	case slices.Contains([]*kerr.Error{kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState, kerr.ConcurrentTransactions}, code):
		return t.failed(request, ErrBusy)
	case code == kerr.UnsupportedVersion, code == kerr.UnsupportedForMessageFormat, code == kerr.InvalidRequest:
		return fmt.Errorf("%w: %w", ErrNoTransactions, t.refused(request, "Write", code.Code))
	case code == kerr.TransactionalIDAuthorizationFailed:
		return cfgerrors.WithOperation(cfgerrors.FromCode(code.Code, ""), "Write", "transactional id "+t.name)
	}
	return t.refused(request, "Write", code.Code)
}
