package kgox

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// newClientFunc is kgo.NewClient, or a test's variation of it.
type newClientFunc func(...kgo.Opt) (*kgo.Client, error)

// newClientHook is a kgo.HookNewClient. It is used as a pointer, so that hooks can be compared.
type newClientHook struct{ call func(*kgo.Client) }

// OnNewClient implements kgo.HookNewClient.
func (h *newClientHook) OnNewClient(cl *kgo.Client) { h.call(cl) }

// Inspect calls read with a partly initialized client on which only OptValue and OptValues may be called. It
// aborts kgo.NewClient before any hook in opts is called, and returns kgo's error for invalid options.
// Creating and closing a real client instead would call the application's hooks and close its SASL
// mechanisms.
func Inspect(opts []kgo.Opt, read func(*kgo.Client)) error {
	return inspect(kgo.NewClient, opts, read)
}

func inspect(newClient newClientFunc, opts []kgo.Opt, read func(*kgo.Client)) error {
	type finished struct{}
	defer func() {
		if r := recover(); r != nil && r != any(finished{}) {
			panic(r)
		}
	}()
	hook := &newClientHook{func(cl *kgo.Client) {
		read(cl)
		panic(finished{})
	}}
	// The aborted client is never closed, so a context derived from the application's would leak. Use a
	// canceled context instead.
	cl, err := newClient(slices.Concat([]kgo.Opt{kgo.WithHooks(hook)}, opts, []kgo.Opt{kgo.WithContext(canceledContext())})...)
	if err != nil {
		return err
	}
	cl.Close()
	return errors.New("a hook cannot end kgo.NewClient")
}

// ReferenceValues returns the OptValues of a client with opts that never connects. Unlike Inspect,
// it does not depend on Check, but opts must not contain the application's hooks.
func ReferenceValues(opts []kgo.Opt) func(opt any) []any {
	cl, err := kgo.NewClient(append(opts, kgo.Dialer(neverDial))...)
	if err != nil {
		return func(any) []any { return nil }
	}
	cl.Close()
	return cl.OptValues
}

var errNeverDials = errors.New("this client does not dial")

func neverDial(context.Context, string, string) (net.Conn, error) { return nil, errNeverDials }

func canceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
