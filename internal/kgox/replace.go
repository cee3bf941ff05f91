package kgox

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// ReplaceHook makes one client call replacement instead of old. Call it only from OnNewClient. It
// returns false if old is not a hook of the client, for example because another hook embeds it.
func ReplaceHook(cl *kgo.Client, old, replacement kgo.Hook) bool {
	hooks := Option[[]kgo.Hook](cl, kgo.WithHooks)
	i := slices.Index(hooks, old)
	if i >= 0 {
		hooks[i] = replacement
	}
	return i >= 0
}

// RefuseSASL makes every authentication of one client fail with err, before any credentials are sent.
// Call it only from OnNewClient.
func RefuseSASL(cl *kgo.Client, err error) {
	mechanisms := Option[[]sasl.Mechanism](cl, kgo.SASL)
	for i, m := range mechanisms {
		mechanisms[i] = failingMechanism{m.Name(), err}
	}
}

type failingMechanism struct {
	name string
	err  error
}

// Name implements sasl.Mechanism.
func (m failingMechanism) Name() string { return m.name }

// Authenticate implements sasl.Mechanism.
func (m failingMechanism) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return nil, nil, m.err
}
