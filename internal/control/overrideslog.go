package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// mostOverrides bounds what a reader keeps. An operator's tool reads all of them, a
// client only its own.
const mostOverrides = 100_000

// overridesLog is what was read of the topic of the overrides, which has one partition.
type overridesLog struct {
	cluster string
	topic   [16]byte // its id
	user    string   // whose overrides are kept, if not all are

	recreated    bool // this reader has seen the topic with another ID
	headerCopied bool // the header was written outside a transaction, which kcfg never does

	next   int64
	header *dynconfig.Header
	last   map[dynconfig.Target]dynconfig.Override

	history []dynconfig.Event // for an operator's tool
	writer  writer            // of its last event

	previousInterval time.Duration // if it was longer than that of the header
	previousUntil    time.Time

	changed       time.Time // append time of the last header or kept override; zero if unknown
	intervalKnown time.Time // when every polling client has learned the header's interval

	skips   int   // records that were skipped so far
	skipped error // why the last one was, until it is logged
}

// writer is another one for each transaction.
type writer struct {
	id    int64
	epoch int16
	at    time.Time
}

// read goes on to the end that the topic has now. wanted says whose overrides to keep,
// nil for all. What was read before an error counts: the next call goes on there.
func (l *overridesLog) read(ctx context.Context, leader *broker, t *topic, cluster string, wanted func(dynconfig.Entity, string) bool) error {
	for end := int64(-1); end < 0 || l.next < end; {
		records, next, stable, skipped, err := fetch(ctx, leader, t, 0, l.next, maxFetch, committed)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			start, err := offsetAt(ctx, leader, t, 0, earliest)
			if err != nil {
				return err
			}
			*l = overridesLog{cluster: l.cluster, topic: l.topic, user: l.user, recreated: l.recreated, next: start, skips: l.skips}
			continue
		}
		if err != nil {
			return err
		}
		if end < 0 {
			end = stable
		}
		if skipped != nil {
			l.skip(l.next, skipped)
		}
		for _, r := range records {
			h, o, err := dynconfig.ParseRecord(cluster, r.Key, r.Value, wanted)
			switch {
			case err != nil:
				l.skip(r.Offset, err)
			case h != nil:
				if l.header != nil && l.header.Interval() > h.Interval() {
					l.previousInterval, l.previousUntil = l.header.Interval(), r.Timestamp
				}
				if l.header != nil && l.header.Interval() != h.Interval() {
					known := r.Timestamp.Add(l.header.Interval())
					if known.After(l.intervalKnown) {
						l.intervalKnown = known
					}
				}
				l.header = h
				l.headerCopied = !r.Attrs.IsTransactional()
				l.changed = appendTime(r)
				if wanted == nil {
					l.note(r, dynconfig.Event{By: h.By, Reason: h.Reason, Header: h})
				}
			case o != nil:
				l.inheritOrigin(o)
				l.keep(r.Offset, *o)
				l.changed = appendTime(r)
				if wanted == nil {
					l.note(r, dynconfig.Event{By: o.By, Reason: o.Reason, Overrides: []dynconfig.Override{*o}})
				}
			}
		}
		l.next = next
	}
	return nil
}

// inheritOrigin keeps the origin of an unchanged permanent value, which older writers omit.
func (l *overridesLog) inheritOrigin(o *dynconfig.Override) {
	previous := l.last[o.Target()]
	unchanged := o.Standing != nil && previous.Standing != nil && *o.Standing == *previous.Standing
	if unchanged && o.StandingOrigin == nil {
		origin, _ := previous.Origins()
		o.StandingOrigin = &origin
	}
}

func (l *overridesLog) keep(offset int64, o dynconfig.Override) {
	if l.last == nil {
		l.last = make(map[dynconfig.Target]dynconfig.Override)
	}
	k := o.Target()
	if _, ok := l.last[k]; !ok && len(l.last) >= mostOverrides {
		l.skip(offset, fmt.Errorf("there are more than %d overrides", mostOverrides))
		return
	}
	l.last[k] = o
}

// note adds a record to the history. All records of one transaction are one event.
func (l *overridesLog) note(r *kgo.Record, e dynconfig.Event) {
	w := writer{id: r.ProducerID, epoch: r.ProducerEpoch}
	if e.Header == nil {
		w.at = e.Overrides[0].At
	}
	if n := len(l.history); n > 0 && w == l.writer && e.Header == nil {
		last := &l.history[n-1]
		last.Overrides = append(last.Overrides, e.Overrides...)
		return
	}
	e.ID, e.At = r.Offset, r.Timestamp
	if e.Header != nil && e.Header.Restored {
		e.Restored = true
		if e.Header.Suspended {
			e.At = e.Header.At
		}
		if n := len(l.history); n > 0 && w.id == l.writer.id && w.epoch == l.writer.epoch {
			l.history[n-1].Restored = true
		}
	}
	l.writer = w
	if l.history = append(l.history, e); len(l.history) > mostOverrides {
		l.history = l.history[1:]
	}
}

func (l *overridesLog) skip(offset int64, why error) {
	l.skips++
	l.skipped = errtext.Errorf("offset %d: %w", offset, why)
}

// valid returns why nothing of the topic counts.
func (l *overridesLog) valid(t *topic, cluster string) error {
	var reason string
	switch h := l.header; {
	case h == nil:
		reason = "it has no header record; " + restoreOrSetup
	case h.Cluster != cluster:
		reason = "it was set up for another cluster; delete it, then " + restoreOrSetup
	case !l.headerBelongsTo(t):
		reason = "it was recreated after setup; " + restoreOrSetup
	default:
		return nil
	}
	return &cfgerrors.NotSetUpError{Topic: t.name, Reason: reason}
}

// headerBelongsTo reports whether the header was written for t, and not for an earlier topic of that name.
func (l *overridesLog) headerBelongsTo(t *topic) bool {
	switch {
	case t.idText() == "": // old brokers, or kgo.MaxVersions
		return true
	case l.header.TopicID == "": // set up before an upgrade gave the topic an ID
		return !l.recreated && !l.headerCopied
	}
	return l.header.TopicID == t.idText()
}

// all returns the overrides, sorted by entity and key.
func (l *overridesLog) all() []dynconfig.Override {
	return slices.SortedFunc(maps.Values(l.last), func(a, b dynconfig.Override) int {
		if c := strings.Compare(a.Entity.String(), b.Entity.String()); c != 0 {
			return c
		}
		return strings.Compare(a.Key, b.Key)
	})
}
