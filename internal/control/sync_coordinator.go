package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// SendToCoordinator calls send with the broker at addr, which is the last known coordinator of group. If that broker
// accepts no connection or is not the coordinator, SendToCoordinator finds the coordinator and calls send once more.
func (c *Control) SendToCoordinator(ctx context.Context, group, addr string, send func(kmsg.Requestor) error) error {
	var connect connectHook
	err := c.sendTo(addr, send, kgo.WithHooks(&connect))
	if ctx.Err() != nil || !coordinatorMayHaveMoved(err, !connect.succeeded.Load()) {
		return err
	}
	if addr, err = c.findCoordinator(ctx, group); err != nil {
		return err
	}
	return c.sendTo(addr, send)
}

// coordinatorMayHaveMoved reports whether another broker may accept a group request that ended with err.
func coordinatorMayHaveMoved(err error, connectFailed bool) bool {
	if err != nil && connectFailed {
		return !cfgerrors.Final(err) // every broker would reject the same credentials
	}
	// A broker that is starting or stopping coordinates no group, and answers with COORDINATOR_NOT_AVAILABLE.
	return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable)
}

// connectHook records whether any attempt to connect has succeeded. The error of a request does not show that,
// because a proxy for a stopped broker can accept the connection and then close it.
type connectHook struct{ succeeded atomic.Bool }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *connectHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		h.succeeded.Store(true)
	}
}

// sendTo calls send with the broker at addr, and then closes the connections.
func (c *Control) sendTo(addr string, send func(kmsg.Requestor) error, opts ...kgo.Opt) error {
	cl, err := c.newClient([]string{addr}, &c.user, opts...)
	if err != nil {
		return err
	}
	defer cl.Close()
	return send(cl.SeedBrokers()[0])
}

// findCoordinator returns the address of a group's coordinator. kgo's own search would wait for a broker that is down.
func (c *Control) findCoordinator(ctx context.Context, group string) (string, error) {
	ask := func(ctx context.Context, addr string) (coordinator string, err error) {
		defer c.cfg.OnPanic.Recover("a FindCoordinator request", &err)
		err = c.sendTo(addr, func(conn kmsg.Requestor) (err error) {
			coordinator, err = fetchCoordinator(ctx, conn, group)
			return err
		})
		return coordinator, err
	}
	_, addrs := c.brokers()
	var failure error
	for got := range searchBrokers(ctx, addrs, ask) {
		if got.err == nil {
			return got.value, nil
		}
		failure = cmp.Or(failure, got.err)
	}
	return "", fmt.Errorf("FindCoordinator: %w", cmp.Or(failure, ErrNoBroker))
}

// fetchCoordinator asks one broker for the address of a group's coordinator.
func fetchCoordinator(ctx context.Context, conn kmsg.Requestor, group string) (string, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey = group // before version 4
	req.CoordinatorKeys = []string{group}
	resp, err := req.RequestWith(ctx, conn)
	switch {
	case err != nil:
		return "", err
	case resp.Version < 4:
		return address(resp.Host, resp.Port), ResponseError(resp.ErrorCode)
	case len(resp.Coordinators) != 1:
		return "", errInvalidResponse
	}
	found := resp.Coordinators[0]
	return address(found.Host, found.Port), ResponseError(found.ErrorCode)
}
