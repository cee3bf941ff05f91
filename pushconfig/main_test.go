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

// newClient makes a client that reaches nothing.
func newClient(tb testing.TB, opts ...kgo.Opt) *kgo.Client {
	tb.Helper()
	cl, err := kgo.NewClient(append(slices.Clone(opts), kgo.Dialer(refuse))...)
	require.NoError(tb, err)
	tb.Cleanup(cl.Close)
	return cl
}

func refuse(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("this client does not dial")
}
