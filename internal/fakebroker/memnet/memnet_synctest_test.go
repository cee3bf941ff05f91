//go:build synctests

package memnet

import (
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// connPair returns the two ends of a new connection.
func connPair(t *testing.T, n *Network) (client, server net.Conn) {
	t.Helper()
	l, err := n.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	accepted := make(chan net.Conn, 1)
	go func() {
		c, _ := l.Accept()
		accepted <- c
	}()
	client, err = n.DialContext(t.Context(), "tcp", l.Addr().String())
	require.NoError(t, err)
	server = <-accepted
	t.Cleanup(func() {
		_ = client.Close()
		_ = server.Close()
	})
	return client, server
}

func TestLatencyDelaysReadsButNotWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connPair(t, &Network{Latency: time.Second})
		start := time.Now()
		for range 3 {
			_, err := client.Write([]byte("abc"))
			require.NoError(t, err)
		}
		require.NoError(t, client.Close())
		assert.Zero(t, time.Since(start))
		got, err := io.ReadAll(server)
		require.NoError(t, err)
		assert.Equal(t, "abcabcabc", string(got), "what was written before Close arrives")
		assert.Equal(t, time.Second, time.Since(start))
		_, err = client.Read(make([]byte, 1))
		assert.ErrorIs(t, err, net.ErrClosed)
		_, err = client.Write([]byte("x"))
		assert.ErrorIs(t, err, net.ErrClosed)
	})
}

func TestABrokenConnectionFailsAtBothEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(Network)
		client, server := connPair(t, n)
		other, _ := connPair(t, n)
		n.Break(server.(*conn).address)
		_, err := client.Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
		_, err = server.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.ECONNRESET)
		_, err = client.Write([]byte("x")) // buffered, so it does not fail yet
		require.NoError(t, err)
		synctest.Wait()
		_, err = client.Write([]byte("x"))
		require.ErrorIs(t, err, syscall.EPIPE)
		_, err = other.Write([]byte("x"))
		require.NoError(t, err)
	})
}

func TestKgoRecoversFromRefusedAndBrokenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Network{Latency: time.Millisecond}
		c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(2, "orders"), kfake.ListenFn(n.Listen))
		require.NoError(t, err)
		defer c.Close()
		_, err = n.DialContext(t.Context(), "tcp", "localhost:1")
		require.ErrorIs(t, err, syscall.ECONNREFUSED)

		cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(n.DialContext), kgo.DefaultProduceTopic("orders"))
		require.NoError(t, err)
		defer cl.Close()
		for _, addr := range c.ListenAddrs() {
			n.Refuse(addr, true)
		}
		time.AfterFunc(time.Minute, func() {
			for _, addr := range c.ListenAddrs() {
				n.Refuse(addr, false)
			}
		})
		for range 10 {
			require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr())
			for _, addr := range c.ListenAddrs() {
				n.Break(addr)
			}
		}
	})
}
