package client

import (
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// validateAllowList checks the keys of PushOnlyKeys. It runs after all options, because ExtraConfig may
// follow PushOnlyKeys.
func (o *options) validateAllowList() {
	for _, key := range o.allowList {
		if !o.isExtra(key) && pushconfig.TypeOf(key) == sensitive.Unknown {
			o.addError("PushOnlyKeys(%q): must be a Kafka client key or a key given to ExtraConfig", key)
		}
	}
}

// inheritAllowList returns a copy of o with other's allow-list. It returns o itself if o already has a list
// or other has none.
func (o *options) inheritAllowList(other *options) *options {
	if o.hasAllowList || !other.hasAllowList {
		return o
	}
	inherited := *o
	inherited.hasAllowList = true
	inherited.allowList = other.allowList
	return &inherited
}

// requestedKeys returns the Kafka client keys to collect in addition to the default keys.
func (o *options) requestedKeys() []string {
	keys := slices.Clone(o.pushKeys)
	for _, key := range o.allowList {
		if !o.isExtra(key) && pushconfig.TypeOf(key) != sensitive.Unknown {
			keys = append(keys, key)
		}
	}
	return keys
}

func (o *options) isExtra(key string) bool {
	return slices.ContainsFunc(o.extraConfigs, func(e sensitive.Entry) bool { return e.Key == key })
}

// allows reports whether a client that accepts overrides of the given keys may report key.
func (o *options) allows(key string, accepts []string) bool {
	if !o.hasAllowList || slices.Contains(o.allowList, key) {
		return true
	}
	return slices.ContainsFunc(accepts, func(accepted string) bool {
		return slices.Contains(dynconfig.RequiredKeys(accepted), key)
	})
}

// removeUnlisted removes the values of unlisted keys from an outgoing report. The client
// evaluates overrides against its full description, so the list changes no decision.
func (o *options) removeUnlisted(r *pushconfig.Report) {
	r.Partial = o.hasAllowList
	r.Configs = slices.DeleteFunc(r.Configs, func(c sensitive.Clean) bool {
		return !o.allows(c.Entry().Key, r.Accepts)
	})
	// Override states, the first session timeout and two limits also reveal configured values.
	for i := range r.Overrides {
		state := &r.Overrides[i]
		if !o.allows(state.Key, r.Accepts) {
			state.Own = ""
			state.InForce = ""
		}
	}
	if !o.allows(dynconfig.SessionTimeout, r.Accepts) {
		r.Limits.FirstSessionMillis = 0
	}
	if !o.allows(dynconfig.HeartbeatInterval, r.Accepts) {
		r.Limits.MaxHeartbeatMillis = 0
	}
	if !slices.Contains(r.Accepts, dynconfig.FetchMaxWait) && o.hasAllowList {
		r.Limits.MaxFetchWaitMillis = 0
	}
}

// warnUnlisted logs the keys that the application added but left out of its allow-list.
func (a *agent) warnUnlisted(r *pushconfig.Report) {
	for _, c := range r.Configs {
		key := c.Entry().Key
		addedByApplication := a.opts.isExtra(key) || slices.Contains(a.opts.pushKeys, key)
		if addedByApplication && !a.opts.allows(key, r.Accepts) {
			a.warnNotReported(key, "it is not listed in client.PushOnlyKeys")
		}
	}
}
