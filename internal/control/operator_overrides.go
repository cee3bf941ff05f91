package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/lazyregexp"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/sensitive"
)

// OverridesLog is a snapshot of all overrides in a cluster and of their history.
type OverridesLog struct {
	Header  dynconfig.Header     // empty on the RPC transport
	All     []dynconfig.Override // sorted by entity and key; includes removed overrides
	Skipped int                  // the number of invalid records
	History []dynconfig.Event    // oldest first; empty on the RPC transport
	End     int64                // where the topic ended
	RPC     bool                 // whether the overrides were read over the RPCs
	User    string               // the user who read the overrides
}

// ReadLog returns the overrides of every entity. On the RPC transport, the keys include SupportedConfigs.
func (op *Operator) ReadLog(ctx context.Context) (OverridesLog, error) {
	cachedRoute := op.route
	l, err := op.readLog(ctx)
	if op.shouldReread(ctx, cachedRoute, err) {
		return op.readLog(ctx)
	}
	return l, err
}

// ContinueLog takes over what an earlier Operator has read of the overrides topic, so that op fetches only new records.
// The earlier Operator must not be used any more.
func (op *Operator) ContinueLog(earlier *Operator) { op.overridesLog = earlier.overridesLog }

func (op *Operator) readLog(ctx context.Context) (OverridesLog, error) {
	if err := op.discoverAndSyncClock(ctx); err != nil {
		return OverridesLog{}, err
	}
	var err error
	l := &op.overridesLog
	if op.route.transport() == RPC {
		l, err = op.describeAll(ctx)
	} else {
		err = op.readAllOverrides(ctx)
	}
	if err != nil {
		return OverridesLog{}, op.noteFailure(err)
	}
	op.recheckClock(ctx)
	op.warnOfMirror(l)
	out := OverridesLog{
		All:     l.sortedOverrides(),
		Skipped: l.skipCount,
		History: slices.Clone(l.history),
		End:     l.cursor.end,
		RPC:     op.Transport() == RPC,
		User:    op.User(),
	}
	if l.header != nil {
		out.Header = *l.header
	}
	return out, nil
}

// readAllOverrides reads the new records of all entities, and then checks the topic's header.
func (op *Operator) readAllOverrides(ctx context.Context) error {
	if op.route.overrides == nil {
		return missingTopicError(op.cfg.Names.Overrides, restoreOrSetup)
	}
	if err := op.readOverrides(ctx, nil); err != nil {
		return op.route.overrides.explainRead(err)
	}
	return op.overridesLog.checkHeader(op.route.overrides, op.Now())
}

// warnOfMirror logs a warning when a mirrored record comes to follow the cluster's own. Nothing fails yet, so
// operators would otherwise first notice the mirror when compaction has removed the cluster's record.
func (op *Operator) warnOfMirror(l *overridesLog) {
	if l.isMirrored() && !op.warnedOfMirror {
		op.cfg.Log(kgo.LogLevelWarn, "kcfg: topic "+op.cfg.Names.Overrides+" has records from another cluster, so compaction can delete "+
			`this cluster's overrides; compare them with an earlier export, exclude the topic from the mirror, and then run "kcfg setup"`)
	}
	op.warnedOfMirror = l.isMirrored()
}

// Alter writes overrides to the topic in one transaction. It returns ErrBusy if the topic has grown since the
// snapshot was read.
func (op *Operator) Alter(ctx context.Context, snapshot OverridesLog, overrides []dynconfig.Override) error {
	var records []*kgo.Record
	var trialEnds []time.Time
	for _, o := range overrides {
		records = append(records, kgo.KeySliceRecord(o.Encode(op.Cluster())))
		if o.Trial != nil && !o.Trial.Until.IsZero() {
			trialEnds = append(trialEnds, o.Trial.Until)
		}
	}
	read := cursor{end: snapshot.End, isBlocked: op.overridesLog.cursor.isBlocked}
	return op.noteFailure(op.writeTransaction(ctx, op.route.overrides, read, trialEnds, records...))
}

// ChangeID returns the ID that the history gives the change of the last committed Alter, or -1.
func (op *Operator) ChangeID() int64 { return op.changeID }

// SupportedConfigs is the key under which the RPCs list the keys that an entity's clients accept, as JSON.
const SupportedConfigs = "supported.configs"

// describeAll requests the overrides of every user and client ID.
func (op *Operator) describeAll(ctx context.Context) (*overridesLog, error) {
	const name = describeRPC
	if !op.route.hasDescribe {
		return nil, fmt.Errorf("%s: %w", name, cfgerrors.ErrUnsupported)
	}
	req := wire.NewDescribeClientConfigsRequest(op.cfg.Protocol)
	req.Components = []wire.DescribeComponent{{EntityType: wire.EntityUser, MatchType: wire.MatchAny}}
	resp, err := sendRPC[*wire.DescribeClientConfigsResponse](ctx, op.Session, op.route.addr, name, req)
	if err != nil {
		return nil, err
	}
	op.recordThrottle(resp.ThrottleMillis)
	if err := op.codeError(name, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, cfgerrors.WithOperation(err, "DescribeConfigs", "cluster")
	}
	l := new(overridesLog)
	for _, entry := range resp.Entries {
		e, err := wire.EntityOf(entry.Entity)
		if err != nil {
			l.skip(0, err)
			continue
		}
		for _, config := range entry.Values {
			l.store(0, dynconfig.Override{Entity: e, Key: config.Key, Setting: dynconfig.Setting{Standing: &config.Value}})
		}
	}
	return l, nil
}

// AlterOverRPC atomically sets or removes permanent overrides, which must all belong to one entity.
func (op *Operator) AlterOverRPC(ctx context.Context, overrides []dynconfig.Override, validateOnly bool) error {
	const name = "AlterClientConfigs"
	entry := wire.AlterEntry{Entity: wire.PartsOf(overrides[0].Entity)}
	for _, override := range overrides {
		if override.Trial != nil {
			return fmt.Errorf("the RPC transport has no trials: %w", cfgerrors.ErrUnsupported)
		}
		op := wire.Op{Key: override.Key, Remove: override.Standing == nil}
		if override.Standing != nil {
			op.Value = *override.Standing
		}
		entry.Ops = append(entry.Ops, op)
	}
	req := wire.NewAlterClientConfigsRequest(op.cfg.Protocol)
	req.Entries = []wire.AlterEntry{entry}
	req.ValidateOnly = validateOnly
	resp, err := sendRPC[*wire.AlterClientConfigsResponse](ctx, op.Session, op.route.addr, name, req)
	if err != nil {
		return op.noteFailure(err)
	}
	op.recordThrottle(resp.ThrottleMillis)
	if len(resp.Entries) != 1 {
		return fmt.Errorf("%s: %w", name, errInvalidResponse)
	}
	err = op.codeError(name, resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
	return cfgerrors.WithOperation(err, "AlterConfigs", "cluster")
}

// jiraOrigin matches the tracking parameter of a link that was copied from Jira. It resembles a token.
var jiraOrigin = lazyregexp.New(`[?&]atlOrigin=\w+`)

// FilterReason returns the reason for a change, or a placeholder if it may contain a secret. Every application can
// read the stored reasons.
func FilterReason(reason string) string {
	text := jiraOrigin.ReplaceAllString(strings.ToValidUTF8(reason, "?"), "")
	if sensitive.CheckIdentity(text) != sensitive.NotSensitive {
		return "(withheld)"
	}
	return reason
}
