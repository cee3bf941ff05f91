package override

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// unknownRequest is the result of requestKey for a write that is too short to contain an API key.
const unknownRequest kmsg.Key = -1

// requestKey returns the API key in the header of the request b.
func requestKey(b []byte) kmsg.Key {
	if len(b) < 6 {
		return unknownRequest
	}
	return kmsg.Key(binary.BigEndian.Uint16(b[4:]))
}

// hasUnknownLayout reports whether a request could carry an override, but cannot be parsed.
func hasUnknownLayout(key kmsg.Key, b []byte) bool {
	if _, ok := layouts[key]; !ok {
		return false
	}
	_, ok := parseRequest(b)
	return !ok
}

// affects reports whether the override of key depends on the connection that kgo uses for the given type of
// request.
func affects(request kmsg.Key, key string) bool {
	switch request {
	case unknownRequest:
		return true
	case kmsg.Produce:
		return key == dynconfig.Acks
	case kmsg.Fetch:
		return key == dynconfig.FetchMaxWait || key == dynconfig.FetchMinBytes
	case kmsg.JoinGroup, kmsg.SyncGroup:
		return key == dynconfig.SessionTimeout || key == dynconfig.HeartbeatInterval
	default:
		return key == dynconfig.HeartbeatInterval
	}
}

// markUnreadable records that c sends requests without applying the overrides. Until c is closed, the
// affected overrides do not count as applied, even if requests to other brokers carry them.
func (o *Overrides) markUnreadable(c *conn, request kmsg.Key) {
	o.mu.Lock()
	_, marked := o.unreadableConns[c]
	o.unreadableConns[c] = request
	o.mu.Unlock()
	if !marked {
		o.cfg.OnChange()
	}
}

// forgetConn removes a closed connection from unreadableConns. The overrides that it affected keep
// UnreadableReason until another request carries them.
func (o *Overrides) forgetConn(c *conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	request, marked := o.unreadableConns[c]
	if !marked {
		return
	}
	delete(o.unreadableConns, c)
	for key := range *o.values.Load() {
		if affects(request, key) {
			o.lastSent[key] = sentValue{reason: UnreadableReason}
		}
	}
}

// isUnreadable reports whether a request that could not be parsed keeps the override of key from being
// applied. For the heartbeat interval, only open connections count, because no request carries that key, so
// nothing would ever clear the reason that forgetConn leaves in lastSent.
func (o *Overrides) isUnreadable(key string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, request := range o.unreadableConns {
		if affects(request, key) {
			return true
		}
	}
	return o.lastSent[key].reason == UnreadableReason && key != dynconfig.HeartbeatInterval
}
