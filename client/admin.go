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
)

// Admin is for operators and their tools. It reads what clients report, reads and alters
// overrides, sets up the two topics, and describes and alters the configurations of
// topics, brokers and groups.
//
// Any kgo client will do. Requests of Kafka's own go through it, and those about clients
// through connections that are made in its way and closed at the end of the call.
//
// An Admin is safe for concurrent use and needs no Close. Calls that failed in a way that
// may pass are tried again for some seconds; the context ends them sooner.
type Admin struct {
	o  *options
	cl *kgo.Client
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
	return &Admin{o, cl}, nil
}

// visit begins a conversation with the cluster.
func (a *Admin) visit() *control.Visit {
	return control.New(control.Config{
		Client: a.cl, Dial: option[control.DialFunc](a.cl, kgo.Dialer), TLS: option[*tls.Config](a.cl, kgo.DialTLSConfig),
		Transport: a.o.transport, Names: a.o.names, Protocol: a.o.protocol, User: a.o.user,
		Log: func(level kgo.LogLevel, msg string, keyvals ...any) { logTo(a.o, a.cl, level, msg, keyvals...) },
	}).Visit()
}

// talk calls f with a conversation with the cluster, and again while another try may help.
func (a *Admin) talk(ctx context.Context, f func(*control.Visit) error) error {
	if a.cl.Context().Err() != nil {
		return cfgerrors.ErrClosed
	}
	ctl := a.visit()
	defer ctl.CloseConns()
	const shortest, longest = 100 * time.Millisecond, 3 * time.Second
	for wait := shortest; ; wait *= 2 {
		err := f(ctl)
		if err == nil || !cfgerrors.Retriable(err) && !errors.Is(err, control.ErrBusy) || wait > longest {
			return err
		}
		pause, cancel := context.WithTimeout(ctx, wait)
		<-pause.Done()
		cancel()
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}
