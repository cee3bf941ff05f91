package control

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// SetHeader changes the header of the topic of the overrides, and returns it as it is
// then. With a nil change it only looks, and the topic may be missing. Without by it
// is the user who changes it.
//
// The error is a *cfgerrors.NotSetUpError for a topic that is not ours. It is left alone.
func (v *Visit) SetHeader(ctx context.Context, by, reason string, change func(*dynconfig.Header)) (h dynconfig.Header, err error) {
	_, brokers := v.brokers()
	to, err := v.at(brokers[0], v.cfg.Names.Overrides)
	if err != nil {
		return h, err
	}
	cluster, found, err := ask(ctx, to, v.cfg.Names.Overrides)
	if err != nil {
		return h, err
	}
	t := found[0]
	h = dynconfig.Header{IntervalMillis: DefaultInterval.Milliseconds()}
	if t == nil {
		if change != nil {
			err = fmt.Errorf("topic %s: %w", v.cfg.Names.Overrides, kerr.UnknownTopicOrPartition)
		}
		return h, err
	}
	if to, err = v.leader(t, 0); err != nil {
		return h, err
	}
	var l overridesLog
	if err := l.read(ctx, to, t, cluster, nil); err != nil {
		return h, err
	}
	if err := l.foreign(t, cluster); err != nil {
		return h, err
	}
	if l.header != nil {
		h = *l.header
	}
	if change == nil {
		return h, nil
	}
	before := h
	h.Version, h.Cluster, h.TopicID = dynconfig.RecordVersion, cluster, t.idText()
	if change(&h); h == before {
		return h, nil
	}
	h.By, h.Reason, h.At = cmp.Or(by, v.User()), reason, v.Now().UTC()
	key, value := h.Encode()
	return h, v.write(ctx, t, l.next, false, record{key, value})
}

// foreign returns why a topic cannot be set up.
func (l *overridesLog) foreign(t *topic, cluster string) error {
	var reason string
	switch {
	case len(t.leaders) != 1:
		reason = fmt.Sprintf("it has %d partitions instead of 1", len(t.leaders))
	case l.header == nil && (len(l.last) > 0 || l.skips > 0):
		reason = "it has records and no header"
	case l.header != nil && l.header.Cluster != cluster:
		reason = "it was set up for another cluster"
	default:
		return nil
	}
	return &cfgerrors.NotSetUpError{Topic: t.name, Reason: reason + ": delete it, and run kcfg setup again"}
}
