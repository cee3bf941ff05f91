package control

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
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

// warnOfMirror logs a warning when a mirrored header comes to follow the cluster's own. Nothing fails yet, so
// operators would otherwise first notice the mirror when compaction has removed the cluster's header.
func (op *Operator) warnOfMirror(l *overridesLog) {
	if l.hasMirroredHeader() && !op.warnedOfMirror {
		op.cfg.Log(kgo.LogLevelWarn, "kcfg: topic "+op.cfg.Names.Overrides+" has a header from another cluster, so compaction can disable "+
			`this cluster's overrides; exclude the topic from the mirror, and then run "kcfg setup"`)
	}
	op.warnedOfMirror = l.hasMirroredHeader()
}

// Alter writes overrides to the topic in one transaction. It returns ErrBusy if the topic has grown since the
// snapshot was read.
func (op *Operator) Alter(ctx context.Context, snapshot OverridesLog, overrides []dynconfig.Override) error {
	var records []record
	var trialEnds []time.Time
	for _, o := range overrides {
		key, value := o.Encode(op.Cluster())
		records = append(records, record{key, value})
		if o.Trial != nil && !o.Trial.Until.IsZero() {
			trialEnds = append(trialEnds, o.Trial.Until)
		}
	}
	read := cursor{end: snapshot.End, isBlocked: op.overridesLog.cursor.isBlocked}
	return op.noteFailure(op.writeTransaction(ctx, op.route.overrides, read, trialEnds, records...))
}

// ChangeID returns the ID that the history gives the change of the last committed Alter, or -1.
func (op *Operator) ChangeID() int64 { return op.changeID }
