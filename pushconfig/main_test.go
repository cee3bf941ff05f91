package pushconfig

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newClient creates a client that cannot connect to any broker.
func newClient(tb testing.TB, opts ...kgo.Opt) *kgo.Client {
	tb.Helper()
	cl, err := kgo.NewClient(append(slices.Clone(opts), kgo.Dialer(refuseDial))...)
	require.NoError(tb, err)
	tb.Cleanup(cl.Close)
	return cl
}

func refuseDial(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("this client does not dial")
}
