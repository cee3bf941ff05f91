package fakebroker

import (
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

var (
	errScripted = errors.New("the script closes the connection")
	errRefused  = errors.New("refused a request that has no answer")
)

// conn wraps a client's connection before kfake gets it, in order to intercept requests and responses. kfake
// reads from it on one goroutine and writes to it on another, one whole response per Write. No mutex is held
// while waiting for the network, because a goroutine blocked on that mutex would stop the clock of a synctest
// bubble.
type conn struct {
	net.Conn
	cluster *Cluster
	node    *node

	unread   []byte                         // the part of the current request that kfake has not read yet
	inFlight atomic.Pointer[pendingRequest] // the request that kfake is handling, or nil
	// idle holds a token while no request awaits its response. The goroutine that takes the token owns the
	// client field.
	idle   chan struct{}
	client clientInfo

	done  chan struct{} // closed when the connection closes
	close func()
}

// pendingRequest is a request that has no response yet, together with the changes to make to the response.
type pendingRequest struct {
	*request
	fault        *Fault
	editResponse func(kmsg.Response) // edits kfake's response; may be nil
}

func newConn(n *node, inner net.Conn) *conn {
	t := &conn{
		Conn:    inner,
		cluster: n.cluster,
		node:    n,
		idle:    make(chan struct{}, 1),
		done:    make(chan struct{}),
	}
	t.idle <- struct{}{}
	t.close = sync.OnceFunc(func() {
		close(t.done)
		t.cluster.mu.Lock()
		delete(t.cluster.conns, t)
		t.cluster.mu.Unlock()
		_ = inner.Close()
	})
	return t
}

// Close is called by kfake. If a password is wrong, kfake only closes the connection, whereas Kafka sends an
// error first. Close sends that error.
func (t *conn) Close() error {
	if f := t.inFlight.Load(); f != nil && f.Key() == kmsg.SASLAuthenticate.Int16() && f.fault == nil && t.cluster.ctx.Err() == nil {
		_, _ = t.Conn.Write(f.encodeResponse(refuse(f.Request, kerr.SaslAuthenticationFailed.Code, "Authentication failed: Invalid username or password")))
	}
	t.close()
	return nil
}

// Read returns the requests that kfake must handle. It responds to all other requests itself.
func (t *conn) Read(p []byte) (int, error) {
	for len(t.unread) == 0 {
		if err := t.handleNextRequest(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}

// handleNextRequest reads a request and waits until the previous response has been sent. It then either
// responds to the request or stores it in t.unread for kfake.
func (t *conn) handleNextRequest() error {
	frame, err := readFrame(t.Conn)
	if err != nil {
		return err
	}
	select {
	case <-t.idle:
	case <-t.done:
		return net.ErrClosed
	}
	r, err := t.cluster.parseRequest(frame)
	if err != nil {
		return err
	}
	s := counterKey{node: t.node.id, key: r.Key()}
	if produce, ok := r.Request.(*kmsg.ProduceRequest); ok {
		s.acks = produce.Acks
	}
	fault := t.cluster.script.nextFault(s)
	t.cluster.recorder.count(s)
	if fault != nil && fault.Close == CloseOnReceipt {
		return errScripted
	}
	f := &pendingRequest{request: r, fault: fault}
	resp, err := t.respond(f)
	if err != nil {
		return err
	}
	if observe := t.cluster.cfg.observe; observe != nil {
		observe(Request{Context: t.requestContext(r), At: time.Now(), Body: r.Request, Response: resp})
	}
	if resp != nil {
		if s.hasNoResponse() {
			return errRefused
		}
		if fault != nil && fault.ThrottleMillis != 0 {
			reflect.ValueOf(resp).Elem().FieldByName("ThrottleMillis").SetInt(int64(fault.ThrottleMillis))
		}
		if err := t.send(r.encodeResponse(resp), fault); err != nil {
			return err
		}
		t.idle <- struct{}{}
		return nil
	}
	if s.hasNoResponse() {
		t.idle <- struct{}{}
	} else {
		t.inFlight.Store(f)
	}
	t.unread = r.frame
	return nil
}

// Write sends kfake's response to the client, after applying any edit and fault.
func (t *conn) Write(p []byte) (int, error) {
	f := t.inFlight.Swap(nil)
	if f == nil {
		return t.Conn.Write(p)
	}
	frame := p
	if f.editResponse != nil {
		var err error
		if frame, err = f.patchResponse(p, f.editResponse); err != nil {
			return 0, err
		}
	}
	if err := t.send(frame, f.fault); err != nil {
		return 0, err
	}
	t.idle <- struct{}{}
	return len(p), nil
}

// send writes a response, applying the fault if there is one.
func (t *conn) send(frame []byte, f *Fault) error {
	if f == nil {
		_, err := t.Conn.Write(frame)
		return err
	}
	if f.Delay != 0 {
		var elapsed <-chan time.Time
		if f.Delay > 0 {
			elapsed = time.After(f.Delay)
		}
		select {
		case <-elapsed:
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
	if f.Close == CloseBeforeResponse {
		return errScripted
	}
	if f.Body != nil {
		frame = setFrameSize(append(frame[:8:8], f.Body...))
	}
	_, err := t.Conn.Write(frame)
	if f.Close == CloseAfterResponse {
		return errors.Join(errScripted, err)
	}
	return err
}

// respond returns the response to a request, or nil if kfake must handle the request.
func (t *conn) respond(f *pendingRequest) (kmsg.Response, error) {
	if f.fault != nil && f.fault.Code != 0 {
		return refuse(f.Request, f.fault.Code, f.fault.Message), nil
	}
	switch req := f.Request.(type) {
	case *kmsg.ApiVersionsRequest:
		f.editResponse = func(resp kmsg.Response) {
			t.client.softwareName = req.ClientSoftwareName
			t.client.softwareVersion = req.ClientSoftwareVersion
			t.cluster.advertise(t.node, resp.(*kmsg.ApiVersionsResponse))
		}
		return nil, nil
	case *kmsg.SASLHandshakeRequest:
		f.editResponse = func(resp kmsg.Response) {
			if resp.(*kmsg.SASLHandshakeResponse).ErrorCode == 0 {
				t.client.mechanism = req.Mechanism
				t.client.pendingUser = ""
			}
		}
		return nil, nil
	case *kmsg.SASLAuthenticateRequest:
		f.editResponse = func(resp kmsg.Response) {
			if resp.(*kmsg.SASLAuthenticateResponse).ErrorCode == 0 {
				t.client.authenticate(req.SASLAuthBytes)
			}
		}
		return nil, nil
	}
	isKcfgRPC := kmsg.RequestForKey(f.Key()) == nil
	switch {
	case t.cluster.cfg.sasl && t.client.user == "":
		if isKcfgRPC {
			return nil, fmt.Errorf("%T before authentication", f.Request)
		}
		return nil, nil // kfake closes the connection
	case isKcfgRPC:
		return t.serveKcfgRPC(f)
	case t.cluster.cfg.identifierLimits:
		if resp := enforceNameLimits(f); resp != nil {
			return resp, nil
		}
	}
	switch f.Request.(type) {
	case *kmsg.DescribeConfigsRequest, *kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest:
		t.cluster.checkConfigsRequest(t.requestContext(f.request), f)
	case *kmsg.CreateTopicsRequest:
		replaceNullTopicConfigs(f)
	}
	return nil, nil
}

// replaceNullTopicConfigs replaces the null configuration lists in kfake's CreateTopics response with empty
// lists. Java's admin client fails on null.
func replaceNullTopicConfigs(f *pendingRequest) {
	next := f.editResponse
	f.editResponse = func(resp kmsg.Response) {
		topics := resp.(*kmsg.CreateTopicsResponse).Topics
		for i := range topics {
			topics[i].Configs = append([]kmsg.CreateTopicsResponseTopicConfig{}, topics[i].Configs...)
		}
		if next != nil {
			next(resp)
		}
	}
}

// serveKcfgRPC handles PushConfig, DescribeClientConfigs and AlterClientConfigs.
func (t *conn) serveKcfgRPC(f *pendingRequest) (kmsg.Response, error) {
	c := t.cluster
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, net.ErrClosed
	}
	c.serving.Add(1)
	support := t.node.support
	c.mu.Unlock()
	defer c.serving.Done()

	if f.GetVersion() != 0 || !c.serves(support, f.Key()) {
		return nil, fmt.Errorf("unknown API key %d or version %d", f.Key(), f.GetVersion())
	}
	if support == Unserved {
		return refuse(f.Request, kerr.UnsupportedVersion.Code, ""), nil
	}
	var resp kmsg.Response
	from := t.requestContext(f.request)
	switch req := f.Request.(type) {
	case *wire.PushConfigRequest:
		resp = c.pushConfig(from, req)
	case *wire.DescribeClientConfigsRequest:
		resp = c.describeClientConfigs(from, req)
	case *wire.AlterClientConfigsRequest:
		resp = c.alterClientConfigs(from, req)
	}
	c.recorder.add(Request{Context: from, At: time.Now(), Body: f.Request, Response: resp})
	return resp, nil
}
