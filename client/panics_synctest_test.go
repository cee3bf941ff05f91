//go:build synctests

package client_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const panicSecret = "hunter2"

// panicker is a logger, SASL mechanism and SASL session that panics in one callback while armed.
type panicker struct {
	callback string
	armed    atomic.Bool
	mu       sync.Mutex
	log      strings.Builder
}

func (p *panicker) enter(callback string) {
	if p.armed.Load() && callback == p.callback {
		panic(panicSecret)
	}
}

func (*panicker) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (p *panicker) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level != kgo.LogLevelError {
		p.enter("Log")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintln(&p.log, msg, keyvals)
}

func (p *panicker) Name() string {
	p.enter("Name")
	return "PLAIN"
}

func (p *panicker) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	p.enter("Authenticate")
	return p, []byte("\x00alice\x00pass"), nil
}

func (p *panicker) Challenge([]byte) (bool, []byte, error) {
	p.enter("Challenge")
	return true, nil, nil
}

type panickingConn struct {
	net.Conn
	panicker *panicker
}

func (c panickingConn) Read(b []byte) (int, error) {
	c.panicker.enter("Read")
	return c.Conn.Read(b)
}

func (c panickingConn) Write(b []byte) (int, error) {
	c.panicker.enter("Write")
	return c.Conn.Write(b)
}

func (c panickingConn) SetReadDeadline(t time.Time) error {
	c.panicker.enter("SetReadDeadline")
	return c.Conn.SetReadDeadline(t)
}

func (c panickingConn) Close() error {
	defer c.panicker.enter("Close")
	return c.Conn.Close()
}

func newSASLCluster(t *testing.T) *testcluster.Cluster {
	t.Helper()
	c := testcluster.New(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "pass"))
	c.Admin = adminOf(t, c.PlainClient(kgo.SASL(plain.Auth{User: "alice", Pass: "pass"}.AsMechanism())))
	return c.Setup(admin.Setup{Interval: minute})
}

func TestAfterAPanicOverridesStayAndTrialsExpire(t *testing.T) {
	for callback := range strings.FieldsSeq("Changed Log Name Authenticate Challenge Dial Read Write SetReadDeadline Close") {
		t.Run(callback, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSASLCluster(t)
				trial := setAlteration(dynconfig.User("alice"), "acks", "1")
				trial.Until = time.Now().Add(5 * minute)
				c.Alter(setAlteration(trial.Entity, "acks", "all"))
				c.Alter(trial)
				p := &panicker{callback: callback}
				dialer := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
					p.enter("Dial")
					conn, err := c.Dial(ctx, network, host)
					return panickingConn{conn, p}, err
				})
				hooks := client.Hooks{Changed: func(context.Context, pushconfig.Override) { p.enter("Changed") }}
				// The application's client stays idle, so only kcfg connects.
				opts := []kgo.Opt{dialer, kgo.SASL(p), kgo.DisableIdempotentWrite(), kgo.DisableClientMetrics(), kgo.MetadataMaxAge(time.Hour)}
				cl := c.Client(opts, client.WithLogger(p), client.WithHooks(hooks))
				require.NoError(t, cl.Refresh(t.Context()))
				acks, _ := cl.Status().Override("acks")
				require.Equal(t, "1", acks.Value)

				p.armed.Store(true)
				time.Sleep(6 * minute)
				acks, _ = cl.Status().Override("acks")
				assert.Equal(t, "all", acks.Value)
				require.ErrorContains(t, cl.Status().Err, "panic in")
				assert.NotContains(t, cl.Status().Err.Error(), panicSecret)

				p.armed.Store(false)
				require.NoError(t, cl.Refresh(t.Context()))
				assert.Equal(t, callback == "Changed" || callback == "Log", cl.Status().Err != nil)

				p.armed.Store(true)
				cl.Close()
				synctest.Wait()
				assert.Equal(t, 1, strings.Count(p.log.String(), "recovered from a panic"))
				assert.Contains(t, p.log.String(), "(*panicker).enter(...)")
				assert.NotContains(t, p.log.String(), panicSecret)
			})
		})
	}
}

func TestSyncConnectionsReceiveTheClientsContextValues(t *testing.T) {
	type key struct{}
	synctest.Test(t, func(t *testing.T) {
		c := newSASLCluster(t)
		cl := c.Client([]kgo.Opt{
			kgo.WithContext(context.WithValue(t.Context(), key{}, "pass")),
			kgo.SASL(plain.Plain(func(ctx context.Context) (plain.Auth, error) {
				pass, _ := ctx.Value(key{}).(string)
				return plain.Auth{User: "alice", Pass: pass}, nil
			})),
			kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				assert.NotNil(t, ctx.Value(key{}))
				return c.Dial(ctx, network, host)
			}),
		})
		require.NoError(t, cl.Refresh(t.Context()))
		reports, err := adminOf(t, cl.Client).Reports(t.Context())
		require.NoError(t, err)
		require.Len(t, reports.Clients, 1)
		cl.Close()
		assert.Empty(t, c.Reports("kgo"))
	})
}
