package control

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Reporter says who reports to which topic. It is the same before and after a client's first sync.
type Reporter struct {
	cluster string
	broker  string // the lowest address, because clusters for tests often share an ID
	topic   string

	user, clientID string
}

// MayUseTopics reports whether a client has found the topics, or has reached a cluster that may have them.
func (c *Control) MayUseTopics() bool {
	if c.Transport() == Auto {
		return c.cfg.Transport != RPC && len(c.cfg.Client.DiscoveredBrokers()) > 0
	}
	return c.Transport() == Topics
}

// Reporter returns the client's Reporter. It opens no connection.
func (c *Control) Reporter(ctx context.Context) Reporter {
	_, addrs := c.brokers()
	r := Reporter{cluster: c.Identity().Cluster, topic: c.cfg.Names.Reports, user: c.cfg.User, clientID: c.clientID()}
	if len(addrs) > 0 {
		r.broker = slices.Min(addrs)
	}
	if r.user == "" && len(kgox.Option[[]sasl.Mechanism](c.cfg.Client, kgo.SASL)) > 0 {
		if c.User() == "" {
			c.askForUser(ctx, r.broker)
		}
		r.user = c.User()
	}
	return r
}

// askForUser learns the user from the first message of a SASL mechanism, which it sends nowhere. Like kgo, it does not wait
// for a mechanism that ignores its context.
func (c *Control) askForUser(ctx context.Context, host string) {
	mechanisms, _ := c.mechanisms(&c.user) // OnPanic has received the error
	i := slices.IndexFunc(mechanisms, func(m sasl.Mechanism) bool { return RevealsUser(m.Name()) })
	if i < 0 {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _, _ = mechanisms[i].Authenticate(ctx, host) // after an error, the user stays unknown
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}
