package kgox

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ReplaceHook makes one client call replacement instead of old. Call it only from OnNewClient. It
// returns false if old is not a hook of the client, for example because another hook embeds it.
func ReplaceHook(cl *kgo.Client, old, replacement kgo.Hook) bool {
	hooks := Option[[]kgo.Hook](cl, kgo.WithHooks)
	i := slices.Index(hooks, old)
	if i >= 0 {
		hooks[i] = replacement
	}
	return i >= 0
}
