//go:build synctests

package cli

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type dialFunc = func(context.Context, string, string) (net.Conn, error)

// dialMute connects to a server that reads everything and writes nothing.
func dialMute(context.Context, string, string) (net.Conn, error) {
	local, remote := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, remote) }()
	return local, nil
}

func (fx *fixture) withOpts(opts ...kgo.Opt) *fixture {
	other := *fx
	other.clientOpts = slices.Concat(fx.clientOpts, opts)
	return &other
}

// muteAfter returns a fixture in which only the first connections reach the broker.
func (fx *fixture) muteAfter(connections int32) *fixture {
	cl, _ := kgo.NewClient(fx.clientOpts...)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(dialFunc)
	var dials atomic.Int32
	return fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dials.Add(1) > connections {
			return dialMute(ctx, network, addr)
		}
		return dial(ctx, network, addr)
	}))
}

func (fx *fixture) assertTimesOut(line string) (message string) {
	fx.Helper()
	r := fx.runLine(line + " --timeout 2s")
	assert.Equal(fx, exitTimedOut, r.code, "%s: %s", line, r.err)
	assert.Contains(fx, r.err, "--timeout", line)
	assert.NotContains(fx, r.err, kgo.ErrClientClosed.Error(), line)
	return r.err
}

func TestTimeoutEndsACommandWhoseBrokerIsMute(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for _, line := range []string{
			"clients", "show orders", "drift", "check", "status --watch", "history", "describe --entity-type overrides",
			"describe --topic orders", alterHeartbeat, "confirm -y", "undo LAST -y", "suspend -y", "resume -y", "setup",
			"acls --operator ann --if-no-acl allow --apply", "restore -y " + fx.writeTempFile(emptyBackup), "apply -y " + fx.writeTempFile(emptyBackup),
		} {
			fx.muteAfter(0).assertTimesOut(line)
			fx.muteAfter(1).assertTimesOut(line)
		}
	})
}

func TestTimeoutEndsATLSHandshake(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			raw, _ := dialMute(ctx, network, addr)
			conn := tls.Client(raw, &tls.Config{ServerName: "broker"})
			return conn, conn.HandshakeContext(ctx)
		})).assertTimesOut("history")
	})
}

func withLogin(t *testing.T, fn func(*fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fn(fx.withOpts(kgo.SASL(plain.Auth{User: "ann", Pass: "x"}.AsMechanism())))
	}, kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "x"))
}

func TestTimeoutEndsAuthentication(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
		withLogin(t, func(fx *fixture) {
			fx.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, nil, true })
			fx.assertTimesOut("history")
		})
	}
}

func TestTimeoutNamesTheErrorThatIsBeingRetried(t *testing.T) {
	withLogin(t, func(fx *fixture) {
		fx.kfake.ControlKey(kmsg.SASLHandshake.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, io.EOF, true })
		assert.Contains(fx, fx.muteAfter(1).assertTimesOut("history"), "EOF")
	})
}

func TestTimeoutAtALaterSeedDoesNotHideAWrongPassword(t *testing.T) {
	withLogin(t, func(fx *fixture) {
		intercept(fx, kmsg.SASLAuthenticate, func(req *kmsg.SASLAuthenticateRequest) kmsg.Response {
			return &kmsg.SASLAuthenticateResponse{Version: req.Version, ErrorCode: kerr.SaslAuthenticationFailed.Code}
		})
		seeds := kgo.SeedBrokers(slices.Repeat(fx.kfake.ListenAddrs(), 2)...)
		r := fx.withOpts(seeds).muteAfter(1).runLine("history --timeout 2s")
		assert.Equal(fx, exitNotAuthorized, r.code, r.err)
		assert.NotContains(fx, r.err, "--timeout")
	})
}
