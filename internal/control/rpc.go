package control

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// overRPC is the way over the RPCs of KIP-649 and KIP-1324.
type overRPC struct{ *Session }

const describeRPC = "DescribeClientConfigs"

// rpcState is what is kept of the answers to our RPCs.
type rpcState struct {
	throttledUntil atomic.Int64 // in Unix nanoseconds

	last    []dynconfig.Override // of the last answer
	lastFor Identity

	pushed    []sensitive.Clean // what the cluster has
	pushedFor Identity
}

func (overRPC) goodbye(context.Context, string) error { return nil }

// ThrottledError is returned when the cluster wants no request for longer than a visit
// lasts.
type ThrottledError struct{ Until time.Time }

// Error returns the text of the error.
func (e *ThrottledError) Error() string {
	return "the cluster throttles this client for " + time.Until(e.Until).Round(time.Second).String()
}

// Unwrap makes it a timeout.
func (*ThrottledError) Unwrap() error { return os.ErrDeadlineExceeded }

// wait waits for the end of a throttle.
func (o overRPC) wait(ctx context.Context) error {
	free := time.Unix(0, o.rpc.throttledUntil.Load())
	d := time.Until(free)
	if d <= 0 {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(free) {
		return &ThrottledError{free}
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (o overRPC) throttle(millis int32) {
	if millis > 0 {
		o.rpc.throttledUntil.Store(time.Now().Add(time.Duration(millis) * time.Millisecond).UnixNano())
	}
}

// rpc sends one of our requests to a broker.
func rpc[R kmsg.Response](ctx context.Context, o overRPC, addr, name string, req kmsg.Request) (r R, err error) {
	if err := o.wait(ctx); err != nil {
		return r, err
	}
	to, err := o.at(addr, name)
	if err != nil {
		return r, err
	}
	resp, err := to.Request(ctx, req)
	if err != nil {
		return r, fmt.Errorf("%s: %w", name, err)
	}
	r, ok := resp.(R)
	if !ok {
		return r, fmt.Errorf("%s: %w", name, errBadAnswer)
	}
	return r, nil
}

// refused returns the error of a code that a broker answered. The values were sent, and
// must not show in it.
func (o overRPC) refused(name string, code int16, message *string, values ...string) error {
	switch {
	case code == 0:
		return nil
	case code == kerr.UnsupportedVersion.Code:
		return fmt.Errorf("%s: %w", name, cfgerrors.ErrUnsupported)
	case message == nil:
		message = new(string)
	}
	return fmt.Errorf("%s: %w", name, cfgerrors.FromCode(wire.CanonicalCode(o.cfg.Protocol, code), *message, values...))
}

func (o overRPC) overrides(ctx context.Context, clientID string, accepts []string) ([]dynconfig.Override, error) {
	last := &o.rpc.last
	o.forgetOtherIdentity()
	if !o.found.describe {
		return *last, nil
	}
	got, err := o.ask(ctx, o.found.addr, clientID, accepts)
	o.forgetOtherIdentity() // the new connection may have authenticated as another user
	if err == nil && slices.ContainsFunc(*last, func(was dynconfig.Override) bool { return among(got, &was) == nil }) {
		// A broker that is behind answers as if an override was removed. Another one
		// has to agree.
		_, brokers := o.brokers()
		brokers = slices.DeleteFunc(brokers, func(addr string) bool { return addr == o.found.addr })
		got, err = o.ask(ctx, append(brokers, o.found.addr)[0], clientID, accepts)
	}
	if err != nil {
		return nil, err
	}
	for i := range got {
		if was := among(*last, &got[i]); was != nil {
			got[i].Fallback = was.Fallback
			if *was.Standing != *got[i].Standing {
				got[i].Fallback = was.Standing
			}
		}
	}
	*last = got
	return got, nil
}

// forgetOtherIdentity drops the previous response if it was for another user or cluster. Its values
// must not become the fallbacks of this user's overrides.
func (o overRPC) forgetOtherIdentity() {
	current := Identity{o.found.Cluster, o.User()}
	if o.rpc.lastFor != current {
		o.rpc.last, o.rpc.lastFor = nil, current
	}
}

func among(all []dynconfig.Override, o *dynconfig.Override) *dynconfig.Override {
	for i := range all {
		if all[i].Entity == o.Entity && all[i].Key == o.Key {
			return &all[i]
		}
	}
	return nil
}

// ask asks a broker for the overrides of this client, and tells it which keys the
// client accepts. The broker knows the user.
func (o overRPC) ask(ctx context.Context, addr, clientID string, accepts []string) ([]dynconfig.Override, error) {
	const name = describeRPC
	req := wire.NewDescribeClientConfigsRequest(o.cfg.Protocol)
	req.Components = []wire.DescribeComponent{{EntityType: wire.EntityClientID, Match: &clientID}}
	req.SupportedConfigs = append([]string{}, accepts...) // null is for requests about others
	req.ResolveEntity, req.Strict = true, true
	resp, err := rpc[*wire.DescribeClientConfigsResponse](ctx, o, addr, name, req)
	if err != nil {
		return nil, err
	}
	o.throttle(resp.ThrottleMillis)
	if err := o.refused(name, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	if resp.Entries == nil {
		return nil, fmt.Errorf("%s: %w", name, errBadAnswer)
	}
	var out []dynconfig.Override
	for _, entry := range resp.Entries {
		if slices.ContainsFunc(entry.Entity, func(p wire.EntityPart) bool { return p.Type != wire.EntityUser && p.Type != wire.EntityClientID }) {
			continue
		}
		e := dynconfig.User("self") // whatever its name is
		if slices.ContainsFunc(entry.Entity, func(p wire.EntityPart) bool { return p.Type == wire.EntityClientID }) {
			e = e.Client(clientID)
		}
		for _, v := range entry.Values {
			next := dynconfig.Override{Entity: e, Key: v.Key, Setting: dynconfig.Setting{Standing: &v.Value}}
			if among(out, &next) != nil {
				return nil, fmt.Errorf("%s: %s appears twice: %w", name, v.Key, errBadAnswer)
			}
			out = append(out, next)
		}
	}
	return out, nil
}

// report pushes the configurations if the cluster does not have them yet.
func (o overRPC) report(ctx context.Context, r *pushconfig.Report) (bool, error) {
	const name = "PushConfig"
	configs := inForce(r)
	if !o.found.push || len(configs) == 0 || o.rpc.pushedFor == o.found.Identity && slices.Equal(o.rpc.pushed, configs) {
		return false, nil
	}
	req := wire.NewPushConfigRequest(o.cfg.Protocol, configs...)
	req.ClientInstanceID = wire.InstanceID(r.Instance)
	resp, err := rpc[*wire.PushConfigResponse](ctx, o, o.found.addr, name, req)
	if err != nil {
		return false, err
	}
	o.throttle(resp.ThrottleMillis)
	values := make([]string, 0, len(configs))
	for _, c := range configs {
		values = append(values, c.Entry().Value)
	}
	if err := o.refused(name, resp.ErrorCode, resp.ErrorMessage, values...); err != nil {
		return false, err
	}
	o.rpc.pushed, o.rpc.pushedFor = configs, o.found.Identity
	return true, nil
}

// inForce returns the configurations with the overrides in them: the RPC has no other
// place for those.
func inForce(r *pushconfig.Report) []sensitive.Clean {
	out := slices.Clone(r.Configs)
	for i, c := range out {
		e := c.Entry()
		for _, o := range r.Overrides {
			if o.Key == e.Key && o.InForce != e.Value {
				e.Value, e.IsDefault = o.InForce, false
				if clean, _ := sensitive.Filter(e); len(clean) == 1 {
					out[i] = clean[0]
				}
			}
		}
	}
	return out
}
