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

// inherit adapts o to a client that is created from the options of first's client. o gets the restrictions of that
// client wherever it has none of its own.
func (o *options) inherit(first *baseHook) {
	from := first.opts
	o.inheritAllowList(from)
	if !o.set.minAcks {
		o.Limits.MinAcks, o.set.minAcks = from.Limits.MinAcks, from.set.minAcks
	}
	if !o.set.sessionBounds {
		o.Limits.MinSessionTimeoutMillis, o.Limits.MaxSessionTimeoutMillis = from.Limits.MinSessionTimeoutMillis, from.Limits.MaxSessionTimeoutMillis
		o.set.sessionBounds = from.set.sessionBounds
	}
	if !o.set.acceptedKeys {
		o.accept(from.AcceptedKeys)
		o.set.acceptedKeys = from.set.acceptedKeys
	}
	if !o.set.prefix {
		o.TopicsPrefix, o.set.prefix = from.TopicsPrefix, from.set.prefix
	}
	if !o.set.transport {
		o.Transport, o.set.transport = from.Transport, from.set.transport
	}
	if !o.set.protocol {
		o.Protocol, o.set.protocol = from.Protocol, from.set.protocol
	}
	o.DisableReports = o.DisableReports || from.DisableReports
	if o.inheritedPrincipal == nil {
		o.inheritedPrincipal = first.principal.Load()
	}
}

// inheritAllowList gives o the allow-list of other, unless o already has one.
func (o *options) inheritAllowList(other *options) {
	if !o.HasAllowList {
		o.HasAllowList, o.AllowList = other.HasAllowList, other.AllowList
	}
}
