package kcfgtest

import (
	"context"

	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// ConfigPolicy is the ClientConfigPolicy of KIP-1324: it sees what clients push.
//
// It may be called for several connections at once, and must not block. The client gets the text
// of its error with INVALID_CONFIG, or with the code of a *kerr.Error in it.
//
// A policy may have a method Configure(map[string]string) error, and may be an io.Closer, which
// is closed with the broker.
type ConfigPolicy interface {
	Process(ctx context.Context, p Push) error
}

// PolicyFunc is a function as a ConfigPolicy.
type PolicyFunc func(ctx context.Context, p Push) error

// Process calls f.
func (f PolicyFunc) Process(ctx context.Context, p Push) error { return f(ctx, p) }

// Push is what a client pushed:
//
//	Context          RequestContext
//	ClientInstanceID string    // the Instance of the client's Status
//	At               time.Time // the broker's time
//	Configs          []Config
type Push = fakebroker.Push

// RequestContext says who pushed. It has the strings Principal (without "User:"), ClientID,
// SoftwareName, SoftwareVersion and Address, and the broker's id as Node.
type RequestContext = fakebroker.Context

// Config is a configuration that was pushed. It has the Key, Value, Type and IsDefault of a
// sensitive.Entry, and Parsed: the value as a bool, string, int64, float64 or []string.
type Config = fakebroker.Config
