package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// attempts records why a client has not connected, or which seed it has connected to. Ping returns only the error of
// the last broker that it tried, which may simply be down, or else the error of its context.
type attempts struct {
	mu          sync.Mutex
	final       error // the first error that waiting cannot cure, such as a wrong password
	transient   error // the first other error from a broker that was reachable
	credentials error // why a token or key is still missing; nil once its provider has given a final answer
	seed        int32 // the node ID of the seed that has last accepted a connection, or 0 if it has failed since
}

type attemptsKey struct{}

// attemptsOf returns the attempts of the client that ctx belongs to. kgo passes the client's context to SASL mechanisms.
func attemptsOf(ctx context.Context) *attempts {
	if a, ok := ctx.Value(attemptsKey{}).(*attempts); ok {
		return a
	}
	return new(attempts) // Open did not create the client
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (a *attempts) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if isSeed := meta.NodeID < 0; isSeed && err == nil {
		a.seed = meta.NodeID
	} else if meta.NodeID == a.seed {
		a.seed = 0
	}
	if err == nil || Unreachable(err) || errors.Is(err, context.Canceled) {
		return
	}
	_, lacksCredentials := errors.AsType[*CredentialsError](err)
	if kgo.IsRetryableBrokerErr(err) || lacksCredentials && a.credentials != nil { // the next seed asks for them again
		a.transient = cmp.Or(a.transient, err)
	} else {
		a.final = cmp.Or(a.final, err)
	}
}

// awaitCredentials records the start of a request for credentials. It keeps an earlier error, which explains more.
func (a *attempts) awaitCredentials(provider string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.credentials == nil {
		a.credentials = errors.New(provider + " has not answered")
	}
}

// setCredentialsError records the transient error of a request for credentials, or nil after any other result.
func (a *attempts) setCredentialsError(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.credentials = err
}

// explain returns the best explanation for a Ping with ctx that has failed with err.
func (a *attempts) explain(ctx context.Context, err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.final != nil || !timedOut(ctx) {
		return cmp.Or(a.final, a.transient, a.credentials, err)
	}
	if _, hasAdvice := errors.AsType[*CredentialsError](a.transient); hasAdvice && a.credentials != nil {
		return withCause(context.DeadlineExceeded, a.transient) // from an earlier seed, for which the retries have ended
	}
	return withCause(context.DeadlineExceeded, cmp.Or(a.credentials, a.transient))
}

// timedOut also reads the clock, because a dialer can notice the deadline before ctx does.
func timedOut(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return errors.Is(ctx.Err(), context.DeadlineExceeded) || ok && !time.Now().Before(deadline)
}

// WithCredentialsHint adds the cause to a timeout if a client from Open has been unable to renew its token or key.
func WithCredentialsHint(cl *kgo.Client, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	a := attemptsOf(cl.Context())
	a.mu.Lock()
	defer a.mu.Unlock()
	return withCause(err, a.credentials)
}

// withCause adds cause, which may be nil, and the next step to a timeout.
func withCause(timeout, cause error) error {
	if cause == nil {
		return timeout
	}
	return fmt.Errorf("%w: %w; if that is temporary, raise --timeout", timeout, cause)
}
