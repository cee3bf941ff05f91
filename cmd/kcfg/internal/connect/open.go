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
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Open creates a client and pings a broker. Where a plain kgo client would keep retrying, Open returns an
// error with a hint about the likely cause. If ctx expires before any error is final, the result matches
// context.DeadlineExceeded.
func Open(ctx context.Context, opts []kgo.Opt) (*kgo.Client, error) {
	tried := new(attempts)
	clientCtx := context.WithValue(context.WithoutCancel(ctx), attemptsKey{}, tried)
	cl, err := kgo.NewClient(append(slices.Clip(opts), kgo.WithHooks(tried), kgo.WithContext(clientCtx), kgo.RetryTimeoutFn(retryTimeout))...)
	if err != nil {
		return nil, err
	}
	if err := cl.Ping(ctx); err != nil {
		err = tried.explain(ctx, err) // before Close, which fails a waiting handshake with "client closed"
		cl.Close()
		return nil, fmt.Errorf("unable to connect to %v%s: %w", cl.OptValue(kgo.SeedBrokers), errorHint(err, mechanismName(cl)), err)
	}
	return cl, nil
}

// retryTimeout is how long kgo may go on retrying a request. It is kgo's default, except for reads of groups. kgo repeats those
// while a group has no coordinator, which would delay a rollback in an outage, although its plan can do without the group.
func retryTimeout(key int16) time.Duration {
	groupReads := []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.OffsetFetch, kmsg.DescribeShareGroupOffsets}
	if slices.Contains(groupReads, kmsg.Key(key)) {
		return 2 * time.Second
	}
	return 30 * time.Second
}

// AskSeedNext makes a client from Open send its next request to the bootstrap server that has answered, if any broker
// can answer that request. A random broker may be silent, and kgo would wait 20 seconds for it.
func AskSeedNext(cl *kgo.Client) {
	a := attemptsOf(cl.Context())
	a.mu.Lock()
	seed := a.seed
	a.mu.Unlock()
	if seed != 0 {
		kgox.AskSeedNext(cl, seed)
	}
}

// Unreachable reports whether err is a dial error or a timeout, which means that the broker did not respond.
func Unreachable(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && (op.Op == "dial" || op.Timeout()) || errors.Is(err, context.DeadlineExceeded)
}

// CredentialsError means that a token or key for authentication could not be obtained. It does not wrap the
// cause, so that an unreachable token server is not mistaken for an unreachable broker.
type CredentialsError struct {
	// Rejected means that the token server rejected the credentials, as opposed to being down or failing.
	Rejected bool

	text string
}

func (e *CredentialsError) Error() string { return e.text }

// errorHint returns advice in parentheses for a common connection error, or "" for other errors.
func errorHint(err error, mechanism string) string {
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	mismatch, wrongHost := errors.AsType[x509.HostnameError](err)
	switch {
	case wrongHost && len(mismatch.Certificate.DNSNames) == 0 && len(mismatch.Certificate.IPAddresses) == 0:
		return " (the broker's certificate has no subject alternative name (SAN) for a host, and unlike Java, kcfg does not fall back to the common name;" +
			" reissue it with a SAN, or disable host name verification with an empty ssl.endpoint.identification.algorithm in --command-config)"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return " (" + credentialsAdvice(mechanism) + ")"
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return " (try another --sasl-mechanism or port)"
	case control.IsCertificateRefused(err):
		return " (check that the client certificate is set, has not expired and is from a CA that the broker trusts)"
	case noTLS:
		return " (this listener does not use TLS; check the port or disable TLS)"
	case untrusted:
		return " (check the broker's certificate and --tls-ca)"
	case errors.Is(err, io.EOF):
		return " (check whether the listener requires TLS, and " + credentialsAdvice(mechanism) + ")"
	}
	return ""
}

// mechanismName returns the name of the client's SASL mechanism, or "" if it has none.
func mechanismName(cl *kgo.Client) string {
	if mechanisms, _ := cl.OptValue(kgo.SASL).([]sasl.Mechanism); len(mechanisms) > 0 {
		return mechanisms[0].Name()
	}
	return ""
}

// credentialsAdvice says what to check if a broker rejects the credentials of a SASL mechanism.
func credentialsAdvice(mechanism string) string {
	switch mechanism {
	case oauthBearer:
		return "check that the broker accepts the token's issuer, audience and scope and the SASL extensions, and that the token has not expired"
	case mskIAM:
		return "check which AWS profile or keys are in use, and that their IAM policy allows kafka-cluster:Connect on this cluster"
	}
	return "check the user and password"
}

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
