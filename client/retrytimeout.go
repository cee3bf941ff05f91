package client

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/override"
)

// retryTimeoutFunc is the argument of kgo.RetryTimeoutFn.
type retryTimeoutFunc = func(key int16) time.Duration

// retryTimeout is the kgo.RetryTimeoutFn of one option list. By default, kgo retries group requests
// for the configured session timeout and then gives up the member's partitions. That moment must
// follow an override, or the member keeps partitions that the coordinator has already reassigned.
//
// kgo does not tell the function which client calls it, so all clients of a list get one answer.
type retryTimeout struct {
	fn     retryTimeoutFunc // the timeout method, as one comparable value
	ofList retryTimeoutFunc // from the options given to NewPlugin

	mu      sync.Mutex
	clients map[*kgo.Client]retryClient
}

// retryClient is a live client that uses a retryTimeout.
type retryClient struct {
	configured retryTimeoutFunc // what the client would use without kcfg
	explicit   bool             // the application set it, so it is not kgo's default
	inGroup    bool
	group      *override.Group // nil if the client takes no overrides
}

const sharedRetryReason = "members that share this client's options have different session timeouts, so kgo retries " +
	"group requests for the configured timeout; call Plugin.Opts for each member"

func newRetryTimeout(ofList retryTimeoutFunc) *retryTimeout {
	r := &retryTimeout{ofList: ofList, clients: make(map[*kgo.Client]retryClient)}
	r.fn = r.timeout
	return r
}

// retryTimeoutOf returns the retryTimeout that a client uses, or nil.
func retryTimeoutOf(cl *kgo.Client) *retryTimeout {
	for _, opt := range cl.Opts() {
		if o, ok := opt.(retryOption); ok && o.usedBy(cl) {
			return o.retryTimeout
		}
	}
	return nil
}

// retryOption installs a retryTimeout. It comes before the application's options, so that a retry
// timeout among them replaces it.
type retryOption struct {
	kgo.Opt
	*retryTimeout
}

func (r *retryTimeout) option() kgo.Opt { return retryOption{kgo.RetryTimeoutFn(r.fn), r} }

func (r *retryTimeout) usedBy(cl *kgo.Client) bool {
	return kgox.SameFunc(r.fn, kgox.Option[retryTimeoutFunc](cl, kgo.RetryTimeoutFn))
}

// Replaced implements kgox.Replacer, so that reports show the configured retry timeout.
func (r *retryTimeout) Replaced(cl *kgo.Client, opt any) (any, bool) {
	if !kgox.SameCode[any](opt, kgo.RetryTimeoutFn) || !r.usedBy(cl) {
		return nil, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c, ok := r.clients[cl]; ok {
		return c.configured, true
	}
	return r.ofList, true
}

// followSessionTimeout adds the agent's client to the retryTimeout of its option list, if it uses one.
func (a *agent) followSessionTimeout(configured retryTimeoutFunc) {
	r := retryTimeoutOf(a.cl)
	if r == nil || kgox.SameFunc(configured, r.fn) { // borrowed through OptValue: it must not call itself
		return
	}
	defaults, _ := learn(nil)
	c := retryClient{
		configured: configured,
		explicit:   !kgox.SameCode(configured, defaults.retryTimeout),
		inGroup:    kgox.Option[string](a.cl, kgo.ConsumerGroup) != "",
	}
	if a.ov != nil {
		c.group = &a.ov.Group
	}
	if slices.ContainsFunc(r.live(), c.conflictsWith) {
		a.log(kgo.LogLevelWarn, "kcfg: clients created from one option list share a retry timeout, but configure different "+
			"session or retry timeouts; call client.New or Plugin.Opts for each client")
	}
	a.retry = r
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clients[a.cl] = c
}

func (r *retryTimeout) remove(cl *kgo.Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.clients, cl)
}

// live returns a copy, so that the application's functions are called without the lock.
func (r *retryTimeout) live() []retryClient {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.clients))
}

func (r *retryTimeout) timeout(key int16) time.Duration {
	clients := r.live()
	if len(clients) == 0 {
		return r.ofList(key)
	}
	clients = prefer(clients, func(c retryClient) bool { return c.explicit })
	clients = prefer(clients, func(c retryClient) bool { return c.inGroup })
	switch kmsg.Key(key) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat:
		if joined := joinedTimeouts(clients); len(joined) == 1 {
			return joined[0]
		}
	}
	// If the configured timeouts differ, only the shortest prevents two owners of a partition.
	const unlimited = time.Duration(math.MaxInt64) // kgo's 0
	shortest := unlimited
	for _, c := range clients {
		shortest = min(shortest, cmp.Or(c.configured(key), unlimited))
	}
	if shortest == unlimited {
		return 0
	}
	return shortest
}

// membersDiffer reports whether the function cannot follow an override because it is shared.
func (r *retryTimeout) membersDiffer() bool { return len(joinedTimeouts(r.live())) > 1 }

// joinedTimeouts returns the distinct session timeouts of the members with kgo's default retry timeout.
func joinedTimeouts(clients []retryClient) (timeouts []time.Duration) {
	for _, c := range clients {
		if c.explicit || !c.inGroup {
			continue
		}
		timeout, member := c.configured(kmsg.Heartbeat.Int16()), true
		if c.group != nil {
			timeout, member = c.group.SessionTimeout()
		}
		if member && !slices.Contains(timeouts, timeout) {
			timeouts = append(timeouts, timeout)
		}
	}
	return timeouts
}

// conflictsWith reports whether two clients need different retry timeouts even without an override.
func (c retryClient) conflictsWith(other retryClient) bool {
	if c.explicit != other.explicit {
		return true
	}
	key := kmsg.Heartbeat.Int16()
	return (c.explicit || c.inGroup && other.inGroup) && c.configured(key) != other.configured(key)
}

// prefer returns the clients that match, or all of them if none does.
func prefer(clients []retryClient, match func(retryClient) bool) []retryClient {
	if !slices.ContainsFunc(clients, match) {
		return clients
	}
	return slices.DeleteFunc(clients, func(c retryClient) bool { return !match(c) })
}
