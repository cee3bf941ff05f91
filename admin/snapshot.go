package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Snapshot is one read of the overrides, on which a change can be planned before it is written. Its later calls fetch
// only the records that were added since. It is not safe for concurrent use, and does not need to be closed.
type Snapshot struct {
	Overrides

	client *Client
	log    control.OverridesLog
	reader *control.Operator // has the latest read of the topic
}

// Snapshot reads the overrides like [Client.Overrides]. If an open transaction hides a change, it returns
// [cfgerrors.ErrStale] together with a snapshot that lacks that change. After any other error, the snapshot is nil.
func (a *Client) Snapshot(ctx context.Context) (*Snapshot, error) {
	s := &Snapshot{client: a, reader: a.newOperator()}
	err := a.useOperator(ctx, s.reader, func(operator *control.Operator) (err error) {
		s.log, err = readCurrentLog(ctx, operator)
		return err
	})
	if err != nil && !errors.Is(err, cfgerrors.ErrStale) {
		return nil, errtext.Public(err)
	}
	s.Overrides = overridesOf(s.log, a.Now())
	return s, errtext.Public(err)
}

// nextOperator returns an Operator that continues the read. It looks up the brokers again, because much time may have passed.
func (s *Snapshot) nextOperator() *control.Operator {
	next := s.client.newOperator()
	next.ContinueLog(s.reader)
	s.reader = next
	return next
}

// History is like [Client.History], as of the snapshot.
func (s *Snapshot) History() ([]dynconfig.Event, error) {
	if s.log.RPC {
		return nil, errtext.Public(unsupportedOverRPC("history"))
	}
	return historyOf(control.OverridesLog{History: slices.Clone(s.log.History)}, s.client.Now()), nil
}

// Reports is like [Client.Reports].
func (s *Snapshot) Reports(ctx context.Context) (Reports, error) {
	return s.client.readReports(ctx, s.nextOperator())
}

// Preview returns what writing an edit would change. It sends no request and does not run the [AlterPolicy], except
// on the RPC transport, where the broker validates the edit.
func (s *Snapshot) Preview(ctx context.Context, c Change, e Edit) ([]Altered, error) {
	if s.log.RPC {
		c.ValidateOnly = true
		return s.client.write(ctx, s.nextOperator(), c, e)
	}
	out, err := e.apply(s.log, c, s.client.Now(), s.client.checkEntity)
	return e.results(out, 0, err)
}

// Write stores an edit, with the snapshot's Seen in place of Change.Seen. It returns the change's ID in the history, or
// -1 if the history has no new change. Its permissions and errors are those of [Client.AlterOverrides].
func (s *Snapshot) Write(ctx context.Context, c Change, e Edit) (id int64, err error) {
	c.Seen = s.Seen
	operator := s.nextOperator()
	_, err = s.client.write(ctx, operator, c, e)
	return operator.ChangeID(), err
}
