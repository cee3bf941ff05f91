package control

import "context"

// clientValues returns the values of the application's kgo.WithContext. The result is never
// canceled, because a client writes its tombstone after its own context has ended.
func (c *Control) clientValues() context.Context {
	return context.WithoutCancel(c.cfg.Client.Context())
}

// fallbackContext adds values to the context of a request.
type fallbackContext struct {
	context.Context //nolint:containedctx // it is a derived context
	fallback        func(key any) any
}

// Value implements context.Context.
func (c fallbackContext) Value(key any) any {
	if value := c.Context.Value(key); value != nil {
		return value
	}
	return c.fallback(key)
}
