package client

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// ours marks the options that a Plugin adds, to tell them from those of the application.
type ours struct {
	kgo.Opt
	*dialer // of the same list
}

// applications returns the options that are not ours.
func applications(opts []kgo.Opt) []kgo.Opt {
	return slices.DeleteFunc(slices.Clone(opts), func(o kgo.Opt) bool {
		switch o.(type) {
		case ours, retryOption:
			return true
		}
		return false
	})
}

// learned is what kgo makes of options.
type learned struct {
	dial  control.DialFunc // TLS and the server's name included
	tls   *tls.Config
	names error // see checkNames

	retryTimeout retryTimeoutFunc
}

// connectionsOf returns how a client connects.
func connectionsOf(cl *kgo.Client) learned {
	return learned{dial: kgox.Option[control.DialFunc](cl, kgo.Dialer), tls: kgox.Option[*tls.Config](cl, kgo.DialTLSConfig)}
}

// learn returns what kgo makes of options, without a client: it ends kgo.NewClient before
// another hook was called and before anything was started.
func learn(opts []kgo.Opt) (l learned, err error) {
	defer func() {
		if r := recover(); r != nil && r != any(enough{}) {
			panic(r)
		}
	}()
	// A context of the application would keep what NewClient added to it.
	probe := slices.Concat([]kgo.Opt{kgo.WithHooks(&prober{&l})}, opts, []kgo.Opt{kgo.WithContext(context.Background())})
	cl, err := kgo.NewClient(probe...)
	if err == nil {
		cl.Close()
		err = errors.New("client: kgo did not call a hook")
	}
	return l, err
}

// enough is what a prober panics with.
type enough struct{}

type prober struct{ l *learned }

// OnNewClient reads the options and ends kgo.NewClient.
func (p *prober) OnNewClient(cl *kgo.Client) {
	*p.l = connectionsOf(cl)
	p.l.names = checkNames(cl)
	p.l.retryTimeout = kgox.Option[retryTimeoutFunc](cl, kgo.RetryTimeoutFn)
	panic(enough{})
}
