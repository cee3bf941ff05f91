package errors_test

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

// An application can tell why its client does not sync.
func Example_sync() {
	explain := func(err error) string {
		// Test for a denial first, because it can also match NotSetUpError.
		if denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err); ok {
			if denied.Operation == "" {
				return "check the credentials: " + err.Error()
			}
			return "ask an operator for the ACLs: " + err.Error()
		}
		if _, ok := errors.AsType[*cfgerrors.NotSetUpError](err); ok {
			return "ask an operator to run kcfg setup"
		}
		switch {
		case errors.Is(err, cfgerrors.ErrClosed):
			return "the client is closed"
		case errors.Is(err, cfgerrors.ErrNoUser):
			return "pass client.Principal"
		case cfgerrors.Retriable(err):
			return "kcfg retries by itself; if the client has never connected, check its SASL and TLS options"
		}
		return fmt.Sprint(err)
	}

	kafka := kfake.MustCluster() // nobody has set it up
	defer kafka.Close()
	quiet := client.WithLogger(kgo.BasicLogger(io.Discard, kgo.LogLevelNone, nil))
	cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(kafka.ListenAddrs()...)}, quiet)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(explain(cl.Refresh(context.Background())))
	kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Err: kerr.TopicAuthorizationFailed, Count: -1}) // as without ACLs
	fmt.Printf("%.79s...\n", explain(cl.Refresh(context.Background())))
	cl.Close()
	fmt.Println(explain(cl.Refresh(context.Background())))
	// Output:
	// ask an operator to run kcfg setup
	// ask an operator for the ACLs: kcfg: the user needs Write on topic _kcfg_clients...
	// the client is closed
}
