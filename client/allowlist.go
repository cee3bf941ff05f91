package client

import (
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// validateAllowList checks the keys of PushOnlyKeys. It runs after all options, because ExtraConfig may
// follow PushOnlyKeys.
func (o *options) validateAllowList() {
	for _, key := range o.AllowList {
		if !o.IsExtra(key) && pushconfig.TypeOf(key) == sensitive.Unknown {
			o.addError("PushOnlyKeys(%s): must be a Kafka client key or a key given to ExtraConfig", quoteKey(key, sensitive.String))
		}
	}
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
