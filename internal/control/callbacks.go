package control

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/panics"
)

// Our kgo clients call the application's code on their own goroutines, where no caller can recover
// a panic. The wrappers in this file recover at the call.

const saslSource = "the SASL mechanism"

// safeSASLSession turns a panic during authentication into an error.
type safeSASLSession struct {
	session sasl.Session
	ctx     *kgox.SASLContext // the session may have kept it
	onPanic panics.Handler
}

// Challenge implements sasl.Session.
func (s safeSASLSession) Challenge(challenge []byte) (done bool, response []byte, err error) {
	defer s.onPanic.Recover(saslSource, &err)
	defer s.ctx.BeginCall()()
	return s.session.Challenge(challenge)
}

// safeThrottleHook recovers a panic in the hook. It also hides any other hook interfaces that the wrapped
// value implements.
type safeThrottleHook struct {
	hook    kgo.HookBrokerThrottle
	onPanic panics.Handler
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (h safeThrottleHook) OnBrokerThrottle(meta kgo.BrokerMetadata, interval time.Duration, afterResponse bool) {
	defer h.onPanic.Recover("the throttle hook", nil)
	h.hook.OnBrokerThrottle(meta, interval, afterResponse)
}

func (c *Control) throttleHooks() (hooks []kgo.Hook) {
	for _, hook := range c.cfg.Hooks {
		if throttle, ok := hook.(kgo.HookBrokerThrottle); ok {
			hooks = append(hooks, safeThrottleHook{throttle, c.cfg.OnPanic})
		}
	}
	return hooks
}

const connSource = "the dialer's connection"

// safeConn closes a connection that panics. Otherwise, a read whose deadline could not be set
// might block forever.
type safeConn struct {
	conn    net.Conn
	onPanic panics.Handler
}

func (c *safeConn) fail(err *panics.Error) {
	c.onPanic(err)
	_ = c.Close()
}

// Close implements net.Conn.
func (c *safeConn) Close() (err error) {
	defer c.onPanic.Recover(connSource, &err)
	return c.conn.Close()
}

// Read implements net.Conn.
func (c *safeConn) Read(b []byte) (n int, err error) {
	defer panics.Handler(c.fail).Recover(connSource, &err)
	return c.conn.Read(b)
}

// Write implements net.Conn.
func (c *safeConn) Write(b []byte) (n int, err error) {
	defer panics.Handler(c.fail).Recover(connSource, &err)
	return c.conn.Write(b)
}

// SetDeadline implements net.Conn.
func (c *safeConn) SetDeadline(t time.Time) (err error) {
	defer panics.Handler(c.fail).Recover(connSource, &err)
	return c.conn.SetDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *safeConn) SetReadDeadline(t time.Time) (err error) {
	defer panics.Handler(c.fail).Recover(connSource, &err)
	return c.conn.SetReadDeadline(t)
}

// SetWriteDeadline implements net.Conn.
func (c *safeConn) SetWriteDeadline(t time.Time) (err error) {
	defer panics.Handler(c.fail).Recover(connSource, &err)
	return c.conn.SetWriteDeadline(t)
}

// LocalAddr implements net.Conn.
func (c *safeConn) LocalAddr() net.Addr {
	defer panics.Handler(c.fail).Recover(connSource, nil)
	return c.conn.LocalAddr()
}

// RemoteAddr implements net.Conn.
func (c *safeConn) RemoteAddr() net.Addr {
	defer panics.Handler(c.fail).Recover(connSource, nil)
	return c.conn.RemoteAddr()
}
