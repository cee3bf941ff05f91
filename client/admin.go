package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/panics"
)

// Admin is for operators and their tools. It reads what clients report, reads and alters
// overrides, sets up the two topics, and describes and alters the configurations of
// topics, brokers and groups.
//
// Any kgo client will do. Requests of Kafka's own go through it, and those about clients
// through connections that are made in its way and closed at the end of the call.
//
// An Admin is safe for concurrent use and needs no Close. Calls that failed in a way that
// may pass are tried again until the deadline of the context, and without one for some seconds.
// A kgo.HookBrokerThrottle of the client hears of the throttles of all these connections.
//
// AlterOverrides, SetOverrides and Confirm treat the user "User:alice" as "alice", and refuse
// misspelled prefixes such as "user:alice". If an earlier release stored an override under such a
// name, a change that only deletes it removes that override and leaves those of "alice" unchanged.
type Admin struct {
	o     *options
	cl    *kgo.Client
	clock *control.Clock
}

// NewAdmin returns an Admin. It takes the options Transport, TopicsPrefix, Principal,
// CheckAlterations, EnforceIdentifierLimits, WithProtocol and WithLogger.
func NewAdmin(cl *kgo.Client, opts ...Option) (*Admin, error) {
	if cl == nil {
		return nil, errors.New("client: NewAdmin: the kgo client is nil")
	}
	o, err := newOptions(opts)
	if err != nil {
		return nil, err
	}
	return &Admin{o, cl, new(control.Clock)}, nil
}

// Now returns the time of the brokers, by which clients are silent and trials end. Calls that read
// reports or overrides learn it: from a KRaft cluster that the user may describe, or from a record
// that is ahead of this machine's clock. Otherwise it is this machine's time.
func (a *Admin) Now() time.Time { return a.clock.Now() }

// visit begins a conversation with the cluster.
func (a *Admin) visit() *control.Visit {
	logger := panics.Logger{Own: a.o.logger, Client: kgox.Option[kgo.Logger](a.cl, kgo.WithLogger)}
	return control.New(control.Config{
		Client: a.cl, Dial: kgox.Dialer(a.cl), TLS: kgox.Option[*tls.Config](a.cl, kgo.DialTLSConfig),
		Hooks:     kgox.Option[[]kgo.Hook](a.cl, kgo.WithHooks),
		Transport: a.o.transport, Names: a.o.names, Protocol: a.o.protocol, User: a.o.user,
		Clock: a.clock, Log: logger.Log, OnPanic: logger.Panic,
	}).Visit()
}

// talk calls f with a conversation with the cluster, and again while another try may help.
func (a *Admin) talk(ctx context.Context, f func(*control.Visit) error) error {
	if a.cl.Context().Err() != nil {
		return cfgerrors.ErrClosed
	}
	ctl := a.visit()
	defer ctl.CloseConns()
	return retry(ctx, func() error { return f(ctl) })
}

// retry calls f, and again while another try may help.
func retry(ctx context.Context, f func() error) error {
	const shortest, longest = 100 * time.Millisecond, 2 * time.Second
	_, patient := ctx.Deadline()
	for wait := shortest; ; wait = min(2*wait, longest) {
		err := f()
		_, died := errors.AsType[*kgo.ErrFirstReadEOF](err) // the client has connected in the same way
		mayPass := cfgerrors.Retriable(err) || kgo.IsRetryableBrokerErr(err) || died ||
			errors.Is(err, control.ErrBusy) || errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
		if err == nil || !mayPass || wait == longest && !patient {
			return err
		}
		if !sleep(ctx, wait) {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}
