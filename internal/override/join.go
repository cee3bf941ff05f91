package override

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// joins puts the session timeout into the JoinGroups of a connection. kgo has one of them
// in flight, and nothing else.
type joins struct {
	conn net.Conn
	o    *Overrides

	held   atomic.Pointer[join] // waits for the first overrides
	repeat atomic.Pointer[join] // is answered here, so that kgo starts its join again
	asked  atomic.Pointer[join] // has an override and no response yet
	local  []byte               // what is left of a response that was read or made here
}

// join is a JoinGroup in a buffer of its own.
type join struct {
	request
	frame  []byte
	member string
}

// joinWait is how long a JoinGroup is held before the client joins again. Close of the client
// waits no longer.
const joinWait = 250 * time.Millisecond

// write writes a JoinGroup. That of a new member waits for the first overrides. It waits in Read,
// since kgo writes all requests for a broker on one goroutine.
func (j *joins) write(b []byte) (int, error) {
	b = bytes.Clone(b)
	r, ok := parse(b)
	req := kmsg.JoinGroupRequest{Version: r.version}
	if !ok || req.ReadFrom(r.body) != nil {
		j.o.note(dynconfig.SessionTimeout, 0, UnreadableReason)
		return j.conn.Write(b)
	}
	if req.Group != j.o.cl.Group { // the application made the request itself
		return j.conn.Write(b)
	}
	next := &join{r, b, req.MemberID}
	if j.o.Group.startJoin() && !kgox.IsForcedJoin(&req) {
		// kgo discards rejoin signals when it starts a join. If ours came after that, while kgo was
		// connecting, it would cause a second rebalance. Starting again discards it.
		j.repeat.Store(next)
		return len(b), nil
	}
	select {
	case <-j.o.cl.Ready:
	default:
		if next.member == "" {
			j.held.Store(next)
			return len(b), nil
		}
	}
	return j.send(next)
}

// send writes a JoinGroup with the override in it.
func (j *joins) send(r *join) (int, error) {
	own := int32(binary.BigEndian.Uint32(r.values))
	if v := j.o.Group.join(own, r.version); v != own {
		binary.BigEndian.PutUint32(r.values, uint32(v))
		j.asked.Store(r)
	}
	j.o.note(dynconfig.SessionTimeout, 0, "") // Group keeps the value
	return j.conn.Write(r.frame)
}

// Read reads a response or a part of one.
func (j *joins) Read(p []byte) (n int, err error) {
	if r := j.repeat.Swap(nil); r != nil {
		j.local = r.again(kerr.MemberIDRequired)
	}
	if r := j.held.Swap(nil); r != nil {
		select {
		case <-j.o.cl.Ready:
			_, err = j.send(r)
		case <-time.After(joinWait): // kgo may want to leave
			j.local = r.again(kerr.UnknownMemberID)
		}
	}
	if r := j.asked.Swap(nil); r != nil && err == nil {
		j.local, err = j.answer(r)
	}
	if err != nil {
		return 0, err
	}
	if len(j.local) == 0 {
		return j.conn.Read(p)
	}
	n = copy(p, j.local)
	j.local = j.local[n:]
	return n, nil
}

// answer returns a response up to its error code. If the coordinator refuses the session timeout,
// it returns one that has the client join again.
func (j *joins) answer(r *join) ([]byte, error) {
	at := 8 // of the error code: behind the size and the correlation id
	if r.flexible {
		at++
	}
	if r.version >= 2 {
		at += 4 // throttle time
	}
	b := make([]byte, at+2)
	if _, err := io.ReadFull(j.conn, b); err != nil || int16(binary.BigEndian.Uint16(b[at:])) != kerr.InvalidSessionTimeout.Code {
		return b, err
	}
	j.o.Group.refuse()
	j.o.cl.OnChange()
	_, err := io.CopyN(io.Discard, j.conn, int64(binary.BigEndian.Uint32(b))-int64(len(b)-4))
	return r.again(kerr.MemberIDRequired), err
}

// again returns a response after which kgo joins again at once.
func (r *join) again(code *kerr.Error) []byte {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.ErrorCode, resp.MemberID = code.Code, r.member
	return r.respond(resp)
}
