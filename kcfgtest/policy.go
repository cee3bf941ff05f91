package kcfgtest

import (
	"context"

	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// ConfigPolicy validates the configurations that clients push. It corresponds to ClientConfigPolicy
// in KIP-1324.
//
// Process may be called concurrently and must not block. If it returns an error, the client
// receives the message with INVALID_CONFIG, or with the code of a wrapped *kerr.Error.
//
// A policy may also implement Configure(map[string]string) error. If it implements io.Closer, it is
// closed with the broker.
type ConfigPolicy interface {
	Process(ctx context.Context, p Push) error
}

// PolicyFunc adapts a function to [ConfigPolicy].
type PolicyFunc func(ctx context.Context, p Push) error

// Process calls f.
func (f PolicyFunc) Process(ctx context.Context, p Push) error { return f(ctx, p) }

// Push is one configuration push from a client. It has these fields:
//
//	Context          RequestContext
//	ClientInstanceID string    // the Instance of the client's Status
//	At               time.Time // the broker's time
//	Configs          []Config
type Push = fakebroker.Push

// RequestContext identifies the sender of a push. Its string fields are Principal (without
// "User:"), ClientID, SoftwareName, SoftwareVersion and Address. Node is the ID of the receiving
// broker.
type RequestContext = fakebroker.Context

// Config is one pushed entry. It has the Key, Value, Type and IsDefault fields of a
// sensitive.Entry. Its Parsed field holds the value as a bool, string, int64, float64 or []string.
type Config = fakebroker.Config
