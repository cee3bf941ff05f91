//go:build synctests

package override

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

// responseFrame encodes a broker's response, including its size and correlation ID.
func responseFrame(correlationID int32, body ...byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(4+len(body)))
	return append(binary.BigEndian.AppendUint32(b, uint32(correlationID)), body...)
}

// readFrame reads one request or response.
func readFrame(t *testing.T, r io.Reader) []byte {
	t.Helper()
	b := make([]byte, 4)
	_, err := io.ReadFull(r, b)
	require.NoError(t, err)
	b = append(b, make([]byte, binary.BigEndian.Uint32(b))...)
	_, err = io.ReadFull(r, b[4:])
	require.NoError(t, err)
	return b
}

func TestAWrappedConnectionBehavesLikeTheInnerConnection(t *testing.T) {
	type result struct {
		n    int
		err  error
		took time.Duration
	}
	afterOneSecond := func(f func()) { time.AfterFunc(time.Second, f) }
	for name, beforeReads := range map[string]func(conn, broker net.Conn){
		"a response": func(_, broker net.Conn) { afterOneSecond(func() { _, _ = broker.Write(responseFrame(0, 1, 2, 3)) }) },
		"part of a response": func(_, broker net.Conn) {
			afterOneSecond(func() { _, _ = broker.Write(responseFrame(0, 1, 2, 3)[:9]); broker.Close() })
		},
		"part of a size prefix": func(_, broker net.Conn) {
			afterOneSecond(func() { _, _ = broker.Write(responseFrame(0)[:3]); broker.Close() })
		},
		"a read deadline":      func(conn, _ net.Conn) { _ = conn.SetReadDeadline(time.Now().Add(time.Second)) },
		"a deadline now":       func(conn, _ net.Conn) { afterOneSecond(func() { _ = conn.SetDeadline(time.Now()) }) },
		"Close":                func(conn, _ net.Conn) { afterOneSecond(func() { conn.Close() }) },
		"closed by the broker": func(_, broker net.Conn) { afterOneSecond(func() { broker.Close() }) },
	} {
		t.Run(name, func(t *testing.T) {
			var got [2][]result
			for i := range got {
				synctest.Test(t, func(t *testing.T) {
					conn, broker := net.Pipe()
					if i == 1 {
						conn = connWithOverrides(conn, nil)
					}
					began := time.Now()
					add := func(n int, err error) { got[i] = append(got[i], result{n, err, time.Since(began)}) }
					go func() { _, _ = broker.Read(make([]byte, 1000)) }()
					add(conn.Write(requestFrame(kmsg.NewPtrMetadataRequest(), 9, 0)))
					beforeReads(conn, broker)
					for range 3 {
						add(conn.Read(make([]byte, 100)))
						_ = conn.SetDeadline(time.Now().Add(time.Second))
					}
					add(conn.Write(requestFrame(kmsg.NewPtrMetadataRequest(), 9, 1))) // the broker does not read it
					assert.NoError(t, conn.Close())
					assert.NoError(t, conn.Close())
					broker.Close()
				})
			}
			assert.Equal(t, got[0], got[1])
		})
	}
}

// slowReadConn delays the result of each Read by a second, even after Close.
type slowReadConn struct{ net.Conn }

func (c slowReadConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Second)
	return n, err
}

func TestCloseWaitsForTheBackgroundReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, broker := net.Pipe()
		defer broker.Close()
		conn := connWithOverrides(slowReadConn{inner}, values{acksKey: 0})
		go func() { _, _ = broker.Read(make([]byte, 1000)) }()
		_, err := conn.Write(requestFrame(plainProduce(-1), 9, 0))
		require.NoError(t, err)
		readFrame(t, conn)
		began := time.Now()
		conn.Close()
		assert.Equal(t, time.Second, time.Since(began))
	})
}

func TestJoinGroupWaitsForOverridesOnlyWithoutAMemberID(t *testing.T) {
	for member, waits := range map[string]bool{"": true, "m": false} {
		inner := new(fakeConn)
		outer := connWithOverrides(inner, nil)
		overridesOf(outer).cfg.Ready = make(chan struct{})
		b := requestFrame(&kmsg.JoinGroupRequest{Group: "group", MemberID: member}, 9, 0)
		n, err := outer.Write(b)
		require.NoError(t, err)
		assert.Equal(t, len(b), n)
		assert.Equal(t, waits, len(inner.written) == 0)
	}
}

