package client

import (
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// resolveAllowList validates the keys of PushOnlyKeys and adds them to the collected keys.
// It runs after all options, because ExtraConfig may follow PushOnlyKeys.
func (o *options) resolveAllowList() {
	for _, key := range o.allowList {
		if o.isExtra(key) {
			continue
		}
		if pushconfig.TypeOf(key) == sensitive.Unknown {
			o.fail("PushOnlyKeys(%q): must be a Kafka client key or a key given to ExtraConfig", key)
		}
		o.pushKeys = append(o.pushKeys, key)
	}
}

func (o *options) isExtra(key string) bool {
	return slices.ContainsFunc(o.extra, func(e sensitive.Entry) bool { return e.Key == key })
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

// applyAllowList removes the values of unlisted keys from an outgoing report. The client
// evaluates overrides against its full description, so the list changes no decision.
func (o *options) applyAllowList(r *pushconfig.Report) {
	r.Partial = o.hasAllowList
	r.Configs = slices.DeleteFunc(r.Configs, func(c sensitive.Clean) bool {
		return !o.allows(c.Entry().Key, r.Accepts)
	})
	// The state of a refused override and two of the limits also reveal configured values.
	for i := range r.Overrides {
		state := &r.Overrides[i]
		if !o.allows(state.Key, r.Accepts) {
			state.Own = ""
			state.InForce = ""
		}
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
		added := a.o.isExtra(key) || slices.Contains(a.o.pushKeys, key)
		if added && !a.o.allows(key, r.Accepts) {
			a.warn(key, "it is not listed in client.PushOnlyKeys")
		}
	}
}
