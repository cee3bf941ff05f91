package fakebroker

import (
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

// respond returns the answer to a request, or nil if kfake has to answer it.
func (t *conn) respond(f *forwarded) (kmsg.Response, error) {
	if f.fault != nil && f.fault.Code != 0 {
		return refuse(f.Request, f.fault.Code, f.fault.Message), nil
	}
	switch req := f.Request.(type) {
	case *kmsg.ApiVersionsRequest:
		f.change = func(resp kmsg.Response) {
			t.client.software, t.client.version = req.ClientSoftwareName, req.ClientSoftwareVersion
			t.c.advertise(t.node, resp.(*kmsg.ApiVersionsResponse))
		}
		return nil, nil
	case *kmsg.SASLHandshakeRequest:
		f.change = func(resp kmsg.Response) {
			if resp.(*kmsg.SASLHandshakeResponse).ErrorCode == 0 {
				t.client.mechanism, t.client.claimed = req.Mechanism, ""
			}
		}
		return nil, nil
	case *kmsg.SASLAuthenticateRequest:
		f.change = func(resp kmsg.Response) {
			if resp.(*kmsg.SASLAuthenticateResponse).ErrorCode == 0 {
				t.client.authenticate(req.SASLAuthBytes)
			}
		}
		return nil, nil
	}
	ours := kmsg.RequestForKey(f.Key()) == nil
	switch {
	case t.c.cfg.sasl && t.client.user == "":
		if ours {
			return nil, fmt.Errorf("%T before authentication", f.Request)
		}
		return nil, nil // kfake closes the connection
	case ours:
		return t.serve(f)
	case t.c.cfg.limits:
		if resp := limitNames(f); resp != nil {
			return resp, nil
		}
	}
	switch f.Request.(type) {
	case *kmsg.DescribeConfigsRequest, *kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest:
		t.c.screenConfigs(t.context(f.request), f)
	case *kmsg.CreateTopicsRequest:
		listConfigs(f)
	}
	return nil, nil
}

// listConfigs gives new topics an empty list of configurations where kfake has null, on which Java's admin client fails.
func listConfigs(f *forwarded) {
	next := f.change
	f.change = func(resp kmsg.Response) {
		topics := resp.(*kmsg.CreateTopicsResponse).Topics
		for i := range topics {
			topics[i].Configs = append([]kmsg.CreateTopicsResponseTopicConfig{}, topics[i].Configs...)
		}
		if next != nil {
			next(resp)
		}
	}
}

// serve answers a request of ours.
func (t *conn) serve(f *forwarded) (kmsg.Response, error) {
	c := t.c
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
	from := t.context(f.request)
	switch req := f.Request.(type) {
	case *wire.PushConfigRequest:
		resp = c.push(from, req)
	case *wire.DescribeClientConfigsRequest:
		resp = c.describe(from, req)
	case *wire.AlterClientConfigsRequest:
		resp = c.alter(from, req)
	}
	c.record.add(Request{Context: from, At: time.Now(), Body: f.Request, Answer: resp})
	return resp, nil
}
