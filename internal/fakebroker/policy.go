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

// ConfigPolicy is the client.config.policy of KIP-1324. It accepts or rejects the configurations that clients
// push.
//
// Process may be called concurrently for several connections and must not block. If it returns an error, the
// client receives the error's message with INVALID_CONFIG, or with the code of a *kerr.Error that the error
// wraps.
//
// A ConfigPolicy or AlterPolicy may also implement Reconfigurable and io.Closer. The cluster closes its
// policies when it is closed.
type ConfigPolicy interface {
	Process(ctx context.Context, p Push) error
}

// Push is the content of one PushConfig request.
type Push struct {
	Context Context
	// ClientInstanceID is the client's UUID, or empty if the client sent none.
	ClientInstanceID string
	At               time.Time // the broker's time
	Configs          []Config
}

// Config is one pushed configuration. Printing a Config omits its value.
type Config struct {
	sensitive.Entry
	// Parsed is the value as a bool, string, int64, float64 or []string.
	Parsed any
}

// AlterPolicy is the alter.config.policy of KIP-133. It validates configuration changes that have passed the
// ACL check. It is called like a ConfigPolicy, except that the default error code is POLICY_VIOLATION.
type AlterPolicy interface {
	Validate(ctx context.Context, a Alteration) error
}

// Alteration is a change to the configurations of a resource, or to the client configurations of an entity.
// Type and Name identify a resource. For client configurations (overrides), Type is 0 and Entity is set instead.
type Alteration struct {
	Context      Context
	Type         kmsg.ConfigResourceType
	Name         string
	Entity       dynconfig.Entity
	Configs      map[string]*string // nil removes a key
	ValidateOnly bool
}

// Reconfigurable is a policy that accepts configurations at startup and from Cluster.Reconfigure.
type Reconfigurable interface {
	Configure(configs map[string]string) error
}

// Reconfigure passes configurations to the policies that implement Reconfigurable.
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

// policyRefusal converts a policy's error to a refusal. It uses code unless the error wraps a *kerr.Error.
func policyRefusal(err error, code int16) refusal {
	if kafkaErr, ok := errors.AsType[*kerr.Error](err); ok {
		code = kafkaErr.Code
	}
	return refusal{code, err.Error()}
}
