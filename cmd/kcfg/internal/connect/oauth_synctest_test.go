//go:build synctests

package connect

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fakeTokenServer is an in-memory token server that sends JSON as text/plain, without expires_in.
type fakeTokenServer struct {
	statuses []int // the HTTP status of each response; the last status repeats, and 0 closes the connection
	delay    time.Duration
	token    string
	requests atomic.Int32
}

func (s *fakeTokenServer) serve(conn net.Conn) {
	defer conn.Close()
	request, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, request.Body)
	count := int(s.requests.Add(1))
	time.Sleep(s.delay)
	if status := s.statuses[min(count, len(s.statuses))-1]; status != 0 {
		fmt.Fprintf(conn, "HTTP/1.1 %d Status\r\nContent-Type: text/plain\r\n\r\n{\"access_token\":%q}", status, s.token)
	}
}

func (s *fakeTokenServer) client(t *testing.T, readTimeout string) *tokenClient {
	t.Helper()
	props := map[string]string{endpointKey: "http://127.0.0.1/token", "sasl.login.read.timeout.ms": readTimeout}
	client, err := newTokenClient(props, map[string]string{"clientId": "kcfg", "clientSecret": "hunter2"}, new(warnings))
	require.NoError(t, err)
	var handlers sync.WaitGroup
	t.Cleanup(handlers.Wait)
	client.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		local, remote := net.Pipe()
		handlers.Go(func() { s.serve(remote) })
		return local, nil
	}
	return client
}

func TestOnlyTransientTokenErrorsAreRetried(t *testing.T) {
	for _, c := range []struct {
		statuses         []int
		delay            time.Duration
		readTimeout, err string
	}{
		{statuses: []int{503, 429, 0, 200}},
		{statuses: []int{401, 200}, err: "401"},
		{statuses: []int{503}, err: "503"},
		{statuses: []int{200}, delay: 45 * time.Second, readTimeout: "50000"},
		{statuses: []int{200}, delay: 2 * time.Second, readTimeout: "1000", err: "timeout"},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &fakeTokenServer{statuses: c.statuses, delay: c.delay, token: "token"}
			token, err := server.client(t, c.readTimeout).token(t.Context())
			if c.err != "" {
				assert.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err, c)
			assert.Equal(t, "token", token)
		})
	}
}

func TestATokenWithoutExpiresInIsReusedAndThenRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(token string, lifetime time.Duration) {
			server := &fakeTokenServer{statuses: []int{200}, token: token}
			client := server.client(t, "")
			for _, want := range []int32{1, 1, 2} {
				_, err := client.token(t.Context())
				require.NoError(t, err)
				assert.Equal(t, want, server.requests.Load())
				time.Sleep(lifetime / 2)
			}
		}
		claims := fmt.Appendf(nil, `{"exp":%d}`, time.Now().Add(time.Hour).Unix())
		check("e30."+base64.RawURLEncoding.EncodeToString(claims)+".", time.Hour)
		check("opaque", 30*time.Second)
	})
}
