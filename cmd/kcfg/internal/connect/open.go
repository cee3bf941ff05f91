package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Open returns a client that has reached a broker. A kgo client by itself would go on
// trying; here the error says what may be wrong.
func Open(ctx context.Context, opts []kgo.Opt) (*kgo.Client, error) {
	refusals := make(refusals, 1)
	cl, err := kgo.NewClient(append(slices.Clip(opts), kgo.WithHooks(refusals))...)
	if err != nil {
		return nil, err
	}
	if err := cl.Ping(ctx); err != nil {
		if cl.Close(); len(refusals) > 0 {
			err = <-refusals
		}
		return nil, fmt.Errorf("unable to connect to %v%s: %w", cl.OptValue(kgo.SeedBrokers), hint(err), err)
	}
	return cl, nil
}

// refusals gets why a live broker could not be used. Ping tells only of the last one, which may be dead.
type refusals chan error

// OnBrokerConnect is for kgo.
func (r refusals) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil && !Unreachable(err) && !errors.Is(err, context.Canceled) {
		select {
		case r <- err:
		default:
		}
	}
}

// Unreachable reports whether an error says that a broker does not answer at all.
func Unreachable(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && (op.Op == "dial" || op.Timeout()) || errors.Is(err, context.DeadlineExceeded)
}

// CredentialsError says why there is no token or key to log in with. It wraps nothing: a token
// server that is down must not look like a broker that is.
type CredentialsError struct{ text string }

func (e *CredentialsError) Error() string { return e.text }

func hint(err error) string {
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	mismatch, wrongHost := errors.AsType[x509.HostnameError](err)
	switch {
	case wrongHost && len(mismatch.Certificate.DNSNames) == 0 && len(mismatch.Certificate.IPAddresses) == 0:
		return " (the broker's certificate has no subject alternative name (SAN) for a host, and unlike Java, kcfg does not fall back to the common name;" +
			" reissue it with a SAN, or disable host name verification with an empty ssl.endpoint.identification.algorithm in --command-config)"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return " (check the user and password)"
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return " (try another --sasl-mechanism or port)"
	case noTLS:
		return " (this listener does not use TLS; check the port or disable TLS)"
	case untrusted:
		return " (check the broker's certificate and --tls-ca)"
	case errors.Is(err, io.EOF):
		return " (check whether the listener requires TLS, and check the user and password)"
	}
	return ""
}