// Kafka does not respond to a Produce with acks=0, but some Kafka-compatible endpoints do.
func TestResponsesComeInTheOrderOfTheRequests(t *testing.T) {
	for _, respondsToProduce := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			inner, broker := net.Pipe()
			conn := connWithOverrides(inner, values{acksKey: 0})
			defer conn.Close()
			defer broker.Close()
			go func() {
				for {
					size := make([]byte, 4)
					if _, err := io.ReadFull(broker, size); err != nil {
						return
					}
					b := make([]byte, binary.BigEndian.Uint32(size))
					_, _ = io.ReadFull(broker, b)
					if respondsToProduce || b[1] != byte(kmsg.Produce) {
						go func() {
							time.Sleep(time.Second)
							_, _ = broker.Write(responseFrame(int32(binary.BigEndian.Uint32(b[4:])), make([]byte, 1000)...))
						}()
					}
				}
			}()
			correlationID := int32(0)
			write := func(req kmsg.Request) {
				_, err := conn.Write(requestFrame(req, 9, correlationID))
				require.NoError(t, err)
				correlationID++
			}
			for range 10 {
				first := correlationID
				write(plainProduce(-1))
				write(kmsg.NewPtrMetadataRequest())
				write(plainProduce(1))
				write(plainProduce(1))
				for want := first; want < correlationID; want++ {
					assert.EqualValues(t, want, binary.BigEndian.Uint32(readFrame(t, conn)[4:]))
				}
				time.Sleep(time.Minute)
			}
		})
	}
}

func TestOnConnLostIsCalledOnceAndOnlyAfterAcks0(t *testing.T) {
	for _, acks := range []int32{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			inner, broker := net.Pipe()
			outer := connWithOverrides(inner, values{acksKey: acks})
			overridesOf(outer).cfg.AllowNoAck = true
			connLostCalls := 0
			overridesOf(outer).cfg.OnConnLost = func() { connLostCalls++ }
			go func() { _, _ = broker.Read(make([]byte, 1000)) }()
			_, err := outer.Write(requestFrame(plainProduce(-1), 9, 0))
			require.NoError(t, err)
			if acks == 0 {
				readFrame(t, outer)
			}
			time.Sleep(time.Hour)
			assert.Zero(t, connLostCalls)
			broker.Close()
			synctest.Wait()
			assert.EqualValues(t, 1-acks, connLostCalls)
			_, err = outer.Write(requestFrame(plainProduce(-1), 9, 1))
			assert.ErrorIs(t, err, io.ErrClosedPipe, "kgo opens another connection")
			outer.Close()
			assert.EqualValues(t, 1-acks, connLostCalls)
		})
	}
}

// A former leader cannot return an error for records with acks=0, so it closes the connection. That makes
// the client refresh its metadata and find the new leader.
func TestALeaderChangeLosesFewRecordsWithAcks0(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.Network{Latency: time.Millisecond}
		b := newCluster(t, kfake.ListenFn(network.Listen))
		cl, o := newClientWithOverrides(t, b, network.DialContext, producerOpts(1, kgo.MetadataMaxAge(time.Hour))...)
		// kfake would drop such records without closing the connection.
		b.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
			b.KeepControl()
			r := req.(*kmsg.ProduceRequest)
			if r.Acks == 0 && b.LeaderFor(topic, 0) != b.CurrentNode() {
				return nil, os.ErrClosed, true
			}
			return nil, nil, false
		})
		o.Set(values{acksKey: 0})
		for n := range 1000 {
			if n == 100 {
				require.NoError(t, b.MoveTopicPartition(topic, 0, (b.LeaderFor(topic, 0)+1)%3))
			}
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: encodeNumber(n)}).FirstErr())
			time.Sleep(10 * time.Millisecond)
		}
		got := consumeAll(t, b, kgo.Dialer(network.DialContext))
		t.Logf("%d of 900 lost", 1000-len(got[0]))
		assert.Greater(t, len(got[0]), 990)
	})
}
