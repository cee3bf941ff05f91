package serve

import (
	"context"
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/internal/testenv"
)

// serveArg is the argument that makes the test binary run the server. The next argument is a broker's
// address.
const serveArg = "serve"

func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != serveArg {
		testenv.SaveCPU()
		goleak.VerifyTestMain(m) // runs the tests and exits
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() { // standard input closes however the parent test ends
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	set, err := rules.Parse("", rules.BuiltIn())
	if err != nil {
		panic(err)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(os.Args[2]))
	if err != nil {
		panic(err)
	}
	err = Run(ctx, cl, Options{
		Prefixes: []string{""}, Rules: set, Access: Access{Listen: "127.0.0.1:0", NoAuth: true},
		Ready: func(url string) { fmt.Println(url) }, Problem: func(text string) { fmt.Fprintln(os.Stderr, text) },
	})
	if err != nil {
		panic(err)
	}
	os.Exit(0)
}
