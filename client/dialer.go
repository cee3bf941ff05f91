package client

import (
	"context"
	"errors"
	"net"
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/override"
)

// dialer is the kgo.Dialer of one list of options. kgo does not tell it for which client it
// dials, so the live clients of a list have to connect in the same way.
type dialer struct {
	fn control.DialFunc // the dial method, as one comparable value

	mu      sync.Mutex
	way     learned
	clients int
}

func newDialer(way learned) *dialer {
	d := &dialer{way: way}
	d.fn = d.dial
	return d
}

// dialerOf returns the dialer that a client uses, nil if it is not one of ours.
func dialerOf(cl *kgo.Client) *dialer {
	for _, opt := range slices.Backward(cl.Opts()) {
		if o, ok := opt.(ours); ok && kgox.SameFunc(kgox.Dialer(cl), o.fn) {
			return o.dialer
		}
	}
	return nil
}

// dial makes a connection, which passes everything on until kgo says whose it is.
func (d *dialer) dial(ctx context.Context, network, host string) (net.Conn, error) {
	d.mu.Lock()
	dial := d.way.dial
	d.mu.Unlock()
	conn, err := dial(ctx, network, host)
	if err != nil {
		return nil, err
	}
	return override.Wrap(conn), nil
}

var errOtherWay = errors.New("kcfg: clients that share one option list have different kgo.Dialer or TLS settings; call Plugin.Opts for each client")

// join adds a client that wants to connect in a way, and returns the way that all of them use.
func (d *dialer) join(way learned) (learned, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case kgox.SameFunc(way.dial, d.fn): // the application has it from OptValue: it must not call itself
	case d.clients == 0:
		d.way = way
	case !sameWay(way, d.way):
		return way, errOtherWay
	}
	d.clients++
	return d.way, nil
}

// leave notes that a client was closed.
func (d *dialer) leave() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clients--
}

// sameWay reports whether connections surely trust the same brokers and show the same
// certificates. Frameworks build a tls.Config for each client.
func sameWay(x, y learned) bool {
	a, b := x.tls, y.tls
	if a == nil || b == nil {
		return kgox.SameDialer(x.dial, y.dial)
	}
	return a.ServerName == b.ServerName && a.InsecureSkipVerify == b.InsecureSkipVerify && a.MinVersion == b.MinVersion &&
		a.RootCAs.Equal(b.RootCAs) && reflect.DeepEqual(a.Certificates, b.Certificates) &&
		kgox.SameFunc(a.GetClientCertificate, b.GetClientCertificate) &&
		kgox.SameFunc(a.VerifyPeerCertificate, b.VerifyPeerCertificate) && kgox.SameFunc(a.VerifyConnection, b.VerifyConnection)
}
