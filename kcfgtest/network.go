package kcfgtest

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// FailSyncs makes the syncs of all clients fail, or work again if fail is false. The cluster refuses the connections
// that kcfg opens, also those of package admin, while the application's own requests keep working.
//
// A client notices the change at its next sync, which client.Client.Refresh starts at once. Its Failed hook runs on another
// goroutine, so wait for that call. Report, Override and Store fail the test while syncs fail. Afterward, Report or
// Override makes the client recover without its backoff.
func (c *Cluster) FailSyncs(fail bool) { c.net.failsSyncs.Store(fail) }

// FailSyncs is like [Cluster.FailSyncs].
func (b *Broker) FailSyncs(fail bool) { b.net.failsSyncs.Store(fail) }

// network is an in-memory network that can refuse kcfg's own connections.
type network struct {
	memnet.Network
	failsSyncs atomic.Bool
}

// DialContext implements kgox.DialFunc.
func (n *network) DialContext(ctx context.Context, protocol, address string) (net.Conn, error) {
	if n.failsSyncs.Load() && kgox.IsKcfgCall(ctx) {
		return nil, memnet.RefusedError()
	}
	return n.Network.DialContext(ctx, protocol, address)
}

// requireSyncs ends the test if syncs cannot succeed.
func (n *network) requireSyncs(t testing.TB) {
	t.Helper()
	if n.failsSyncs.Load() {
		t.Fatal("kcfgtest: the client cannot sync; call FailSyncs(false) first")
	}
}
