package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// probeTimeout is how long WithAdvertisedHint waits for addresses that drop packets. It adds to --timeout.
const probeTimeout = 2 * time.Second

// WithAdvertisedHint adds the cause to a timeout or a dial error if no address that the seed has advertised accepts a
// connection, as is common with Docker and forwarded ports. It has to dial them, because a timeout names no address.
func WithAdvertisedHint(ctx context.Context, cl *kgo.Client, err error) error {
	if !Unreachable(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, brokers := kgox.KnownBrokers(cl)
	dial := kgox.Dialer(cl)
	if kgox.Option[*tls.Config](cl, kgo.DialTLSConfig) != nil { // a slow handshake does not mean a wrong address
		dial = new(net.Dialer).DialContext
	}
	var addrs []string
	var dials sync.WaitGroup
	for _, b := range brokers {
		addr := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		addrs = append(addrs, addr)
		dials.Go(func() {
			conn, err := dial(ctx, "tcp", addr)
			if err == nil {
				_ = conn.Close()
			}
			if !Unreachable(err) {
				cancel()
			}
		})
	}
	dials.Wait()
	if len(addrs) == 0 || errors.Is(ctx.Err(), context.Canceled) { // a broker was reachable, or the command was interrupted
		return err
	}
	return fmt.Errorf("%w; the bootstrap server answered, but kcfg cannot connect to %s or any other address that it advertises; "+
		"check advertised.listeners, and that the brokers are running", err, slices.Min(addrs))
}
