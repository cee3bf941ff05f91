package integration_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/kcfgtest"
)

const reportsTopic, overridesTopic = "_kcfg_clients", "_kcfg_dynamic_configs"

// stage is a cluster on which a test causes a sync to fail. Its topic names lack the prefix.
type stage struct {
	prefix   string
	seeds    []string // for Alice
	dial     kgox.DialFunc
	open     []kgo.Opt // for a client without SASL
	deny     func(topics ...string)
	notSetUp func() (opts []kgo.Opt, prefix string)
}

func kafkaStage(t *testing.T, prefix string) *stage {
	t.Helper()
	c := setUp(t, prefix, admin.Setup{})
	acl := func(topic string) *kadm.ACLBuilder {
		operation := map[string]kadm.ACLOperation{reportsTopic: kadm.OpWrite, overridesTopic: kadm.OpRead}[topic]
		return kadm.NewACLs().Allow("User:" + kafkatest.Alice).AllowHosts().Topics(prefix + topic).Operations(operation).
			ResourcePatternType(kadm.ACLPatternLiteral)
	}
	for _, topic := range []string{reportsTopic, overridesTopic} {
		_, err := c.kafka.CreateACLs(t.Context(), acl(topic))
		require.NoError(t, err)
	}
	c.awaitACLs(kafkatest.Alice, c.reports, c.overrides)
	return &stage{
		prefix: prefix, seeds: c.SASLAddrs(), dial: new(net.Dialer).DialContext, open: c.opts(),
		notSetUp: func() ([]kgo.Opt, string) { return c.opts(), prefix + "none." },
		deny: func(topics ...string) {
			for _, topic := range topics {
				_, err := c.kafka.DeleteACLs(t.Context(), acl(topic))
				require.NoError(t, err)
				c.awaitMetadataError(kafkatest.Alice, kerr.TopicAuthorizationFailed.Code, prefix+topic)
			}
		},
	}
}

func kcfgtestStage(t *testing.T) *stage {
	t.Helper()
	c := kcfgtest.New(t, kcfgtest.Interval(5*time.Minute))
	c.AddUser(kafkatest.Alice, kafkatest.Password(kafkatest.Alice))
	return &stage{
		seeds: c.Seeds(), dial: c.Dial, open: c.Opts(), deny: c.Deny,
		notSetUp: func() ([]kgo.Opt, string) { return kcfgtest.New(t, kcfgtest.NotSetUp()).Opts(), "" },
	}
}

// observed is a client whose calls of Failed a test can read.
type observed struct {
	*client.Client
	failed chan error
}

func (s *stage) newClient(t *testing.T, opts []kgo.Opt, more ...client.Option) observed {
	t.Helper()
	failed := make(chan error, 100)
	quiet := kgo.BasicLogger(t.Output(), kgo.LogLevelNone, nil)
	cl, err := client.New(opts, append(more, client.TopicsPrefix(s.prefix), client.WithLogger(quiet),
		client.WithHooks(client.Hooks{Failed: func(_ context.Context, err error) { failed <- err }}))...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return observed{cl, failed}
}

func (s *stage) newClientOfAlice(t *testing.T, more ...kgo.Opt) observed {
	t.Helper()
	login := scram.Auth{User: kafkatest.Alice, Pass: kafkatest.Password(kafkatest.Alice)}.AsSha256Mechanism()
	return s.newClientWith(t, login, more...)
}

func (s *stage) newClientWith(t *testing.T, login sasl.Mechanism, more ...kgo.Opt) observed {
	t.Helper()
	return s.newClient(t, append([]kgo.Opt{kgo.SeedBrokers(s.seeds...), kgo.Dialer(s.dial), kgo.SASL(login)}, more...))
}

// wrapConns returns a dialer that passes each connection to wrap.
func (s *stage) wrapConns(wrap func(net.Conn) net.Conn) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := s.dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return wrap(conn), nil
	})
}

// mutedConn drops all requests, so its broker never answers.
type mutedConn struct{ net.Conn }

func (mutedConn) Write(p []byte) (int, error) { return len(p), nil }

// closedPort returns a local address on which this test has stopped listening.
func closedPort(t *testing.T) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	return l.Addr().String()
}

// matches lists everything that an application can test an error for.
func (s *stage) matches(err error) string {
	var found []string
	if denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err); ok {
		topic := strings.TrimPrefix(denied.Resource, "topic "+s.prefix)
		found = append(found, fmt.Sprintf("AuthorizationError(%s)", strings.TrimSpace(denied.Operation+" "+topic)))
	}
	if _, ok := errors.AsType[*cfgerrors.NotSetUpError](err); ok {
		found = append(found, "NotSetUpError")
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		found = append(found, code.Message)
	}
	for name, ok := range map[string]bool{
		"nil":              err == nil,
		"ErrNoUser":        errors.Is(err, cfgerrors.ErrNoUser),
		"DeadlineExceeded": errors.Is(err, context.DeadlineExceeded),
		"Retriable":        cfgerrors.Retriable(err),
	} {
		if ok {
			found = append(found, name)
		}
	}
	slices.Sort(found)
	return strings.Join(found, " ")
}

