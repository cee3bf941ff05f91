package control

import (
	"context"

	"github.com/kcfg-go/kcfg/dynconfig"
)

type outsideCanaryKey struct{}

// WithOutsideCanary names the targets whose new trial gets the mark [dynconfig.Override.OutsideCanary]. It is a context
// value because the command writes through package admin, whose public API has no plans and so no use for it.
func WithOutsideCanary(ctx context.Context, targets map[dynconfig.Target]bool) context.Context {
	return context.WithValue(ctx, outsideCanaryKey{}, targets)
}

// IsOutsideCanary reports whether WithOutsideCanary has named a target.
func IsOutsideCanary(ctx context.Context, t dynconfig.Target) bool {
	targets, _ := ctx.Value(outsideCanaryKey{}).(map[dynconfig.Target]bool)
	return targets[t]
}
