//go:build synctests

package override

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kgo rejects each of these responses as soon as it has these bytes, so none may wait for its read deadline.
func TestAnInvalidResponseReachesKgoAtOnce(t *testing.T) {
	responses := [][]byte{
		responseFrame(5, make([]byte, 30)...), // another correlation ID
		{0x80, 0, 0, 0},                       // a negative size, or 2 GiB
		{21, 3, 3, 0, 2, 2, 40},               // a TLS alert, which reads as an excessive size
		{0x80, 0, 0, 0, 0, 0, 0, 0},
		{0xff, 0xff, 0xff, 0xfc, 0, 0, 0, 0}, // with the size itself, 0 in 32 bits
	}
	for size := range byte(20) {
		responses = append(responses, append([]byte{0, 0, 0, size}, make([]byte, size)...))
	}
	join := &kmsg.JoinGroupRequest{Group: "group"}
	for _, request := range [][]byte{requestFrame(plainProduce(1), 9, 0), requestFrame(join, 1, 0), requestFrame(join, 9, 0)} {
		for _, response := range responses {
			synctest.Test(t, func(t *testing.T) {
				conn, broker := connThatAllowsNoAck(t, nil)
				_, err := conn.Write(request)
				require.NoError(t, err)
				go func() { _, _ = broker.Write(response) }()
				start := time.Now()
				require.NoError(t, conn.SetReadDeadline(start.Add(time.Minute)))
				got := make([]byte, len(response))
				_, err = io.ReadFull(conn, got)
				require.NoError(t, err, "%v", response)
				assert.Equal(t, response, got)
				assert.Zero(t, time.Since(start), "%v", response)
			})
		}
	}
}

// connThatAllowsNoAck returns both ends of a connection. The broker's end discards all requests.
func connThatAllowsNoAck(t *testing.T, v values) (conn, broker net.Conn) {
	t.Helper()
	inner, broker := net.Pipe()
	conn = connWithOverrides(inner, v)
	overridesOf(conn).cfg.AllowNoAck = true
	overridesOf(conn).cfg.MaxResponseBytes = 100 << 20
	t.Cleanup(func() { conn.Close() })
	go func() { _, _ = io.Copy(io.Discard, broker) }()
	return conn, broker
}

func writeRequest(t *testing.T, conn net.Conn, req kmsg.Request, correlationID int32) {
	t.Helper()
	_, err := conn.Write(requestFrame(req, min(9, req.MaxVersion()), correlationID))
	require.NoError(t, err)
}

func TestATimeoutAtAnyByteOfADiscardedResponseKeepsThePosition(t *testing.T) {
	unexpected := responseFrame(0, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9)
	for at := 1; at < len(unexpected); at++ {
		synctest.Test(t, func(t *testing.T) {
			conn, broker := connThatAllowsNoAck(t, values{acksKey: 0})
			writeRequest(t, conn, plainProduce(1), 0)
			readFrame(t, conn)
			_, _ = broker.Write(unexpected[:at])
			synctest.Wait()
			require.NoError(t, conn.SetReadDeadline(time.Now()))
			synctest.Wait()
			require.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))

			overridesOf(conn).Set(nil)
			writeRequest(t, conn, plainProduce(1), 1)
			go func() { _, _ = broker.Write(slices.Concat(unexpected[at:], responseFrame(1, 7))) }()
			assert.Equal(t, responseFrame(1, 7), readFrame(t, conn))
		})
	}
}

func TestAProbesResponsePrecedesThatOfTheFirstProduce(t *testing.T) {
	reauthentication := []kmsg.Request{kmsg.NewPtrSASLHandshakeRequest(), kmsg.NewPtrSASLAuthenticateRequest()}
	for _, before := range [][]kmsg.Request{nil, reauthentication} {
		synctest.Test(t, func(t *testing.T) {
			conn, broker := connThatAllowsNoAck(t, values{acksKey: 0})
			for _, req := range before {
				writeRequest(t, conn, req, 0)
			}
			writeRequest(t, conn, kmsg.NewPtrApiVersionsRequest(), 1)
			writeRequest(t, conn, plainProduce(1), 2)
			go func() { _, _ = broker.Write(responseFrame(1, 7)) }()
			require.Equal(t, responseFrame(1, 7), readFrame(t, conn))
			assert.EqualValues(t, 2, binary.BigEndian.Uint32(readFrame(t, conn)[4:]))
		})
	}
}

func TestAnApiVersionsRequestDoesNotHoldBackTheEndOfAnotherResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, broker := connThatAllowsNoAck(t, nil)
		require.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))
		writeRequest(t, conn, kmsg.NewPtrMetadataRequest(), 0)
		go func() { _, _ = broker.Write(responseFrame(0, 7)) }()
		_, err := io.ReadFull(conn, make([]byte, responseHeaderSize))
		require.NoError(t, err)

		writeRequest(t, conn, kmsg.NewPtrApiVersionsRequest(), 1)
		end := make([]byte, 1)
		_, err = conn.Read(end)
		require.NoError(t, err)
		assert.Equal(t, []byte{7}, end)
	})
}
