package control

import (
	"context"
	"errors"
	"fmt"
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

// rpcState is the state that the RPC transport keeps between Sessions.
type rpcState struct {
	lastOverrides []dynconfig.Override // from the last successful poll
	lastIdentity  Identity
	lacksDescribe map[string]time.Time // when brokers lacked the RPC since that poll; see lacksDescribeFor

	// pushedConfigs is the last push that the brokers accepted, or nil if there is none or it is unknown which.
	pushedConfigs  []sensitive.Clean
	pushedIdentity Identity

	pushOffered  atomic.Bool // on one of the application's connections
	pushAnswered atomic.Bool // even with an error
}

// NoteVersions records the ApiVersions response on one of the application's connections. resp may be nil.
func (c *Control) NoteVersions(resp *kmsg.ApiVersionsResponse) {
	if resp == nil {
		return
	}
	if push, _ := c.offeredRPCs(resp); push {
		c.rpc.pushOffered.Store(true)
	}
}

// OwesPush reports whether the brokers are known to support PushConfig, and have yet to answer one. It is false if
// the client is known to use the topics.
func (c *Control) OwesPush() bool {
	r := c.lastRoute.Load()
	usesTopics := c.cfg.Transport == Topics || r.transport() == Topics
	return !usesTopics && (r.hasPush || c.rpc.pushOffered.Load()) && !c.rpc.pushAnswered.Load()
}

// RejectedPushError wraps the error with which a broker rejected the configuration in a PushConfig.
type RejectedPushError struct{ error }

// Unwrap returns the broker's error.
func (e *RejectedPushError) Unwrap() error { return e.error }

// pollOverRPC requests the client's overrides. The RPCs carry no fallback values and no times, so it derives
// both from the previous poll. Values that change between two polls count as one change.
//
// A client that starts after a change therefore knows neither its fallback nor its time.
func (s *Session) pollOverRPC(ctx context.Context, accepts []string) ([]dynconfig.Override, error) {
	if !s.PolledIdentity().KeepsOverridesOf(s.rpc.lastIdentity) {
		s.rpc.lastOverrides = nil
	}
	if !s.route.hasDescribe {
		return s.rpc.lastOverrides, nil
	}
	got, err := s.describeConfirmed(ctx, accepts)
	if err != nil {
		return nil, err
	}
	clear(s.rpc.lacksDescribe)
	last, now := s.previousOverrides(), s.Now()
	for i := range got {
		switch previous := findOverride(last, &got[i]); {
		case previous != nil && *previous.Standing == *got[i].Standing:
			got[i] = *previous
		case previous != nil:
			got[i].Fallback, got[i].At = previous.Standing, now
		case len(last) > 0: // otherwise, this may be the first poll
			got[i].At = now
		}
	}
	s.rpc.lastOverrides, s.rpc.lastIdentity = got, s.PolledIdentity()
	return got, nil
}

// previousOverrides returns the result of the last successful poll, unless that poll was for another user or cluster.
// Another user's values must not become the fallbacks of this user's overrides.
func (s *Session) previousOverrides() []dynconfig.Override {
	if s.rpc.lastIdentity != s.PolledIdentity() {
		return nil
	}
	return s.rpc.lastOverrides
}

// findOverride returns the element of all that has the same entity and key as o, or nil.
func findOverride(all []dynconfig.Override, o *dynconfig.Override) *dynconfig.Override {
	for i := range all {
		if all[i].Entity == o.Entity && all[i].Key == o.Key {
			return &all[i]
		}
	}
	return nil
}

// describeClient requests this client's overrides from a broker, and tells the broker which keys the client
// accepts. The broker takes the user from the connection.
func (s *Session) describeClient(ctx context.Context, addr string, accepts []string) ([]dynconfig.Override, error) {
	const name = describeRPC
	clientID := s.clientID()
	req := wire.NewDescribeClientConfigsRequest(s.cfg.Protocol)
	req.Components = []wire.DescribeComponent{{EntityType: wire.EntityClientID, Match: &clientID}}
	req.SupportedConfigs = append([]string{}, accepts...) // never null, which marks a request about other clients
	req.ResolveEntity = true
	req.Strict = true
	conn, err := s.brokerAt(addr, name)
	if err != nil {
		return nil, err
	}
	resp, err := sendRPC[*wire.DescribeClientConfigsResponse](ctx, s, addr, name, req)
	if err != nil {
		return nil, err
	}
	s.polledUser = s.userOn(conn)
	s.recordThrottle(resp.ThrottleMillis)
	if err := s.codeError(name, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	if resp.Entries == nil {
		return nil, fmt.Errorf("%s: %w", name, errInvalidResponse)
	}
	var out []dynconfig.Override
	for _, entry := range resp.Entries {
		if slices.ContainsFunc(entry.Entity, func(p wire.EntityPart) bool { return p.Type != wire.EntityUser && p.Type != wire.EntityClientID }) {
			continue
		}
		e := dynconfig.User("self") // a placeholder, because the user's name does not matter here
		if slices.ContainsFunc(entry.Entity, func(p wire.EntityPart) bool { return p.Type == wire.EntityClientID }) {
			e = e.Client(clientID)
		}
		for _, config := range entry.Values {
			next := dynconfig.Override{Entity: e, Key: config.Key, Setting: dynconfig.Setting{Standing: &config.Value}}
			if findOverride(out, &next) != nil {
				return nil, fmt.Errorf("%s: %s appears twice: %w", name, config.Key, errInvalidResponse)
			}
			out = append(out, next)
		}
	}
	return out, nil
}

// reportOverRPC pushes the effective configs, unless the brokers are known to have them for this identity.
func (s *Session) reportOverRPC(ctx context.Context, r *pushconfig.Report) (bool, error) {
	configs := effectiveConfigs(r)
	if !s.route.hasPush || len(configs) == 0 || s.rpc.pushedIdentity == s.route.Identity && slices.Equal(s.rpc.pushedConfigs, configs) {
		return false, nil
	}
	if err := s.push(ctx, r.Instance, configs); err != nil {
		if isResultUnknown(err) {
			s.rpc.pushedConfigs = nil // so that a rollback to these configs is pushed too
		}
		return false, err
	}
	s.rpc.pushedConfigs = configs
	s.rpc.pushedIdentity = s.route.Identity
	return true, nil
}

// push sends one PushConfig request. Pushes use separate connections, so they can overtake each other.
func (s *Session) push(ctx context.Context, instance string, configs []sensitive.Clean) error {
	const name = "PushConfig"
	req := wire.NewPushConfigRequest(s.cfg.Protocol, configs...)
	req.ClientInstanceID = wire.ParseInstanceID(instance)
	resp, err := sendRPC[*wire.PushConfigResponse](ctx, s, s.route.addr, name, req)
	if err != nil {
		return err
	}
	s.rpc.pushAnswered.Store(true)
	s.recordThrottle(resp.ThrottleMillis)
	err = s.codeError(name, resp.ErrorCode, resp.ErrorMessage, valuesToRedact(configs)...)
	// A missing ACL or a broker's failure says nothing about the configuration.
	_, denied := errors.AsType[*cfgerrors.AuthorizationError](err)
	if cfgerrors.Final(err) && !denied && !errors.Is(err, kerr.UnknownServerError) {
		return &RejectedPushError{err}
	}
	return err
}

// isResultUnknown reports whether a broker may have accepted an RPC that failed with err. That is possible unless the
// request was never sent, or the broker has rejected it.
func isResultUnknown(err error) bool {
	_, throttled := errors.AsType[*ThrottledError](err)
	_, unreachable := errors.AsType[*dialError](err)
	rejected := IsPermanent(err) && !errors.Is(err, kerr.UnknownServerError)
	return !throttled && !unreachable && !rejected
}

// valuesToRedact returns the pushed values that a broker's message must not repeat: the text of the application's own
// keys, where the filter can miss a secret. Other values stay, because a policy's advice is unreadable without them.
func valuesToRedact(configs []sensitive.Clean) (values []string) {
	for _, c := range configs {
		e := c.Entry()
		isText := (e.Type == sensitive.String || e.Type == sensitive.List) && e.Value != "true" && e.Value != "false"
		if isText && pushconfig.TypeOf(e.Key) == sensitive.Unknown {
			values = append(values, e.Value)
		}
	}
	return values
}

// effectiveConfigs returns the report's configs with their effective values, because PushConfig has no
// separate field for overrides.
func effectiveConfigs(r *pushconfig.Report) []sensitive.Clean {
	out := slices.Clone(r.Configs)
	for i, c := range out {
		e := c.Entry()
		for _, o := range r.Overrides {
			if o.Key == e.Key && o.InForce != e.Value {
				e.Value = o.InForce
				e.IsDefault = false
				if clean, _ := sensitive.Filter(e); len(clean) == 1 {
					out[i] = clean[0]
				}
			}
		}
	}
	return out
}
