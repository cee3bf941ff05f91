package fakebroker

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/sensitive"
)

// checkNameLengths returns the refusal for the first name in a kcfg RPC that exceeds the identifier limit, or
// the zero refusal.
func (c *Cluster) checkNameLengths(names ...*string) (r refusal) {
	for _, name := range names {
		if c.cfg.identifierLimits && name != nil && r.code == 0 {
			if r = checkName(nil, "ClientID", *name); r.code != 0 {
				r.code = c.cfg.protocol.ResourceIdentifierTooLargeCode
			}
		}
	}
	return r
}

// describeClientConfigs handles a DescribeClientConfigs request.
func (c *Cluster) describeClientConfigs(from Context, req *wire.DescribeClientConfigsRequest) kmsg.Response {
	names := []*string{&from.ClientID}
	for _, p := range req.Components {
		names = append(names, p.Match)
	}
	if r := c.checkNameLengths(names...); r.code != 0 {
		return errorResponse(req, r.code, r.message)
	}
	const op = kmsg.ACLOperationDescribeConfigs
	if (!req.ResolveEntity || c.cfg.authorizeSelf) && !c.isAuthorized(from, op, clusterResource) {
		return errorResponse(req, kerr.ClusterAuthorizationFailed.Code, deniedMessage(op, clusterResource))
	}
	resp := req.ResponseKind().(*wire.DescribeClientConfigsResponse)
	err := checkFilter(req)
	if err == nil && req.ResolveEntity {
		var self wire.DescribeEntry
		self, err = c.describeSelf(from, req)
		resp.Entries = []wire.DescribeEntry{self}
	} else if err == nil {
		resp.Entries = c.store.describe(func(e dynconfig.Entity) bool { return matchesFilter(req, e) })
	}
	if err != nil {
		return errorResponse(req, kerr.InvalidRequest.Code, err.Error())
	}
	return resp
}

// describeSelf returns the configurations that apply to the requesting client, and registers the keys that
// the client supports. The user is the connection's principal.
func (c *Cluster) describeSelf(from Context, req *wire.DescribeClientConfigsRequest) (wire.DescribeEntry, error) {
	e := dynconfig.User(from.Principal)
	for _, p := range req.Components {
		if p.EntityType != wire.EntityClientID || p.MatchType != wire.MatchExact {
			return wire.DescribeEntry{}, errors.New("a client that asks for itself names its client id and nothing else")
		}
		e = e.Client(*p.Match)
		if req.SupportedConfigs != nil {
			c.store.register(e, from.software(), req.SupportedConfigs)
		}
	}
	return c.store.resolve(e), nil
}

func checkFilter(req *wire.DescribeClientConfigsRequest) error {
	seen := make(map[string]bool)
	for _, p := range req.Components {
		switch {
		case p.EntityType != wire.EntityUser && p.EntityType != wire.EntityClientID:
			return fmt.Errorf("unknown entity type %s", strconv.QuoteToASCII(p.EntityType))
		case seen[p.EntityType]:
			return fmt.Errorf("entity type %s comes twice", p.EntityType)
		case p.MatchType < wire.MatchExact || p.MatchType > wire.MatchAny:
			return fmt.Errorf("unknown match type %d", p.MatchType)
		case (p.MatchType == wire.MatchExact) != (p.Match != nil):
			return fmt.Errorf("entity type %s must have a name with match type 0, and none with another", p.EntityType)
		}
		seen[p.EntityType] = true
	}
	if req.SupportedConfigs != nil && !req.ResolveEntity {
		return errors.New("only a client that asks for itself has supported configs")
	}
	return nil
}

// matchesFilter reports whether an entity matches the request's filter, which must be valid. A filter for
// default entities matches nothing, because nothing can be set for them.
func matchesFilter(req *wire.DescribeClientConfigsRequest, e dynconfig.Entity) bool {
	unmatched := make(map[string]string)
	for _, p := range wire.PartsOf(e) {
		unmatched[p.Type] = *p.Name
	}
	for _, p := range req.Components {
		name, ok := unmatched[p.EntityType]
		if !ok || p.MatchType == wire.MatchDefault || p.MatchType == wire.MatchExact && name != *p.Match {
			return false
		}
		delete(unmatched, p.EntityType)
	}
	return len(unmatched) == 0 || !req.Strict
}

// alterClientConfigs handles an AlterClientConfigs request. Each entity succeeds or fails on its own.
func (c *Cluster) alterClientConfigs(from Context, req *wire.AlterClientConfigsRequest) kmsg.Response {
	const op = kmsg.ACLOperationAlterConfigs
	if r := c.checkNameLengths(&from.ClientID); r.code != 0 {
		return errorResponse(req, r.code, r.message)
	}
	if !c.isAuthorized(from, op, clusterResource) {
		return errorResponse(req, kerr.ClusterAuthorizationFailed.Code, deniedMessage(op, clusterResource))
	}
	occurrences := make(map[dynconfig.Entity]int)
	for _, entry := range req.Entries {
		e, _ := wire.EntityOf(entry.Entity)
		occurrences[e]++
	}
	resp := req.ResponseKind().(*wire.AlterClientConfigsResponse)
	for _, entry := range req.Entries {
		e, err := wire.EntityOf(entry.Entity)
		if err == nil && occurrences[e] > 1 {
			err = errors.New("the entity comes more than once")
		}
		r := refusal{kerr.InvalidRequest.Code, ""}
		if err != nil {
			r.message = err.Error()
		} else {
			r = c.alterEntity(from, e, entry, req.ValidateOnly)
		}
		out := wire.AlterResult{ErrorCode: r.code, Entity: entry.Entity}
		if r.message != "" {
			out.ErrorMessage = &r.message
		}
		resp.Entries = append(resp.Entries, out)
	}
	return resp
}

func (c *Cluster) alterEntity(from Context, e dynconfig.Entity, entry wire.AlterEntry, validateOnly bool) refusal {
	a := Alteration{Context: from, Entity: e, Configs: make(map[string]*string), ValidateOnly: validateOnly}
	for _, p := range entry.Entity {
		if r := c.checkNameLengths(p.Name); r.code != 0 {
			return r
		}
	}
	for _, op := range entry.Ops {
		if _, twice := a.Configs[op.Key]; twice {
			return refusal{kerr.InvalidRequest.Code, fmt.Sprintf("config %s comes twice", quoteKey(op.Key, sensitive.String))}
		}
		a.Configs[op.Key] = nil
		if !op.Remove {
			a.Configs[op.Key] = &op.Value
		}
		if err := c.checkOp(e, op); err != nil {
			return refusal{kerr.InvalidConfig.Code, err.Error()}
		}
	}
	r := c.checkAlterPolicy(a)
	if r.code == 0 && !validateOnly {
		c.SetClientConfigs(e, entry.Ops...)
	}
	return r
}

// checkOp refuses unknown keys and invalid values. An unknown key may be removed if it is currently set.
func (c *Cluster) checkOp(e dynconfig.Entity, op wire.Op) error {
	key := quoteKey(op.Key, sensitive.String)
	_, isSet := c.ClientConfigs()[e][op.Key]
	switch {
	case op.Remove && (isSet || dynconfig.Known(op.Key) || op.Key == supportedConfigs):
		return nil
	case op.Key == supportedConfigs:
		return fmt.Errorf("config %s can only be removed", key)
	case !dynconfig.Known(op.Key):
		return fmt.Errorf("config %s is not a dynamic client configuration", key)
	}
	if _, err := dynconfig.Parse(op.Key, op.Value); err != nil {
		return fmt.Errorf("the value of config %s is invalid", key)
	}
	return nil
}
