package fakebroker

import (
	"errors"
	"net"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	errScripted = errors.New("the script closes the connection")
	errRefused  = errors.New("refused a request that has no answer")
)

// conn is the tap: the connection that kfake gets. kfake reads it with one goroutine and
// writes to it with another, a whole answer each time. Nothing here blocks on a mutex while
// it waits for the network: that would stop the clock of a synctest bubble.
type conn struct {
	net.Conn
	c    *Cluster
	node *node

	rest  []byte                    // what kfake has still to read of a request
	asked atomic.Pointer[forwarded] // the request that kfake has, nil for none
	// idle has a value while every request is answered. The goroutine that takes it owns
	// client.
	idle   chan struct{}
	client client

	done  chan struct{} // closed with the connection
	close func()
}

// forwarded is a request that kfake has to answer.
type forwarded struct {
	*request
	fault  *Fault
	change func(kmsg.Response) // of the answer, nil for none
}

func newConn(n *node, inner net.Conn) *conn {
	t := &conn{Conn: inner, c: n.c, node: n, idle: make(chan struct{}, 1), done: make(chan struct{})}
	t.idle <- struct{}{}
	t.close = sync.OnceFunc(func() {
		close(t.done)
		t.c.mu.Lock()
		delete(t.c.conns, t)
		t.c.mu.Unlock()
		_ = inner.Close()
	})
	return t
}

// Close is called by kfake. It is all that kfake does about a user with a wrong password,
// whom Kafka sends an error first.
func (t *conn) Close() error {
	if f := t.asked.Load(); f != nil && f.Key() == kmsg.SASLAuthenticate.Int16() && f.fault == nil && t.c.ctx.Err() == nil {
		_, _ = t.Conn.Write(f.answer(refuse(f.Request, kerr.SaslAuthenticationFailed.Code, "Authentication failed: Invalid username or password")))
	}
	t.close()
	return nil
}

// Read gives kfake the requests that it is to answer, and answers the others.
func (t *conn) Read(p []byte) (int, error) {
	for len(t.rest) == 0 {
		if err := t.next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.rest)
	t.rest = t.rest[n:]
	return n, nil
}

// next takes the next request when the one before is answered.
func (t *conn) next() error {
	frame, err := readFrame(t.Conn)
	if err != nil {
		return err
	}
	select {
	case <-t.idle:
	case <-t.done:
		return net.ErrClosed
	}
	r, err := t.c.parse(frame)
	if err != nil {
		return err
	}
	s := stat{node: t.node.id, key: r.Key()}
	if produce, ok := r.Request.(*kmsg.ProduceRequest); ok {
		s.acks = produce.Acks
	}
	fault := t.c.script.take(s)
	t.c.record.count(s)
	if fault != nil && fault.Close == CloseOnReceipt {
		return errScripted
	}
	f := &forwarded{request: r, fault: fault}
	resp, err := t.respond(f)
	if err != nil {
		return err
	}
	if observe := t.c.cfg.observe; observe != nil {
		observe(Request{Context: t.context(r), At: time.Now(), Body: r.Request, Answer: resp})
	}
	if resp != nil {
		if s.noAnswer() {
			return errRefused
		}
		if fault != nil && fault.ThrottleMillis != 0 {
			reflect.ValueOf(resp).Elem().FieldByName("ThrottleMillis").SetInt(int64(fault.ThrottleMillis))
		}
		if err := t.send(r.answer(resp), fault); err != nil {
			return err
		}
		t.idle <- struct{}{}
		return nil
	}
	if s.noAnswer() {
		t.idle <- struct{}{}
	} else {
		t.asked.Store(f)
	}
	t.rest = r.frame
	return nil
}

// Write passes an answer of kfake on.
func (t *conn) Write(p []byte) (int, error) {
	f := t.asked.Swap(nil)
	if f == nil {
		return t.Conn.Write(p)
	}
	frame := p
	if f.change != nil {
		var err error
		if frame, err = f.patch(p, f.change); err != nil {
			return 0, err
		}
	}
	if err := t.send(frame, f.fault); err != nil {
		return 0, err
	}
	t.idle <- struct{}{}
	return len(p), nil
}

// send writes an answer as the fault wants it.
func (t *conn) send(frame []byte, f *Fault) error {
	if f == nil {
		_, err := t.Conn.Write(frame)
		return err
	}
	if f.Delay != 0 {
		var over <-chan time.Time
		if f.Delay > 0 {
			over = time.After(f.Delay)
		}
		select {
		case <-over:
		case <-t.done:
			return net.ErrClosed
		}
	}
	if f.Hold != nil {
		select {
		case <-f.Hold:
		case <-t.done:
			return net.ErrClosed
		}
	}
	if f.Close == CloseBeforeAnswer {
		return errScripted
	}
	if f.Body != nil {
		frame = sized(append(frame[:8:8], f.Body...))
	}
	_, err := t.Conn.Write(frame)
	if f.Close == CloseAfterAnswer {
		return errors.Join(errScripted, err)
	}
	return err
}
