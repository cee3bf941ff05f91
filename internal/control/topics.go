package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// DefaultInterval is how often clients report over topics if no operator has set an
// interval.
const DefaultInterval = 5 * time.Minute

// overTopics is the way over two topics.
type overTopics struct{ *Session }

// ErrNoUser is returned instead of overrides for a client that does not know its user.
var ErrNoUser = errors.New("overrides are off because the client's user is unknown; set client.Principal")

// headerTimeout bounds how long the first report waits for its interval.
const headerTimeout = 3 * time.Second

// ReadInterval is for a client that takes no overrides. It reads how often the operators want a
// report, as often as Find asks the cluster. Without the right to read it, the default holds.
func (v *Session) ReadInterval(ctx context.Context) {
	if !v.fresh || v.found.overrides == nil || v.found.reports == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, headerTimeout)
	defer cancel()
	if err := v.readOverrides(ctx, func(dynconfig.Entity, string) bool { return false }); err != nil {
		v.cfg.Log(kgo.LogLevelDebug, "kcfg: could not read the cluster's sync interval", "err", err)
	}
}

// readOverrides reads what is new in the topic of the overrides. wanted says whose to keep, nil
// for all.
func (v *Session) readOverrides(ctx context.Context, wanted func(dynconfig.Entity, string) bool) error {
	t, l := v.found.overrides, &v.log
	to, err := v.leader(t, 0)
	if err != nil {
		return err
	}
	if l.cluster != v.Cluster() || l.topic != t.id {
		recreated := l.cluster == v.Cluster() && l.topic != [16]byte{} && t.id != [16]byte{}
		*l = overridesLog{cluster: v.Cluster(), topic: t.id, user: l.user, recreated: recreated}
	}
	err = l.read(ctx, to, t, v.Cluster(), wanted)
	if l.header != nil {
		v.interval.Store(int64(l.header.Interval()))
	}
	return err
}

func (t overTopics) overrides(ctx context.Context, clientID string, _ []string) ([]dynconfig.Override, error) {
	l := &t.log
	if t.found.overrides == nil {
		if l.cluster == t.Cluster() { // it was read
			return nil, &cfgerrors.NotSetUpError{Topic: t.cfg.Names.Overrides, Reason: "it was deleted or access was revoked; check your ACLs, or " + restoreOrSetup, Missing: true}
		}
		return nil, nil
	}
	for {
		name := t.User()
		if l.user != name { // what is set for another user was not kept
			*l = overridesLog{user: name}
		}
		user := dynconfig.User(name)
		one := user.Client(clientID)
		if err := t.readOverrides(ctx, func(e dynconfig.Entity, _ string) bool { return e == user || e == one }); err != nil {
			return nil, err
		}
		if t.User() == name {
			break // else the credentials have changed with the connection
		}
	}
	if l.user == "" {
		return nil, ErrNoUser
	}
	if l.skipped != nil {
		t.cfg.Log(kgo.LogLevelWarn, "kcfg: skipped records that are not valid overrides", "topic", t.found.overrides.name, "count", l.skips, "last", l.skipped)
		l.skipped = nil
	}
	if err := l.valid(t.found.overrides, t.Cluster()); err != nil {
		return nil, err
	}
	if l.header.Suspended {
		return nil, nil
	}
	return l.all(), nil
}

func (t overTopics) report(ctx context.Context, r *pushconfig.Report) (bool, error) {
	value, err := json.Marshal(r)
	if err != nil {
		return false, fmt.Errorf("report: %w", err)
	}
	if len(value) > pushconfig.MaxReport {
		return false, cfgerrors.Refused(cfgerrors.CodeConfigTooLarge, fmt.Sprintf("the report has %d bytes, and the limit is %d", len(value), pushconfig.MaxReport))
	}
	err = t.write(ctx, record{[]byte(r.Instance), value})
	return err == nil, err
}

// write appends a record to a partition of the reports.
func (t overTopics) write(ctx context.Context, r record) error {
	if t.found.reports == nil {
		return missing(t.cfg.Names.Reports, runSetup)
	}
	position := crc32.ChecksumIEEE(r.key) + t.written.shift
	partition := t.found.reports.partition(position)
	to, err := t.leader(t.found.reports, partition)
	if err != nil {
		return err
	}
	offset, err := produce(ctx, to, t.found.reports, partition, kmsg.Record{Key: r.key, Value: r.value, Headers: t.written.headers(t.found.reports, partition)})
	if err != nil {
		t.written.shift += t.found.reports.stepsToOtherLeader(position)
		return err
	}
	t.written.add(offset)
	return nil
}

// goodbye tells that the client was closed.
func (t overTopics) goodbye(ctx context.Context, instance string) error {
	return t.write(ctx, record{[]byte(instance), nil})
}
