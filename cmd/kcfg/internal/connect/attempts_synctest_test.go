//go:build synctests

package connect

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerOpts starts a broker that asks for a token and never answers after that, and returns options with two seeds for it.
func (s *fakeTokenServer) brokerOpts(t *testing.T) []kgo.Opt {
	t.Helper()
	var network kfake.VirtualNetwork
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	c.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if req.Key() == kmsg.SASLHandshake.Int16() {
			return req.ResponseKind(), nil, true
		}
		return nil, nil, req.Key() == kmsg.SASLAuthenticate.Int16()
	})
	return []kgo.Opt{
		kgo.SeedBrokers(slices.Repeat(c.ListenAddrs(), 2)...), kgo.Dialer(network.DialContext),
		kgo.SASL(bearerMechanism(endpointKey, s.client(t, "").token, nil)),
	}
}

func TestOpenTimesOutUnlessATokenErrorIsFinal(t *testing.T) {
	for name, tt := range map[string]struct {
		statuses       []int
		delay, timeout time.Duration
		timesOut       bool
		message        string
	}{
		"no answer":                   {[]int{200}, time.Hour, time.Second, true, "token endpoint has not answered.*--timeout"},
		"between retries":             {[]int{503}, 0, time.Second, true, "503.*--timeout"},
		"during a retry":              {[]int{503}, 2 * time.Second, 3 * time.Second, true, "503.*--timeout"},
		"retried for the second seed": {[]int{503}, 11 * time.Second, 15 * time.Second, true, "endpoint.url.*503.*--timeout"},
		"only the broker is slow":     {[]int{503, 200}, 0, time.Second, true, "]: context deadline exceeded$"},
		"the retries end first":       {[]int{503}, 0, time.Minute, false, "503"},
		"rejected for the first seed": {[]int{401}, 2 * time.Second, 3 * time.Second, false, "401"},
		"rejected after a retry":      {[]int{503, 401}, 2 * time.Second, 5 * time.Second, false, "401"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &fakeTokenServer{statuses: tt.statuses, delay: tt.delay, token: "token"}
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				_, err := Open(ctx, server.brokerOpts(t))
				synctest.Wait() // kgo does not wait for the canceled token request
				require.Error(t, err)
				assert.Equal(t, tt.timesOut, errors.Is(err, context.DeadlineExceeded), err)
				assert.Equal(t, tt.timesOut, Unreachable(err), "whether kcfg serve starts")
				assert.Regexp(t, tt.message, err.Error())
				assert.NotContains(t, err.Error(), "/token", "the URL may contain a secret")
			})
		})
	}
}

func TestATimeoutNamesAFailedRenewalUntilATokenArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fakeTokenServer{statuses: []int{503, 200}, delay: 11 * time.Second, token: "token"}
		cl, err := Open(t.Context(), server.brokerOpts(t)[:2]) // without SASL
		require.NoError(t, err)
		defer cl.Close()
		tokens := server.client(t, "")

		_, err = tokens.token(cl.Context())
		require.Error(t, err)
		require.ErrorContains(t, WithCredentialsHint(cl, context.DeadlineExceeded), "503")
		require.NoError(t, WithCredentialsHint(cl, nil))

		_, err = tokens.token(cl.Context())
		require.NoError(t, err)
		assert.Equal(t, context.DeadlineExceeded, WithCredentialsHint(cl, context.DeadlineExceeded))
	})
}
