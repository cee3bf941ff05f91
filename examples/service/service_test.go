package main

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// secret has no character that JSON escapes, so that the tests can search for it.
const secret = "find-me-if-you-can"

// start runs the service with its production options. stop shuts it down as SIGTERM does, and returns its log.
func start(t *testing.T, c *kcfgtest.Cluster) (s *service, stop func() string) {
	t.Helper()
	t.Setenv("KCFG_DISABLED", "false")
	c.AddUser("alice", secret)
	var log bytes.Buffer
	s, err := newService(slog.New(slog.NewJSONHandler(&log, nil)), config{
		brokers:     []string{"kafka.internal:9093"},
		user:        "alice",
		password:    sensitive.NewSecret(secret),
		release:     "1.4.2",
		registryURL: "https://alice:" + secret + "@registry.internal",
	}, c.Opts()...) // these options replace the seeds, and turn TLS off
	require.NoError(t, err)

	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() { result <- s.run(ctx) }()
	stop = sync.OnceValue(func() string {
		cancel()
		assert.NoError(t, <-result)
		s.close()
		return log.String()
	})
	t.Cleanup(func() { stop() })
	return s, stop
}

// newCustomer returns a function that places an order, and waits for the next receipt.
func newCustomer(t *testing.T, c *kcfgtest.Cluster) func(order string) (receipt string) {
	t.Helper()
	cl, err := kgo.NewClient(c.Opts(kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("receipts"))...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return func(order string) string {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, cl.ProduceSync(ctx, kgo.StringRecord(order)).FirstErr())
		fetches := cl.PollRecords(ctx, 1)
		require.NoError(t, fetches.Err())
		return string(fetches.Records()[0].Value)
	}
}

// The options of the test cluster replace TLS and the dialer, so only this test shows that production needs no client.Principal.
func TestTheProductionOptionsAreValid(t *testing.T) {
	t.Setenv("KCFG_DISABLED", "false")
	broker, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0") // the consumer starts to connect at once
	require.NoError(t, err)
	defer broker.Close()
	cfg := config{brokers: []string{broker.Addr().String()}, user: "alice", password: sensitive.NewSecret(secret)}
	s, err := newService(slog.New(slog.DiscardHandler), cfg)
	require.NoError(t, err)
	s.close()
}

func TestTheServiceHandlesEachOrderOnceAcrossARestart(t *testing.T) {
	c := kcfgtest.New(t)
	order := newCustomer(t, c)
	_, stop := start(t, c)
	assert.Equal(t, "receipt for tea", order("tea"))
	stop()

	start(t, c)
	assert.Equal(t, "receipt for milk", order("milk"))
}

func TestTheServiceLogsItsStatusAndKeepsWorkingWhileSyncsFail(t *testing.T) {
	c := kcfgtest.New(t)
	order := newCustomer(t, c)
	s, stop := start(t, c)
	assert.Equal(t, pushconfig.NotApplicable, c.Override(s.producer.Client, "acks", "1").State, "the producer is idempotent")

	c.FailSyncs(true)
	require.Error(t, s.producer.Refresh(t.Context()))
	assert.Equal(t, "receipt for tea", order("tea"))
	assert.Regexp(t, `"msg":"status of the Kafka clients","producer":.*"acks":"all".*"PollErr":"[^"]*connection refused`, stop())
}

func TestNoSecretLeavesTheProcess(t *testing.T) {
	c := kcfgtest.New(t)
	s, stop := start(t, c)
	for _, cl := range []*client.Client{s.producer, s.consumer} {
		report := c.Report(cl.Client)
		assert.Equal(t, "alice", report.User)
		sent, err := json.Marshal(report) // printing would hide the values
		require.NoError(t, err)
		assert.Contains(t, string(sent), `"1.4.2"`) // shows that the search can find a value
		assert.NotContains(t, string(sent), secret)

		withheld := cl.Status().HeldBack
		require.Len(t, withheld, 1) // shows that kcfg was given the secret
		assert.Equal(t, "receipts.registry.url", withheld[0].Key)
	}
	assert.NotContains(t, stop(), secret)
}
