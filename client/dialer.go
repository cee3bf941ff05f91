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
	"github.com/kcfg-go/kcfg/internal/override"
)

// dialer is the kgo.Dialer of one list of options. kgo does not tell it for which client it
// dials, so the live clients of a list have to connect in the same way.
type dialer struct {
	mu      sync.Mutex
	way     learned
	clients int
}

// dialerOf returns the dialer that a client uses, nil if it is not one of ours.
func dialerOf(cl *kgo.Client) *dialer {
	for _, opt := range slices.Backward(cl.Opts()) {
		if o, ok := opt.(ours); ok && sameCode(option[control.DialFunc](cl, kgo.Dialer), o.dial) {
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

var errOtherWay = errors.New("client: another client of the same options has another kgo.Dialer or TLS in front of them: call Plugin.Opts for each client")

// join adds a client that wants to connect in a way, and returns the way that all of them use.
func (d *dialer) join(way learned) (learned, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case sameCode(way.dial, d.dial): // the application has it from OptValue: it must not call itself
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

// sameCode reports whether two functions are the same but for the variables that they capture.
func sameCode[F any](f, g F) bool {
	return reflect.ValueOf(f).Pointer() == reflect.ValueOf(g).Pointer()
}

// sameFunc reports whether two functions are one value. Two closures of the same code are not:
// one may encrypt and the other not.
func sameFunc[F any](f, g F) bool {
	return reflect.ValueOf(f) == reflect.ValueOf(g) //nolint:govet // it compares the closures, as nothing else can
}

// sameWay reports whether connections surely trust the same brokers and show the same
// certificates. Frameworks build a tls.Config for each client.
func sameWay(x, y learned) bool {
	a, b := x.tls, y.tls
	if a == nil || b == nil {
		plain := new(net.Dialer).DialContext
		return sameFunc(x.dial, y.dial) || sameCode(x.dial, plain) && sameCode(y.dial, plain)
	}
	return a.ServerName == b.ServerName && a.InsecureSkipVerify == b.InsecureSkipVerify && a.MinVersion == b.MinVersion &&
		a.RootCAs.Equal(b.RootCAs) && reflect.DeepEqual(a.Certificates, b.Certificates) &&
		sameFunc(a.GetClientCertificate, b.GetClientCertificate) &&
		sameFunc(a.VerifyPeerCertificate, b.VerifyPeerCertificate) && sameFunc(a.VerifyConnection, b.VerifyConnection)
}
