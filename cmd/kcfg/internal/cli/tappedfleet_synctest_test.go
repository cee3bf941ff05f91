//go:build synctests

package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/serve"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// liveFleet runs real clients, a web UI, and a broker that records the values in the clients' requests.
type liveFleet struct {
	*fixture

	admin   *admin.Client
	network memnet.Network
	webURL  string
	frozen  atomic.Bool // clients cannot open connections, so they neither poll nor report
	running sync.WaitGroup

	mu     sync.Mutex
	latest map[requestField]string
}

// requestField identifies one config key of one client. The software version is unique to each client.
type requestField struct{ software, key string }

// These timeouts distinguish the applications' requests from the requests that kcfg itself sends.
const (
	appProduceTimeout = 7 * time.Second
	appFetchWait      = 4 * time.Second
)

func newLiveFleet(t *testing.T) *liveFleet {
	t.Helper()
	f := &liveFleet{latest: make(map[requestField]string)}
	broker, err := fakebroker.New(fakebroker.Listen(f.network.Listen), fakebroker.Topics(1, "in", "out"), fakebroker.Observe(f.observe))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	f.fixture = &fixture{T: t, clientOpts: []kgo.Opt{kgo.SeedBrokers(broker.Addrs()...), kgo.Dialer(f.network.DialContext)}}
	f.mustRun("setup", "--interval", "10s")
	cl, err := kgo.NewClient(f.clientOpts...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	t.Cleanup(f.running.Wait)
	f.admin, err = admin.New(cl)
	require.NoError(t, err)
	f.startWebUI(cl)
	clients := [][2]string{{"alice", "orders"}, {"alice", "orders"}, {"alice", "orders"}, {"alice", "billing"}, {"bob", "orders"}}
	for i, c := range clients {
		f.startClient(fmt.Sprint("v", i), c[0], c[1])
	}
	time.Sleep(20 * time.Second)
	require.Len(t, f.requestValues(), 3*len(clients))
	return f
}

func (f *liveFleet) startClient(version, user, clientID string) {
	dial := func(ctx context.Context, network, host string) (net.Conn, error) {
		if f.frozen.Load() {
			return nil, syscall.ECONNREFUSED
		}
		return f.network.DialContext(ctx, network, host)
	}
	cl, err := client.New([]kgo.Opt{
		f.clientOpts[0], kgo.Dialer(dial), kgo.ClientID(clientID), kgo.SoftwareNameAndVersion("app", version),
		kgo.ConsumerGroup(version), kgo.ConsumeTopics("in"), kgo.FetchMaxWait(appFetchWait),
		kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(appProduceTimeout),
	}, client.Principal(user), client.WithKind(pushconfig.Producer))
	require.NoError(f, err)
	f.running.Go(func() {
		defer cl.Close()
		for f.Context().Err() == nil {
			cl.Produce(f.Context(), &kgo.Record{Topic: "out"}, nil)
			time.Sleep(4 * time.Second)
		}
	})
}

func (f *liveFleet) observe(r fakebroker.Request) {
	record := func(key string, value int32) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.latest[requestField{"app/" + r.Context.SoftwareVersion, key}] = dynconfig.Text(key, value)
	}
	switch req := r.Body.(type) {
	case *kmsg.JoinGroupRequest:
		record(dynconfig.SessionTimeout, req.SessionTimeoutMillis)
	case *kmsg.ProduceRequest:
		if int64(req.TimeoutMillis) == appProduceTimeout.Milliseconds() {
			record(dynconfig.Acks, int32(req.Acks))
		}
	case *kmsg.FetchRequest:
		if int64(req.MaxWaitMillis) == appFetchWait.Milliseconds() {
			record(dynconfig.FetchMinBytes, req.MinBytes)
		}
	}
}

// requestValues returns the values in each client's latest requests.
func (f *liveFleet) requestValues() map[requestField]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.latest)
}

func (f *liveFleet) startWebUI(cl *kgo.Client) {
	set, _, err := readRules("")
	require.NoError(f, err)
	ready := make(chan string)
	f.running.Go(func() {
		assert.NoError(f, serve.Run(f.Context(), cl, serve.Options{
			Prefixes: []string{""}, Rules: set, Access: serve.Access{Listen: "127.0.0.1:0"}, Listen: f.network.Listen,
			Ready: func(url string) { ready <- url }, Problem: func(text string) { f.Log(text) },
		}))
	})
	f.webURL = <-ready
}

func (f *liveFleet) get(path string) string {
	browser := http.Client{Transport: &http.Transport{DialContext: f.network.DialContext, DisableKeepAlives: true}}
	resp, err := browser.Get(f.webURL + path)
	require.NoError(f, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(f, err)
	return string(body)
}
