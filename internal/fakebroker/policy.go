package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// ConfigPolicy is client.config.policy of KIP-1324: it sees what clients push.
//
// It may be called for several connections at once, and must not block. The client gets the
// text of its error with INVALID_CONFIG, or with the code of a *kerr.Error in it.
//
// This and an AlterPolicy can be Reconfigurable, and an io.Closer, which is closed with the
// cluster.
type ConfigPolicy interface {
	Process(ctx context.Context, p Push) error
}

// Push is what a client pushed.
type Push struct {
	Context Context
	// ClientInstanceID is the UUID of the client, empty if it sent none.
	ClientInstanceID string
	At               time.Time // the broker's time
	Configs          []Config
}

// Config is a configuration that was pushed. It prints without its value.
type Config struct {
	sensitive.Entry
	// Parsed is the value as a bool, string, int64, float64 or []string.
	Parsed any
}

// AlterPolicy is alter.config.policy of KIP-133: it sees what operators alter, after the
// rights are checked. It is called as a ConfigPolicy is, but its errors are
// POLICY_VIOLATION.
type AlterPolicy interface {
	Validate(ctx context.Context, a Alteration) error
}

// Alteration is a change of the configurations of a resource, or of the clients of an
// entity.
type Alteration struct {
	Context      Context
	Type         kmsg.ConfigResourceType // 0 for clients
	Name         string
	Entity       dynconfig.Entity
	Configs      map[string]*string // nil removes a key
	ValidateOnly bool
}

// Reconfigurable is a policy that takes configurations: at the start, and by
// Cluster.Reconfigure.
type Reconfigurable interface {
	Configure(configs map[string]string) error
}

// Reconfigure gives configurations to the policies that take them.
func (c *Cluster) Reconfigure(configs map[string]string) error {
	for _, p := range c.policies() {
		if p, ok := p.(Reconfigurable); ok {
			if err := p.Configure(configs); err != nil {
				return fmt.Errorf("cannot configure the policy: %w", err)
			}
		}
	}
	return nil
}

func (c *Cluster) policies() []any { return []any{c.cfg.policy, c.cfg.alterPolicy} }

// refusalOf returns what a client is told of the error of a policy.
func refusalOf(err error, code int16) refusal {
	if own, ok := errors.AsType[*kerr.Error](err); ok {
		code = own.Code
	}
	return refusal{code, err.Error()}
}
