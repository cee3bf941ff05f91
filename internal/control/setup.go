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
func (v *Session) SetHeader(ctx context.Context, by, reason string, change func(*dynconfig.Header)) (h dynconfig.Header, err error) {
	t, l, err := v.inspect(ctx, change != nil)
	if err != nil {
		return h, err
	}
	h = l.headerOrDefault()
	if change == nil {
		return h, nil
	}
	before := h
	h.Version, h.Cluster, h.TopicID = dynconfig.RecordVersion, l.cluster, t.idText()
	if change(&h); h == before {
		return h, nil
	}
	h.Restored = false
	h.By, h.Reason, h.At = cmp.Or(by, v.User()), reason, v.Now().UTC()
	key, value := h.Encode()
	return h, v.write(ctx, t, l.next, false, record{key, value})
}

// Restore passes the content of the overrides topic to prepare, and writes the header and the
// overrides that it returns in one transaction. With validateOnly, the topic may be missing.
func (v *Session) Restore(ctx context.Context, validateOnly bool, prepare func(OverridesLog) (dynconfig.Header, []dynconfig.Override, error)) error {
	t, l, err := v.inspect(ctx, !validateOnly)
	if err != nil {
		return err
	}
	current := OverridesLog{Header: l.headerOrDefault(), All: l.all(), History: l.history, User: v.User()}
	current.Header.Version, current.Header.Cluster = dynconfig.RecordVersion, l.cluster
	header, overrides, err := prepare(current)
	if err != nil || validateOnly {
		return err
	}
	var records []record
	for _, o := range overrides {
		key, value := o.Encode(l.cluster)
		records = append(records, record{key, value})
	}
	// The header comes last, so that a reader cannot accept a new topic before it has every override.
	header.TopicID = t.idText()
	key, value := header.Encode()
	return v.write(ctx, t, l.next, false, append(records, record{key, value})...)
}

// inspect reads an overrides topic that may have no header yet. A missing topic is nil.
func (v *Session) inspect(ctx context.Context, mustExist bool) (*topic, *overridesLog, error) {
	name := v.cfg.Names.Overrides
	_, brokers := v.brokers()
	to, err := v.at(brokers[0], name)
	if err != nil {
		return nil, nil, err
	}
	cluster, found, err := ask(ctx, to, name)
	if err != nil {
		return nil, nil, err
	}
	t, l := found[0], &overridesLog{cluster: cluster}
	if t == nil {
		if mustExist {
			err = fmt.Errorf("topic %s: %w", name, kerr.UnknownTopicOrPartition)
		}
		return nil, l, err
	}
	if to, err = v.leader(t, 0); err != nil {
		return nil, nil, err
	}
	if err := l.read(ctx, to, t, cluster, nil); err != nil {
		return nil, nil, err
	}
	return t, l, l.foreign(t, cluster)
}

func (l *overridesLog) headerOrDefault() dynconfig.Header {
	if l.header == nil {
		return dynconfig.Header{IntervalMillis: DefaultInterval.Milliseconds()}
	}
	return *l.header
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
	return &cfgerrors.NotSetUpError{Topic: t.name, Reason: reason + "; delete it, then run kcfg setup again, or kcfg restore FILE to recover lost overrides"}
}
