package kgox

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// selfTestTimeout is generous because a process can be starved of CPU while it starts.
const selfTestTimeout = 10 * time.Second

// firstResult is not a sync.Once: a goroutine that waits for a Once stops the clock of a synctest
// bubble, and the self-test could then never time out.
var firstResult atomic.Pointer[error]

// Check returns the result of this process's first SelfTest. Callers that arrive before there is a
// result run the test themselves instead of waiting.
func Check() error {
	if firstResult.Load() == nil {
		firstResult.CompareAndSwap(nil, new(SelfTest()))
	}
	return *firstResult.Load()
}

// SelfTest runs kgo clients in memory and returns the first assumption that does not hold.
func SelfTest() error { return selfTest(kgo.NewClient) }

func selfTest(newClient newClientFunc) error {
	ctx, cancel := context.WithTimeout(context.Background(), selfTestTimeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- runChecks(ctx, newClient) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return errors.New("the self-test timed out")
	}
}

func runChecks(ctx context.Context, newClient newClientFunc) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the self-test panicked: %v", r)
		}
	}()
	// This comes first because it shows that inspect can safely panic in a hook.
	if err := checkRequests(ctx, newClient); err != nil {
		return err
	}
	return cmp.Or(checkSASL(ctx, newClient), checkOptions(newClient), checkDefaultRetryTimeout(newClient))
}

// checkRequests replaces a hook and then sends requests to a probe, which checks the connections.
func checkRequests(ctx context.Context, newClient newClientFunc) error {
	p := new(probe)
	var replaced atomic.Bool
	hook := new(newClientHook)
	hook.call = func(cl *kgo.Client) { replaced.Store(!isInitialized(cl) && ReplaceHook(cl, hook, p)) }
	cl, err := newClient(p.options(ctx, kgo.WithHooks(hook))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	if !replaced.Load() {
		return errors.New("a hook cannot be replaced before the client starts")
	}
	for _, req := range probeRequests() {
		if _, err := cl.SeedBrokers()[0].Request(ctx, req); err != nil {
			return cmp.Or(p.violation(), err)
		}
	}
	if err := cl.Ping(ctx); err != nil {
		return cmp.Or(p.violation(), err)
	}
	if cluster, brokers := KnownBrokers(cl); cluster != probeName || len(brokers) != 1 {
		return errors.New("cached metadata cannot be read without a request")
	}
	return p.violation()
}

// isInitialized reports whether a client has seed brokers, without which it cannot connect.
func isInitialized(cl *kgo.Client) bool {
	defer func() { _ = recover() }() // SeedBrokers may panic until then
	return len(cl.SeedBrokers()) > 0
}

// checkSASL verifies that replacements take effect, and do not change the application's slices.
func checkSASL(ctx context.Context, newClient newClientFunc) error {
	p := new(probe)
	refusal := errors.New("refused")
	original := failingMechanism{"PLAIN", errors.New("not refused")}
	hook := new(newClientHook)
	hook.call = func(cl *kgo.Client) {
		ReplaceHook(cl, hook, p)
		RefuseSASL(cl, refusal)
	}
	hooks := []kgo.Hook{hook}
	mechanisms := []sasl.Mechanism{original}
	cl, err := newClient(p.options(ctx, kgo.WithHooks(hooks...), kgo.SASL(mechanisms...))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, err := cl.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest()); !errors.Is(err, refusal) {
		return errors.New("SASL mechanisms cannot be replaced")
	}
	if hooks[0] != hook || mechanisms[0] != original {
		return errors.New("clients share their hooks or SASL mechanisms")
	}
	return nil
}

type retryTimeoutFunc = func(key int16) time.Duration

// checkOptions verifies that our dialer and retry timeout can be installed and recognized.
func checkOptions(newClient newClientFunc) error {
	secure := []kgo.Opt{kgo.DialTLSConfig(&tls.Config{ServerName: probeName})}
	var config *tls.Config
	err := inspect(newClient, secure, func(cl *kgo.Client) { config = Option[*tls.Config](cl, kgo.DialTLSConfig) })
	if err != nil || config == nil || config.ServerName != probeName {
		return cmp.Or(err, errors.New("OptValue does not return the TLS configuration"))
	}
	both := slices.Concat(secure, []kgo.Opt{kgo.Dialer(neverDial)})
	if inspect(newClient, both, func(*kgo.Client) {}) == nil {
		return errors.New("kgo accepts both Dialer and DialTLSConfig")
	}
	var recognized, reordered bool
	retry := func(int16) time.Duration { return time.Second }
	second := &newClientHook{func(*kgo.Client) { reordered = true }}
	err = inspect(newClient, append(both, kgo.DialTLSConfig(nil), kgo.RetryTimeoutFn(retry), kgo.WithHooks(second)), func(cl *kgo.Client) {
		recognized = SameFunc(Dialer(cl), neverDial) && SameFunc(Option[retryTimeoutFunc](cl, kgo.RetryTimeoutFn), retry)
	})
	switch {
	case err != nil:
		return err
	case reordered:
		return errors.New("hooks are not called in order")
	case !recognized:
		return errors.New("OptValue does not return the configured functions")
	}
	return nil
}

func checkDefaultRetryTimeout(newClient newClientFunc) error {
	const session = 17 * time.Second
	var defaults []retryTimeoutFunc
	read := func(cl *kgo.Client) { defaults = append(defaults, Option[retryTimeoutFunc](cl, kgo.RetryTimeoutFn)) }
	for _, opt := range []kgo.Opt{kgo.SessionTimeout(session), kgo.SessionTimeout(2 * session)} {
		if err := inspect(newClient, []kgo.Opt{opt}, read); err != nil {
			return err
		}
	}
	if defaults[0] == nil || !SameCode(defaults[0], defaults[1]) {
		return errors.New("OptValue does not return the default retry timeout")
	}
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat} {
		if defaults[0](key.Int16()) != session {
			return errors.New("the default retry timeout is not the session timeout")
		}
	}
	return nil
}
