//go:build synctests

package differential_test

import (
	"bytes"
	"encoding/binary"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// linkState lists the active faults of a link. The zero value is a healthy link.
//
// A lost coordinator affects a connection from its first group request on. kgo sends Metadata and
// FindCoordinator to random brokers, so two runs would differ if those requests failed too.
type linkState struct {
	holdGroup      bool          // group requests arrive only when the link recovers
	resetGroup     bool          // group requests close their connection
	throttle       time.Duration // in Heartbeat responses
	fetchThrottle  time.Duration // in Fetch responses
	dialTime       time.Duration // to look up the broker's name and to connect
	bytesPerSecond int           // limits each connection's responses; 0 is unlimited
}

// link injects faults into all connections of one client, including those that kcfg opens.
type link struct {
	mu    sync.Mutex
	state linkState
	held  map[net.Conn][]byte // the requests that holdGroup keeps from each connection
}

func (l *link) get() linkState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

// set changes the faults and delivers the requests that were held.
func (l *link) set(state linkState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state = state
	for conn, requests := range l.held {
		_, _ = conn.Write(requests) // fails if kgo has timed out and closed the connection
	}
	l.held = map[net.Conn][]byte{}
}

// slowConn limits the bandwidth. It is below TLS, whose buffer would hide a missed read deadline.
type slowConn struct {
	net.Conn
	link *link
}

func (c slowConn) Read(p []byte) (int, error) {
	if rate := c.link.get().bytesPerSecond; rate > 0 {
		n, err := c.Conn.Read(p[:min(len(p), rate/10)])
		time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
		return n, err
	}
	return c.Conn.Read(p)
}

// faultyConn injects the faults that depend on the type of a request.
type faultyConn struct {
	net.Conn
	link     *link
	requests sync.Map // by correlation ID, with only the key and version set
	unread   bytes.Buffer
}

// Write expects one whole request per call. A request starts with its size (4 bytes), API key (2), version (2)
// and correlation ID (4).
func (c *faultyConn) Write(frame []byte) (int, error) {
	key := kmsg.Key(binary.BigEndian.Uint16(frame[4:]))
	if key == kmsg.Heartbeat || key == kmsg.Fetch {
		req := key.Request()
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[6:])))
		c.requests.Store(binary.BigEndian.Uint32(frame[8:]), req)
	}
	isGroupRequest := slices.Contains([]kmsg.Key{kmsg.Heartbeat, kmsg.JoinGroup, kmsg.SyncGroup}, key)

	l := c.link
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case isGroupRequest && l.state.resetGroup:
		return len(frame), c.Close()
	case isGroupRequest && l.state.holdGroup || l.held[c.Conn] != nil:
		l.held[c.Conn] = append(l.held[c.Conn], frame...)
		return len(frame), nil
	}
	return c.Conn.Write(frame)
}

func (c *faultyConn) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		response, err := readFrame(c.Conn)
		if err != nil {
			return 0, err
		}
		c.setThrottle(response[4:])
		c.unread.Write(response)
	}
	return c.unread.Read(p)
}

// setThrottle sets the throttle time, which is the first field of Heartbeat and Fetch responses.
func (c *faultyConn) setThrottle(response []byte) {
	stored, ok := c.requests.LoadAndDelete(binary.BigEndian.Uint32(response))
	if !ok {
		return
	}
	req := stored.(kmsg.Request)
	body := response[4:]
	if req.IsFlexible() {
		body = body[1:] // the header's empty tags
	}
	throttle := c.link.get().throttle
	if req.Key() == kmsg.Fetch.Int16() {
		throttle = c.link.get().fetchThrottle
	}
	binary.BigEndian.PutUint32(body, uint32(throttle.Milliseconds()))
}
