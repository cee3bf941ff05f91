//go:build synctests

package control_test

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/wire"
)

// completeConfig completes cfg for a cluster.
func completeConfig(c *testcluster.Cluster, cfg control.Config, kopts ...kgo.Opt) control.Config {
	cfg.Client = c.PlainClient(kopts...)
	cfg.Protocol = wire.DefaultProtocol()
	cfg.Names = control.DefaultNames("")
	cfg.Log = func(kgo.LogLevel, string, ...any) {}
	if cfg.Dial == nil {
		cfg.Dial = c.Dial
	}
	return cfg
}

func newOperator(c *testcluster.Cluster, kopts ...kgo.Opt) *control.Operator {
	op := control.NewOperator(completeConfig(c, control.Config{}, kopts...))
	c.T.Cleanup(op.CloseConns)
	return op
}

func newSession(c *testcluster.Cluster, cfg control.Config, kopts ...kgo.Opt) *control.Session {
	s := control.New(completeConfig(c, cfg, kopts...)).NewSession()
	c.T.Cleanup(s.CloseConns)
	return s
}

func TestUserIsAnonymousOnlyIfNoCertificateCanBeSent(t *testing.T) {
	type opaque struct{ net.Conn }
	overTLS := func(conn net.Conn) net.Conn { return tls.Client(conn, new(tls.Config)) }
	callback := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(tls.Certificate), nil }
	for name, tt := range map[string]struct {
		wrap func(net.Conn) net.Conn
		cfg  control.Config
		want string
	}{
		"plaintext":            {func(conn net.Conn) net.Conn { return conn }, control.Config{}, "ANONYMOUS"},
		"TLS":                  {overTLS, control.Config{TLS: new(tls.Config)}, "ANONYMOUS"},
		"certificate":          {overTLS, control.Config{TLS: &tls.Config{Certificates: make([]tls.Certificate, 1)}}, ""},
		"certificate callback": {overTLS, control.Config{TLS: &tls.Config{GetClientCertificate: callback}}, ""},
		"TLS in the dialer":    {overTLS, control.Config{}, ""},
		"unknown connection":   {func(conn net.Conn) net.Conn { return &opaque{conn} }, control.Config{}, ""},
		"stated user":          {overTLS, control.Config{TLS: new(tls.Config), User: "CN=shop"}, "CN=shop"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The user follows from the type of the connection, so the connection does not have to work.
				tt.cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
					conn, peer := net.Pipe()
					return tt.wrap(conn), peer.Close()
				}
				s := newSession(testcluster.New(t), tt.cfg)
				require.Error(t, s.Discover(t.Context(), control.QueryAll))
				assert.Equal(t, tt.want, s.User())
			})
		})
	}
}

func TestUserComesFromSASLUnlessItIsAToken(t *testing.T) {
	for name, tt := range map[string]struct {
		mechanism sasl.Mechanism
		want      string
	}{
		"PLAIN":            {plain.Auth{User: "alice", Pass: "pw"}.AsMechanism(), "alice"},
		"authorization ID": {plain.Auth{Zid: "bob", User: "alice", Pass: "pw"}.AsMechanism(), "alice"},
		"SCRAM-SHA-256":    {scram.Auth{User: "CN=shop,O=2C", Pass: "pw"}.AsSha256Mechanism(), "CN=shop,O=2C"},
		"SCRAM-SHA-512":    {scram.Auth{User: "alice", Pass: "pw"}.AsSha512Mechanism(), "alice"},
		"delegation token": {scram.Auth{User: "token-id", Pass: "pw", IsToken: true}.AsSha256Mechanism(), ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSession(testcluster.New(t, kfake.EnableSASL()), control.Config{}, kgo.SASL(tt.mechanism))
				require.Error(t, s.Discover(t.Context(), control.QueryAll), "the cluster has no such user")
				assert.Equal(t, tt.want, s.User())
			})
		})
	}
}

func TestWritesFailIfTheTopicGrewAfterTheirRead(t *testing.T) {
	ours := []dynconfig.Override{{Entity: dynconfig.User("alice"), Key: "acks", Setting: dynconfig.Setting{Standing: new("1")}}}
	for name, write := range map[string]func(ctx context.Context, s *control.Operator, snapshot control.OverridesLog, afterRead func()) error{
		"Alter": func(ctx context.Context, s *control.Operator, snapshot control.OverridesLog, afterRead func()) error {
			afterRead()
			return s.Alter(ctx, snapshot, ours)
		},
		"SetHeader": func(ctx context.Context, s *control.Operator, _ control.OverridesLog, afterRead func()) error {
			_, err := s.SetHeader(ctx, true, false, "", "", func(h *dynconfig.Header) {
				afterRead()
				h.Suspended = true
			})
			return err
		},
		"Restore": func(ctx context.Context, s *control.Operator, _ control.OverridesLog, afterRead func()) error {
			return s.Restore(ctx, false, func(l control.OverridesLog) (dynconfig.Header, []dynconfig.Override, error) {
				afterRead()
				return l.Header, ours, nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t).Setup(admin.Setup{})
				s := newOperator(c)
				read := func() control.OverridesLog {
					l, err := s.ReadLog(t.Context())
					require.NoError(t, err)
					return l
				}
				require.ErrorIs(t, write(t.Context(), s, read(), func() { c.Override("acks", "all") }), control.ErrBusy)
				snapshot := read()
				assert.Len(t, snapshot.History, 2, "the setup and the other change")
				require.NoError(t, write(t.Context(), s, snapshot, func() {}))
				assert.Greater(t, read().End, snapshot.End)
			})
		})
	}
}

func TestCheckRecordCountsKeyAndValue(t *testing.T) {
	require.NoError(t, control.CheckRecord(make([]byte, 10), make([]byte, dynconfig.MaxRecord-10)))
	require.ErrorIs(t, control.CheckRecord(make([]byte, 11), make([]byte, dynconfig.MaxRecord-10)), kerr.InvalidConfig)
}
