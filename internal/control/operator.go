package control

import (
	"context"
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/wire"
)

// SupportedConfigs is the key under which brokers with the RPCs tell, as JSON, which keys
// the clients of an entity accept.
const SupportedConfigs = "supported.configs"

// OverridesLog is what the cluster has of overrides.
type OverridesLog struct {
	Header  dynconfig.Header     // empty over the RPCs
	All     []dynconfig.Override // sorted, with those that were removed
	Skipped int                  // records
	History []dynconfig.Event    // the oldest first; none over the RPCs
	End     int64                // offset to go on at
	RPC     bool
	User    string // who reads it
}

// check has the next call look at the cluster again after an error.
func (v *Session) check(err error) error {
	if err != nil {
		v.failed = true
	}
	return err
}

// findWithTime is Find for an operator's tool.
func (v *Session) findWithTime(ctx context.Context) error {
	before := v.found
	err := v.Discover(ctx, false)
	if err == nil && v.found != before && v.found.transport() == Topics {
		v.toldTime = v.askTime(ctx)
	}
	return err
}

// ReadLog returns the overrides of every entity. Over the RPCs SupportedConfigs is among
// the keys.
func (v *Session) ReadLog(ctx context.Context) (OverridesLog, error) {
	if err := v.findWithTime(ctx); err != nil {
		return OverridesLog{}, err
	}
	var err error
	l := &v.log
	if v.found.transport() == RPC {
		l, err = overRPC{v}.all(ctx)
	} else {
		err = v.readAll(ctx)
	}
	if err != nil {
		return OverridesLog{}, v.check(err)
	}
	out := OverridesLog{All: l.all(), Skipped: l.skips, History: slices.Clone(l.history), End: l.next, RPC: v.Transport() == RPC, User: v.User()}
	if l.header != nil {
		out.Header = *l.header
	}
	return out, nil
}

// Alter writes overrides as a whole or not at all, unless the log has grown since it was
// read: then the error is ErrBusy.
func (v *Session) Alter(ctx context.Context, read OverridesLog, all []dynconfig.Override) error {
	var records []record
	ends := false
	for _, o := range all {
		key, value := o.Encode(v.Cluster())
		records = append(records, record{key, value})
		ends = ends || o.Trial != nil && !o.Trial.Until.IsZero()
	}
	return v.check(v.write(ctx, v.found.overrides, read.End, ends, records...))
}

// The next steps that errors suggest. After a loss, setup would make clients drop their overrides.
const (
	runSetup       = "run kcfg setup"
	restoreOrSetup = "run kcfg restore FILE to recover lost overrides, or run kcfg setup to start without any"
)

func missing(topic, advice string) error {
	return &cfgerrors.NotSetUpError{Topic: topic, Reason: "not found or not authorized; check your ACLs and topics prefix, or " + advice, Missing: true}
}

// readAll reads every override.
func (v *Session) readAll(ctx context.Context) error {
	if v.found.overrides == nil {
		return missing(v.cfg.Names.Overrides, restoreOrSetup)
	}
	if err := v.readOverrides(ctx, nil); err != nil {
		return err
	}
	return v.log.valid(v.found.overrides, v.Cluster())
}

// all asks for what is set for every user and client id.
func (o overRPC) all(ctx context.Context) (*overridesLog, error) {
	const name = describeRPC
	if !o.found.describe {
		return nil, fmt.Errorf("%s: %w", name, cfgerrors.ErrUnsupported)
	}
	req := wire.NewDescribeClientConfigsRequest(o.cfg.Protocol)
	req.Components = []wire.DescribeComponent{{EntityType: wire.EntityUser, MatchType: wire.MatchAny}}
	resp, err := rpc[*wire.DescribeClientConfigsResponse](ctx, o, o.found.addr, name, req)
	if err != nil {
		return nil, err
	}
	o.throttle(resp.ThrottleMillis)
	if err := o.refused(name, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, cfgerrors.WithOperation(err, "DescribeConfigs", "cluster")
	}
	l := new(overridesLog)
	for _, entry := range resp.Entries {
		e, err := wire.EntityOf(entry.Entity)
		if err != nil {
			l.skip(0, err)
			continue
		}
		for _, v := range entry.Values {
			l.keep(0, dynconfig.Override{Entity: e, Key: v.Key, Setting: dynconfig.Setting{Standing: &v.Value}})
		}
	}
	return l, nil
}

// AlterOverRPC sets the standing values of one entity, as a whole or not at all.
func (v *Session) AlterOverRPC(ctx context.Context, all []dynconfig.Override, validateOnly bool) error {
	const name = "AlterClientConfigs"
	o := overRPC{v}
	entry := wire.AlterEntry{Entity: wire.PartsOf(all[0].Entity)}
	for _, one := range all {
		if one.Trial != nil {
			return fmt.Errorf("the RPC transport has no trials: %w", cfgerrors.ErrUnsupported)
		}
		op := wire.Op{Key: one.Key, Remove: one.Standing == nil}
		if one.Standing != nil {
			op.Value = *one.Standing
		}
		entry.Ops = append(entry.Ops, op)
	}
	req := wire.NewAlterClientConfigsRequest(v.cfg.Protocol)
	req.Entries, req.ValidateOnly = []wire.AlterEntry{entry}, validateOnly
	resp, err := rpc[*wire.AlterClientConfigsResponse](ctx, o, o.found.addr, name, req)
	if err != nil {
		return v.check(err)
	}
	o.throttle(resp.ThrottleMillis)
	if len(resp.Entries) != 1 {
		return fmt.Errorf("%s: %w", name, errBadAnswer)
	}
	err = o.refused(name, resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
	return cfgerrors.WithOperation(err, "AlterConfigs", "cluster")
}
