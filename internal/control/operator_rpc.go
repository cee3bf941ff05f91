package control

import (
	"context"
	"fmt"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/wire"
)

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
