package fakebroker

import (
	"cmp"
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
	cxn := &conn{
		Conn:    inner,
		cluster: n.cluster,
		node:    n,
		idle:    make(chan struct{}, 1),
		done:    make(chan struct{}),
	}
	cxn.idle <- struct{}{}
	cxn.close = sync.OnceFunc(func() {
		close(cxn.done)
		cxn.cluster.mu.Lock()
		delete(cxn.cluster.conns, cxn)
		cxn.cluster.mu.Unlock()
		_ = inner.Close()
	})
	return cxn
}

// Close is called by kfake. If a password is wrong, kfake only closes the connection, whereas Kafka sends an
// error first. Close sends that error.
func (cxn *conn) Close() error {
	if pending := cxn.inFlight.Load(); pending != nil && pending.Key() == kmsg.SASLAuthenticate.Int16() && pending.fault == nil && cxn.cluster.ctx.Err() == nil {
		_, _ = cxn.Conn.Write(pending.encodeResponse(errorResponse(pending.Request, kerr.SaslAuthenticationFailed.Code, "Authentication failed: Invalid username or password")))
	}
	cxn.close()
	return nil
}

// Read returns the requests that kfake must handle. It responds to all other requests itself.
func (cxn *conn) Read(p []byte) (int, error) {
	for len(cxn.unread) == 0 {
		if err := cxn.handleNextRequest(); err != nil {
			return 0, err
		}
	}
	n := copy(p, cxn.unread)
	cxn.unread = cxn.unread[n:]
	return n, nil
}

// handleNextRequest reads a request and waits until the previous response has been sent. It then either
// responds to the request or stores it in cxn.unread for kfake.
func (cxn *conn) handleNextRequest() error {
	frame, err := readFrame(cxn.Conn)
	if err != nil {
		return err
	}
	select {
	case <-cxn.idle:
	case <-cxn.done:
		return net.ErrClosed
	}
	r, err := cxn.cluster.parseRequest(frame)
	if err != nil {
		return err
	}
	counter := counterKey{node: cxn.node.id, key: r.Key()}
	if produce, ok := r.Request.(*kmsg.ProduceRequest); ok {
		counter.acks = produce.Acks
	}
	fault := cxn.cluster.script.nextFault(counter)
	cxn.cluster.recorder.count(counter)
	if fault != nil && fault.Close == CloseOnReceipt {
		return errScripted
	}
	pending := &pendingRequest{request: r, fault: fault}
	resp, err := cxn.processRequest(pending)
	if err != nil {
		return err
	}
	if observe := cxn.cluster.cfg.observe; observe != nil {
		observe(Request{Context: cxn.requestContext(r), At: time.Now(), Body: r.Request, Response: resp})
	}
	if resp != nil {
		if counter.hasNoResponse() {
			return errRefused
		}
		if fault != nil && fault.ThrottleMillis != 0 {
			reflect.ValueOf(resp).Elem().FieldByName("ThrottleMillis").SetInt(int64(fault.ThrottleMillis))
		}
		return cxn.send(r.encodeResponse(resp), pending)
	}
	if counter.hasNoResponse() {
		cxn.idle <- struct{}{}
	} else {
		cxn.inFlight.Store(pending)
	}
	cxn.unread = r.frame
	return nil
}

