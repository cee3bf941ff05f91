package client

import "github.com/kcfg-go/kcfg/internal/kgox"

// setOptions records which of the inherited options a client has, so that a default is not taken for a choice.
type setOptions struct {
	minAcks, sessionBounds, acceptedKeys, prefix, transport, protocol bool
}

// principal is the value of Principal, and the login of the client that it was given for.
type principal struct {
	user  string
	login kgox.Login
}

// inherit returns a copy of o for a client that is created from the options of first's client. It has the
// restrictions of that client wherever o has none of its own.
func (o *options) inherit(first *baseHook) *options {
	c, from := *o.inheritAllowList(first.opts), first.opts
	if !c.set.minAcks {
		c.Limits.MinAcks, c.set.minAcks = from.Limits.MinAcks, from.set.minAcks
	}
	if !c.set.sessionBounds {
		c.Limits.MinSessionTimeoutMillis, c.Limits.MaxSessionTimeoutMillis = from.Limits.MinSessionTimeoutMillis, from.Limits.MaxSessionTimeoutMillis
		c.set.sessionBounds = from.set.sessionBounds
	}
	if !c.set.acceptedKeys {
		c.AcceptedKeys, c.set.acceptedKeys = from.AcceptedKeys, from.set.acceptedKeys
	}
	if !c.set.prefix {
		c.TopicsPrefix, c.set.prefix = from.TopicsPrefix, from.set.prefix
	}
	if !c.set.transport {
		c.Transport, c.set.transport = from.Transport, from.set.transport
	}
	if !c.set.protocol {
		c.Protocol, c.set.protocol = from.Protocol, from.set.protocol
	}
	c.DisableReports = c.DisableReports || from.DisableReports
	if c.inheritedPrincipal == nil {
		c.inheritedPrincipal = first.principal.Load()
	}
	return &c
}

// inheritAllowList returns a copy of o with other's allow-list. It returns o itself if o already has a list
// or other has none.
func (o *options) inheritAllowList(other *options) *options {
	if o.HasAllowList || !other.HasAllowList {
		return o
	}
	inherited := *o
	inherited.HasAllowList = true
	inherited.AllowList = other.AllowList
	return &inherited
}
