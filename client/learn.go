package client

import (
	"crypto/tls"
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
		case ours, retryOption, compressorOption:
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
	compression  compression
}

// connectionsOf returns how a client connects.
func connectionsOf(cl *kgo.Client) learned {
	return learned{dial: kgox.Dialer(cl), tls: kgox.Option[*tls.Config](cl, kgo.DialTLSConfig)}
}

// learn returns what kgo makes of options, without starting a client. Do not call it in the fallback.
func learn(opts []kgo.Opt) (l learned, err error) {
	err = kgox.Inspect(opts, func(cl *kgo.Client) {
		l = connectionsOf(cl)
		l.names = checkNames(cl)
		l.compression = compressionOf(cl)
		l.retryTimeout = kgox.Option[retryTimeoutFunc](cl, kgo.RetryTimeoutFn)
	})
	return l, err
}