// Write sends kfake's response to the client, after applying any edit and fault.
func (cxn *conn) Write(p []byte) (int, error) {
	pending := cxn.inFlight.Swap(nil)
	if pending == nil {
		return cxn.Conn.Write(p)
	}
	frame, err := pending.patchResponse(p, pending.editResponse)
	if err == nil {
		err = cxn.send(frame, pending)
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// send writes a response, applying the fault if there is one. The connection then handles its next request.
func (cxn *conn) send(frame []byte, pending *pendingRequest) (err error) {
	f := cmp.Or(pending.fault, new(Fault))
	if f.Delay != 0 {
		var elapsed <-chan time.Time
		if f.Delay > 0 {
			elapsed = time.After(f.Delay)
		}
		select {
		case <-elapsed:
		case <-cxn.done:
			return net.ErrClosed
		}
	}
	if f.Hold != nil {
		select {
		case <-f.Hold:
		case <-cxn.done:
			return net.ErrClosed
		}
	}
	if f.Close == CloseBeforeResponse {
		return errScripted
	}
	if f.Edit != nil {
		if frame, err = pending.patchResponse(frame, func(resp kmsg.Response) { f.Edit(pending.Request, resp) }); err != nil {
			return err
		}
	}
	if f.Body != nil {
		frame = setFrameSize(append(frame[:8:8], f.Body...)) // keep the size prefix and the correlation ID
	}
	if _, err := cxn.Conn.Write(frame); err != nil {
		return err
	}
	cxn.idle <- struct{}{}
	return nil
}

// processRequest returns the response to a request without sending it. It returns nil if kfake must handle the
// request, and may then set editResponse.
func (cxn *conn) processRequest(pending *pendingRequest) (kmsg.Response, error) {
	if pending.fault != nil && pending.fault.Code != 0 {
		return errorResponse(pending.Request, pending.fault.Code, pending.fault.Message), nil
	}
	switch req := pending.Request.(type) {
	case *kmsg.ApiVersionsRequest:
		pending.editResponse = func(resp kmsg.Response) {
			cxn.client.softwareName = req.ClientSoftwareName
			cxn.client.softwareVersion = req.ClientSoftwareVersion
			cxn.cluster.advertise(cxn.node, resp.(*kmsg.ApiVersionsResponse))
		}
		return nil, nil
	case *kmsg.SASLHandshakeRequest:
		pending.editResponse = func(resp kmsg.Response) {
			if resp.(*kmsg.SASLHandshakeResponse).ErrorCode == 0 {
				cxn.client.mechanism = req.Mechanism
				cxn.client.pendingUser = ""
			}
		}
		return nil, nil
	case *kmsg.SASLAuthenticateRequest:
		pending.editResponse = func(resp kmsg.Response) {
			if resp.(*kmsg.SASLAuthenticateResponse).ErrorCode == 0 {
				cxn.client.authenticate(req.SASLAuthBytes)
			}
		}
		return nil, nil
	}
	isKcfgRPC := kmsg.RequestForKey(pending.Key()) == nil
	switch {
	case cxn.cluster.cfg.sasl && cxn.client.user == "":
		if isKcfgRPC {
			return nil, fmt.Errorf("%T before authentication", pending.Request)
		}
		return nil, nil // kfake closes the connection
	case isKcfgRPC:
		return cxn.serveKcfgRPC(pending)
	case cxn.cluster.cfg.identifierLimits:
		if resp := enforceNameLimits(pending); resp != nil {
			return resp, nil
		}
	}
	switch req := pending.Request.(type) {
	case *kmsg.JoinGroupRequest:
		if len(req.Protocols) == 0 && req.MemberID != "" {
			pending.editResponse = func(resp kmsg.Response) { cxn.node.updateSessionTimeout(req, resp.(*kmsg.JoinGroupResponse)) }
		}
	case *kmsg.DescribeConfigsRequest, *kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest:
		cxn.cluster.checkConfigsRequest(cxn.requestContext(pending.request), pending)
	case *kmsg.CreateTopicsRequest:
		replaceNullTopicConfigs(pending)
	case *kmsg.DescribeClientQuotasRequest:
		describeQuotasAsKafka(req, pending)
	}
	return nil, nil
}

// replaceNullTopicConfigs replaces the null configuration lists in kfake's CreateTopics response with empty
// lists. Java's admin client fails on null.
func replaceNullTopicConfigs(pending *pendingRequest) {
	next := pending.editResponse
	pending.editResponse = func(resp kmsg.Response) {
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
func (cxn *conn) serveKcfgRPC(pending *pendingRequest) (kmsg.Response, error) {
	c := cxn.cluster
	support, open := cxn.node.startServing()
	if !open {
		return nil, net.ErrClosed
	}
	defer c.serving.Done()

	if pending.GetVersion() != 0 || !c.serves(support, pending.Key()) {
		return nil, fmt.Errorf("unknown API key %d or version %d", pending.Key(), pending.GetVersion())
	}
	if support == Unserved {
		return errorResponse(pending.Request, kerr.UnsupportedVersion.Code, ""), nil
	}
	var resp kmsg.Response
	from := cxn.requestContext(pending.request)
	switch req := pending.Request.(type) {
	case *wire.PushConfigRequest:
		resp = c.pushConfig(from, req)
	case *wire.DescribeClientConfigsRequest:
		resp = c.describeClientConfigs(from, req)
	case *wire.AlterClientConfigsRequest:
		resp = c.alterClientConfigs(from, req)
	}
	c.recorder.add(Request{Context: from, At: time.Now(), Body: pending.Request, Response: resp})
	return resp, nil
}
