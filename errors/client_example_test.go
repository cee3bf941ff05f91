package errors_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

// An application can tell why its client does not sync.
func Example_sync() {
	explain := func(err error) string {
		if _, ok := errors.AsType[*cfgerrors.NotSetUpError](err); ok {
			return "ask an operator to run kcfg setup"
		}
		if denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err); ok {
			return "ask for " + denied.Operation + " on " + denied.Resource
		}
		switch {
		case errors.Is(err, cfgerrors.ErrClosed):
			return "the client is closed"
		case cfgerrors.Retriable(err):
			return "kcfg retries by itself"
		}
		return fmt.Sprint(err)
	}

	kafka := kfake.MustCluster() // nobody has set it up
	defer kafka.Close()
	cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(kafka.ListenAddrs()...)})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(explain(cl.Refresh(context.Background())))
	cl.Close()
	fmt.Println(explain(cl.Refresh(context.Background())))
	// Output:
	// ask an operator to run kcfg setup
	// the client is closed
}
