package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// ErrHasOverrides is returned by Client.Restore if the cluster has overrides.
var ErrHasOverrides = errors.New("kcfg: the cluster already has overrides")

// Backup is the content of an overrides topic, as saved from Client.Overrides.
type Backup struct {
	// Cluster is Kafka's cluster ID. Restore refuses a backup of another cluster.
	Cluster string
	// Name, Interval and Replicas have the same meaning and defaults as in Setup.
	Name     string
	Interval time.Duration
	Replicas int16
	// Suspension, if not nil, restores the overrides as suspended. If its At is zero, the suspension gets
	// the restore's author, reason and time. A suspension that is already in the topic takes precedence.
	Suspension *Suspension
	// Overrides keep their settings and reasons. Trials that have ended are omitted.
	Overrides []dynconfig.Override
}

// Restore recovers a lost overrides topic. It creates the topic if necessary and writes the header
// and all overrides in one transaction, so running clients that use those values keep them. It
// returns what it wrote, or with Change.ValidateOnly what it would write.
//
// Restore fails with ErrHasOverrides if any override is set. It never ends a suspension, does not
// use the reports topic, and ignores Change.Seen. It needs the same permissions as Setup.
func (a *Client) Restore(ctx context.Context, c Change, b Backup) (restored Overrides, err error) {
	defer func() {
		if err != nil {
			restored = Overrides{}
			err = errtext.Public(err)
		}
	}()
	// This read also learns the brokers' time, and finds overrides that were set over the RPCs.
	current, err := a.Overrides(ctx)
	if _, notSetUp := errors.AsType[*cfgerrors.NotSetUpError](err); err != nil && !notSetUp {
		return restored, err
	}
	if len(current.All) > 0 {
		return restored, ErrHasOverrides
	}
	restored, err = a.writeBackup(ctx, Change{By: c.By, Reason: c.Reason, ValidateOnly: true}, b)
	if err != nil {
		return restored, err
	}
	if c.ValidateOnly {
		return restored, a.checkTransactions(ctx)
	}
	_, err = a.ensureOverridesTopic(ctx, b.Replicas, func() (err error) {
		restored, err = a.writeBackup(ctx, c, b)
		return err
	})
	return restored, err
}

// writeBackup checks the backup against the topic's current content, and writes it unless c.ValidateOnly is
// set.
func (a *Client) writeBackup(ctx context.Context, c Change, b Backup) (out Overrides, err error) {
	err = a.withSession(ctx, func(session *control.Session) error {
		return session.Restore(ctx, c.ValidateOnly, func(l control.OverridesLog) (_ dynconfig.Header, _ []dynconfig.Override, err error) {
			c.By = cmp.Or(c.By, l.User)
			now := a.Now().UTC()
			out, err = b.withRestoredHeader(overridesOf(l, now), c, now)
			if err == nil {
				out.All, err = a.restoredOverrides(ctx, c, b, now)
			}
			return out.Header, out.All, err
		})
	})
	return out, err
}

// withRestoredHeader checks that the backup may replace state, and returns state with the new header.
func (b *Backup) withRestoredHeader(state Overrides, c Change, now time.Time) (Overrides, error) {
	h := &state.Header
	if b.Cluster != h.Cluster {
		return state, fmt.Errorf("the backup is from cluster %+q, but this is cluster %+q", b.Cluster, h.Cluster)
	}
	if len(state.All) > 0 {
		return state, ErrHasOverrides
	}
	setup := Setup{Name: b.Name, Interval: b.Interval}
	if err := setup.check(); err != nil {
		return state, err
	}
	setup.updateHeader(h)
	h.Restored = true
	h.By = c.By
	h.Reason = c.Reason
	h.At = now
	if s := cmp.Or(state.Suspension, b.Suspension); s != nil {
		h.Suspended = true
		if !s.At.IsZero() {
			h.By = s.By
			h.Reason = s.Reason
			h.At = s.At
		}
		state.Suspension = &Suspension{By: h.By, At: h.At, Reason: h.Reason}
	}
	// Reserve room for the topic ID, which Session.Restore adds later: 16 bytes in base64.
	const topicIDLength = 22
	if key, value := h.Encode(); len(key)+len(value)+topicIDLength > dynconfig.MaxRecord {
		return state, fmt.Errorf("the header would exceed %d bytes; use a shorter name or reason", dynconfig.MaxRecord)
	}
	return state, nil
}

// restoredOverrides validates the overrides of a backup and returns them as they will be stored.
func (a *Client) restoredOverrides(ctx context.Context, c Change, b Backup, now time.Time) (out []dynconfig.Override, err error) {
	overrides := overridesOf(control.OverridesLog{All: b.Overrides}, now).All
	for i := range overrides {
		o := &overrides[i]
		o.NoUndo = true
		o.Setting, err = o.Normal(o.Key)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.Entity, err)
		}
	}
	if overrides, err = a.resolveOverrides(overrides, nil); err != nil {
		return nil, err
	}
	c.Reason = "" // each override keeps its own reason
	empty := control.OverridesLog{Header: dynconfig.Header{Cluster: b.Cluster}}
	for _, entity := range groupByEntity(overrides) {
		checked, err := a.prepareOverrides(ctx, c, empty, now, entity.Overrides)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", entity.Entity, err)
		}
		out = append(out, checked...)
	}
	return out, nil
}
