package errors_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

func TestCodesAreRetriableIfKafkaSaysSo(t *testing.T) {
	retriable := 0
	eachCode(func(code int16, known *kerr.Error) {
		want := known != nil && known.Retriable
		if got := cfgerrors.Retriable(fmt.Errorf("report: %w", cfgerrors.FromCode(code, "try again"))); got != want {
			t.Fatalf("code %d: %t", code, got)
		}
		if want {
			retriable++
		}
	})
	require.Greater(t, retriable, 10)
}

// dialError returns the error of a dial whose context or deadline has already expired.
func dialError(t *testing.T, ctx context.Context, d net.Dialer) error {
	t.Helper()
	conn, err := d.DialContext(ctx, "tcp", "127.0.0.1:1")
	if err == nil {
		_ = conn.Close()
	}
	require.Error(t, err)
	return err
}

func TestRetriable(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_, noFile := os.Open(filepath.Join(t.TempDir(), "ca.pem"))
	_, badAddr := net.ResolveTCPAddr("tcp", "broker")
	var (
		notCoordinator = cfgerrors.FromCode(kerr.NotCoordinator.Code, "")
		refused        = &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	)
	for _, tt := range []struct {
		name string
		err  error
		want bool
	}{
		{"nil", nil, false},
		{"unknown", errors.New("what"), false},

		{"EOF", io.EOF, true},
		{"unexpected EOF", io.ErrUnexpectedEOF, true},
		{"closed pipe", io.ErrClosedPipe, true},
		{"closed connection", net.ErrClosed, true},
		{"closed connection, as net wraps it", &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}, true},
		{"refused", refused, true},
		{"refused, wrapped", fmt.Errorf("unable to dial: %w", refused), true},
		{"reset", &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)}, true},
		{"I/O timeout", os.ErrDeadlineExceeded, true},
		{"I/O timeout, as net wraps it", &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}, true},
		{"dial timeout", dialError(t, t.Context(), net.Dialer{Deadline: time.Unix(1, 0)}), true},
		{"name not found", &net.DNSError{Err: "no such host", Name: "broker", IsNotFound: true}, true},
		{"timeout of a custom dialer", fmt.Errorf("tunnel: %w", syscall.ETIMEDOUT), true},

		{"canceled", context.Canceled, false},
		{"canceled dial", dialError(t, canceled, net.Dialer{}), false},
		{"deadline", context.DeadlineExceeded, false},
		{"deadline in a network error", &net.OpError{Op: "socks connect", Net: "tcp", Err: context.DeadlineExceeded}, false},

		{"unsupported", cfgerrors.ErrUnsupported, false},
		{"the standard unsupported", errors.ErrUnsupported, false},
		{"closed", cfgerrors.ErrClosed, false},
		{"found by the client", &cfgerrors.IdentifierTooLargeError{Type: "group", Length: 250, Limit: 249}, false},
		{"no such file, a net.Error by its Errno", noFile, false},
		{"bad certificate", &tls.CertificateVerificationError{Err: errors.New("expired")}, false},
		{"bad address", badAddr, false},

		{"joined, all retriable", errors.Join(io.EOF, notCoordinator), true},
		{"joined with an unknown error", errors.Join(errors.New("what"), io.EOF), true},
		{"joined, all unknown", errors.Join(errors.New("what"), errors.New("why")), false},
		{"joined with a fatal code", errors.Join(notCoordinator, cfgerrors.FromCode(40, "")), false},
		{"joined with an unknown code", errors.Join(notCoordinator, cfgerrors.FromCode(899, "")), false},
		{"joined with unsupported", errors.Join(io.EOF, cfgerrors.ErrUnsupported), false},
		{"joined with closed", errors.Join(net.ErrClosed, cfgerrors.ErrClosed), false},
		{"not supported by the system", &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("socket", syscall.EOPNOTSUPP)}, false},
		{"joined with a deadline", errors.Join(refused, context.DeadlineExceeded), false},
		{"joined deep", fmt.Errorf("%w: %w", errors.New("push"), errors.Join(io.EOF, fmt.Errorf("x: %w", kerr.PolicyViolation))), false},
		{"wrapped with two %w", fmt.Errorf("%w: %w", errors.New("push"), io.EOF), true},
	} {
		assert.Equal(t, tt.want, cfgerrors.Retriable(tt.err), "%s: %v", tt.name, tt.err)
	}
}
