package override

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestFrame encodes req, including its size and header, as kgo does.
func requestFrame(req kmsg.Request, version int16, correlationID int32) []byte {
	req.SetVersion(version)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("kgo")).AppendRequest(nil, req, correlationID)
}

// plainProduce returns a Produce request of a producer that is neither idempotent nor transactional.
func plainProduce(acks int16) *kmsg.ProduceRequest {
	records := make([]byte, 100)
	records[16] = 2                                   // magic
	binary.BigEndian.PutUint64(records[43:], 1<<64-1) // a producer ID of -1
	req := kmsg.NewPtrProduceRequest()
	req.Acks = acks
	req.TimeoutMillis = 7
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 3, Records: records}}}}
	return req
}

// This test fails when kmsg supports a newer version of a request. Check whether the overridable values have
// moved or the response has changed, and then raise maxVersion in layouts.
func TestEveryVersionCarriesTheOverridesAndNothingElseChanges(t *testing.T) {
	overrides := values{acksKey: 1, fetchWaitKey: 2, fetchMinKey: 3, sessionKey: 4}
	for key, l := range layouts {
		assert.Equal(t, kmsg.RequestForKey(int16(key)).MaxVersion(), l.maxVersion, "%s has a new version", key.Name())
		for v := l.minVersion; v <= l.maxVersion; v++ {
			for _, id := range []*string{nil, new(""), new("client")} {
				request := func(acks int16, wait, minBytes, session int32) []byte {
					var req kmsg.Request
					switch key {
					case kmsg.Produce:
						req = plainProduce(acks)
					case kmsg.Fetch:
						req = &kmsg.FetchRequest{ReplicaID: -1, MaxWaitMillis: wait, MinBytes: minBytes, MaxBytes: 9, Topics: []kmsg.FetchRequestTopic{{Topic: topic}}}
					case kmsg.JoinGroup:
						req = &kmsg.JoinGroupRequest{Group: "group", SessionTimeoutMillis: session, RebalanceTimeoutMillis: 8, MemberID: "member"}
					}
					req.SetVersion(v)
					f := kmsg.NewRequestFormatter()
					if id != nil {
						f = kmsg.NewRequestFormatter(kmsg.FormatterClientID(*id))
					}
					return f.AppendRequest(nil, req, 5)
				}
				b := request(-1, 1000, 1001, 1002)
				inner := new(fakeConn)
				_, err := connWithOverrides(inner, overrides).Write(b)
				require.NoError(t, err)
				assert.Equal(t, request(1, 2, 3, 4), inner.written, "%s v%d", key.Name(), v)
				assert.Equal(t, 1, inner.writes, "two writes would be two TLS records")
				for n := range b {
					_, ok := parseRequest(b[:n])
					require.False(t, ok, "%d of %d bytes", n, len(b))
				}
			}
		}
	}
}

func TestUnreadableAndUnrelatedRequestsAreSentUnchanged(t *testing.T) {
	overrides := values{acksKey: 1, fetchWaitKey: 2, fetchMinKey: 3, sessionKey: 4, heartbeatKey: 5}
	set := func(b []byte, at int, v byte) []byte { b[at] = v; return b }
	const version, tags = 7, 17 // offsets in the result of requestFrame
	fetch := &kmsg.FetchRequest{MaxWaitMillis: 1000}
	join := &kmsg.JoinGroupRequest{Group: "group"}
	for what, tc := range map[string]struct {
		request     []byte
		key, reason string
	}{
		"an old Produce":  {set(requestFrame(plainProduce(-1), 3, 0), version, 2), acksKey, UnreadableReason},
		"a new Produce":   {set(requestFrame(plainProduce(-1), 13, 0), version, 14), acksKey, UnreadableReason},
		"a new Fetch":     {set(requestFrame(fetch, 18, 0), version, 19), fetchMinKey, UnreadableReason},
		"a Fetch's tags":  {set(requestFrame(fetch, 18, 0), tags, 1), fetchWaitKey, UnreadableReason},
		"a new JoinGroup": {set(requestFrame(join, 9, 0), version, 10), sessionKey, UnreadableReason},
		"a partial write": {requestFrame(fetch, 18, 0)[:20], fetchWaitKey, UnreadableReason},

		"the application's Fetch":     {requestFrame(&kmsg.FetchRequest{MaxWaitMillis: 70}, 18, 0), fetchWaitKey, ""},
		"the application's JoinGroup": {requestFrame(&kmsg.JoinGroupRequest{Group: "other"}, 9, 0), sessionKey, ""},
	} {
		t.Run(what, func(t *testing.T) {
			inner := new(fakeConn)
			c := connWithOverrides(inner, overrides)
			n, err := c.Write(bytes.Clone(tc.request))
			require.NoError(t, err)
			assert.Equal(t, len(tc.request), n)
			assert.Equal(t, tc.request, inner.written)
			_, reason, carried := overridesOf(c).Effective(tc.key)
			assert.Equal(t, tc.reason, reason)
			assert.False(t, carried)
		})
	}
}

// Without overrides, any bytes pass through unchanged in both directions. With overrides, no input causes a
// panic.
func FuzzConn(f *testing.F) {
	join := &kmsg.JoinGroupRequest{Group: "group"}
	heartbeat := kmsg.NewPtrHeartbeatRequest()
	requests := append(requestFrame(plainProduce(-1), 9, 0), requestFrame(plainProduce(1), 3, 1)...)
	requests = append(requests, requestFrame(join, 5, 2)...)
	requests = append(requests, requestFrame(heartbeat, 4, 3)...)
	responses := []byte{0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 1, 9, 0, 0, 0, 10, 0, 0, 0, 2, 0, 0, 0, 0, 0, 26, 0, 0, 0, 11, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 27, 0}
	for _, chunkSize := range []byte{0, 1, 7} {
		f.Add(requests, responses, chunkSize, false)
		f.Add(requests, responses, chunkSize, true)
	}
	f.Add(requests, responses[:7], byte(0), false) // the connection fails in the middle of a response
	f.Add([]byte("GET / HTTP/1.1\r\n"), []byte("HTTP/1.1 400 Bad Request"), byte(0), true)
	f.Add(requestFrame(plainProduce(-1), 9, 0), []byte{21, 3, 1, 0, 2, 2, 40}, byte(0), false) // a TLS alert
	f.Fuzz(func(t *testing.T, requests, responses []byte, chunkSize byte, overridden bool) {
		inner := &fakeConn{responses: append([]byte(nil), responses...), maxRead: int(chunkSize)}
		var v values
		if overridden {
			v = values{acksKey: 0, fetchWaitKey: 2, sessionKey: 4, heartbeatKey: 1 << 20}
		}
		c := connWithOverrides(inner, v)
		for rest := append([]byte(nil), requests...); len(rest) > 0; {
			n := len(rest)
			if n >= 4 {
				n = int(min(int64(n), 4+int64(binary.BigEndian.Uint32(rest))))
			}
			if _, err := c.Write(rest[:n]); err != nil {
				break // the broker ended the connection
			}
			rest = rest[n:]
		}
		got, err := readAll(c, 1+int(chunkSize))
		if overridden {
			return
		}
		if !errors.Is(err, errBrokerClosed) || !bytes.Equal(got, responses) || !bytes.Equal(inner.written, requests) {
			t.Fatal(fmt.Errorf("%w: got %q and wrote %q", err, got, inner.written))
		}
	})
}