// assertFailure checks the next call of Failed, and then the status.
func (s *stage) assertFailure(t *testing.T, cl observed, want string) {
	t.Helper()
	select {
	case err := <-cl.failed:
		assert.Equal(t, want, s.matches(err), "Failed: %v", err)
	case <-time.After(waitTimeout):
		t.Fatal("Failed was not called")
	}
	status := cl.Status()
	assert.Equal(t, want, s.matches(status.Err), "Err: %v", status.Err)
	if status.PollErr != nil {
		assert.Equal(t, want, s.matches(status.PollErr), "PollErr: %v", status.PollErr)
	}
}

// This test takes real time: a sync waits 20 seconds for a silent broker.
func TestEachCauseHasTheSameErrorOnKafkaAndInKcfgtest(t *testing.T) {
	t.Parallel()
	const (
		needsRead    = "AuthorizationError(Read " + overridesTopic + ") "
		needsWrite   = "AuthorizationError(Write " + reportsTopic + ") "
		refusedLogin = "AuthorizationError() SASL_AUTHENTICATION_FAILED"
	)
	granted := kafkaStage(t, "cause.") // for the cases that change no ACL
	without := func(topics ...string) func(*testing.T, *stage) observed {
		return func(t *testing.T, s *stage) observed {
			t.Helper()
			s.deny(topics...)
			return s.newClientOfAlice(t)
		}
	}
	for name, tt := range map[string]struct {
		start     func(*testing.T, *stage) observed
		pingFails bool // and so Failed is called before any sync
		want      string
	}{
		"no-acl":   {start: without(reportsTopic, overridesTopic), want: needsWrite + "NotSetUpError TOPIC_AUTHORIZATION_FAILED"},
		"no-write": {start: without(reportsTopic), want: needsWrite + "NotSetUpError TOPIC_AUTHORIZATION_FAILED"},
		"no-read":  {start: without(overridesTopic), want: needsRead + "TOPIC_AUTHORIZATION_FAILED"},
		"revoked": {want: needsRead + "NotSetUpError TOPIC_AUTHORIZATION_FAILED", start: func(t *testing.T, s *stage) observed {
			t.Helper()
			cl := s.newClientOfAlice(t)
			require.NoError(t, cl.Refresh(t.Context()))
			s.deny(overridesTopic)
			return cl
		}},
		"not-set-up": {want: "NotSetUpError", start: func(t *testing.T, s *stage) observed {
			t.Helper()
			var opts []kgo.Opt
			opts, s.prefix = s.notSetUp()
			return s.newClient(t, opts)
		}},
		"wrong-scram": {want: refusedLogin, pingFails: true, start: func(t *testing.T, s *stage) observed {
			t.Helper()
			return s.newClientWith(t, scram.Auth{User: kafkatest.Alice, Pass: "wrong"}.AsSha256Mechanism())
		}},
		"wrong-plain": {want: refusedLogin, pingFails: true, start: func(t *testing.T, s *stage) observed {
			t.Helper()
			return s.newClientWith(t, plain.Auth{User: kafkatest.Alice, Pass: "wrong"}.AsMechanism())
		}},
		"down": {want: "Retriable", pingFails: true, start: func(t *testing.T, s *stage) observed {
			t.Helper()
			return s.newClientOfAlice(t, kgo.SeedBrokers(closedPort(t)))
		}},
		"silent": {want: "DeadlineExceeded Retriable", start: func(t *testing.T, s *stage) observed {
			t.Helper()
			return s.newClientOfAlice(t, s.wrapConns(func(conn net.Conn) net.Conn { return mutedConn{conn} }))
		}},
		"unknown-user": {want: "ErrNoUser", start: func(t *testing.T, s *stage) observed {
			t.Helper()
			return s.newClient(t, append(slices.Clone(s.open), s.wrapConns(func(conn net.Conn) net.Conn { return struct{ net.Conn }{conn} })))
		}},
		"dead-seed": {want: "nil", start: func(t *testing.T, s *stage) observed {
			t.Helper()
			cl := s.newClientOfAlice(t, kgo.SeedBrokers(append([]string{closedPort(t)}, s.seeds...)...))
			require.NoError(t, cl.Ping(t.Context()))
			return cl
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onKafka := new(*granted)
			if strings.Contains(tt.want, kerr.TopicAuthorizationFailed.Message) {
				onKafka = kafkaStage(t, "cause-"+name+".")
			}
			for cluster, s := range map[string]*stage{"Kafka": onKafka, "kcfgtest": kcfgtestStage(t)} {
				t.Log("on", cluster)
				cl := tt.start(t, s)
				if tt.pingFails {
					require.Error(t, cl.Ping(t.Context()))
					s.assertFailure(t, cl, tt.want)
				}
				err := cl.Refresh(t.Context())
				assert.Equal(t, tt.want, s.matches(err), "Refresh: %v", err)
				if err == nil {
					assert.Empty(t, cl.failed)
				} else {
					s.assertFailure(t, cl, tt.want)
				}
				cl.Close()
			}
		})
	}
}
