package fakebroker

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/wire"
)

// tooLong returns the refusal of the first name that is too long for a request of ours.
func (c *Cluster) tooLong(names ...*string) (r refusal) {
	for _, name := range names {
		if c.cfg.limits && name != nil && r.code == 0 {
			if r = checkName(nil, "ClientID", *name); r.code != 0 {
				r.code = c.cfg.protocol.ResourceIdentifierTooLargeCode
			}
		}
	}
	return r
}

// describe answers a DescribeClientConfigs.
func (c *Cluster) describe(from Context, req *wire.DescribeClientConfigsRequest) kmsg.Response {
	names := []*string{&from.ClientID}
	for _, p := range req.Components {
		names = append(names, p.Match)
	}
	if r := c.tooLong(names...); r.code != 0 {
		return refuse(req, r.code, r.message)
	}
	const op = kmsg.ACLOperationDescribeConfigs
	if (!req.ResolveEntity || c.cfg.authorizeSelf) && !c.granted(from, op, cluster) {
		return refuse(req, kerr.ClusterAuthorizationFailed.Code, denied(op, cluster))
	}
	resp := req.ResponseKind().(*wire.DescribeClientConfigsResponse)
	err := checkFilter(req)
	if err == nil && req.ResolveEntity {
		var self wire.DescribeEntry
		self, err = c.describeSelf(from, req)
		resp.Entries = []wire.DescribeEntry{self}
	} else if err == nil {
		resp.Entries = c.store.describe(func(e dynconfig.Entity) bool { return matches(req, e) })
	}
	if err != nil {
		return refuse(req, kerr.InvalidRequest.Code, err.Error())
	}
	return resp
}

// describeSelf returns what applies to the client that asks. The connection says who its
// user is.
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

// matches reports whether an entity is one that a valid filter is about. Nothing can be set
// for default entities, so they match nothing.
func matches(req *wire.DescribeClientConfigsRequest, e dynconfig.Entity) bool {
	left := make(map[string]string)
	for _, p := range wire.PartsOf(e) {
		left[p.Type] = *p.Name
	}
	for _, p := range req.Components {
		name, ok := left[p.EntityType]
		if !ok || p.MatchType == wire.MatchDefault || p.MatchType == wire.MatchExact && name != *p.Match {
			return false
		}
		delete(left, p.EntityType)
	}
	return len(left) == 0 || !req.Strict
}

// alter answers an AlterClientConfigs, entity by entity.
func (c *Cluster) alter(from Context, req *wire.AlterClientConfigsRequest) kmsg.Response {
	const op = kmsg.ACLOperationAlterConfigs
	if r := c.tooLong(&from.ClientID); r.code != 0 {
		return refuse(req, r.code, r.message)
	}
	if !c.granted(from, op, cluster) {
		return refuse(req, kerr.ClusterAuthorizationFailed.Code, denied(op, cluster))
	}
	times := make(map[dynconfig.Entity]int)
	for _, entry := range req.Entries {
		e, _ := wire.EntityOf(entry.Entity)
		times[e]++
	}
	resp := req.ResponseKind().(*wire.AlterClientConfigsResponse)
	for _, entry := range req.Entries {
		e, err := wire.EntityOf(entry.Entity)
		if err == nil && times[e] > 1 {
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
		if r := c.tooLong(p.Name); r.code != 0 {
			return r
		}
	}
	for _, op := range entry.Ops {
		if _, twice := a.Configs[op.Key]; twice {
			return refusal{kerr.InvalidRequest.Code, fmt.Sprintf("config %s comes twice", strconv.QuoteToASCII(op.Key))}
		}
		a.Configs[op.Key] = nil
		if !op.Remove {
			a.Configs[op.Key] = &op.Value
		}
		if err := c.checkOp(e, op); err != nil {
			return refusal{kerr.InvalidConfig.Code, err.Error()}
		}
	}
	r := c.validate(a)
	if r.code == 0 && !validateOnly {
		c.SetClientConfigs(e, entry.Ops...)
	}
	return r
}

// checkOp refuses unknown keys and invalid values. An unknown key that is set can be
// removed.
func (c *Cluster) checkOp(e dynconfig.Entity, op wire.Op) error {
	key := strconv.QuoteToASCII(op.Key)
	_, set := c.ClientConfigs()[e][op.Key]
	switch {
	case op.Remove && (set || dynconfig.Known(op.Key) || op.Key == supportedConfigs):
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
