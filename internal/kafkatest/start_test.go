package kafkatest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func TestKafkaStartsAndSurvivesTheLossOfANode(t *testing.T) {
	version, requested := RequestedVersion()
	if !requested {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute) // includes the download
	defer cancel()
	c, err := Start(ctx, Options{Version: version})
	require.NoError(t, err)
	defer func() { assert.NoError(t, c.Close()) }()

	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.ClientID("app"), kgo.DefaultProduceTopic("orders"))
	require.NoError(t, err)
	defer cl.Close()
	_, err = kadm.NewClient(cl).CreateTopic(ctx, 3, 3, nil, "orders")
	require.NoError(t, err)
	require.NoError(t, c.AwaitTopic(ctx, "orders"))
	require.NoError(t, c.Kill(2))
	require.NoError(t, cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr())
	require.NoError(t, c.Restart(ctx, 2))

	alice, err := kgo.NewClient(kgo.SeedBrokers(c.SASLAddrs()...), kgo.SASL(scram.Auth{User: Alice, Pass: Password(Alice)}.AsSha256Mechanism()))
	require.NoError(t, err)
	defer alice.Close()
	assert.ErrorIs(t, alice.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(), kerr.TopicAuthorizationFailed)

	secure, err := kgo.NewClient(kgo.SeedBrokers(c.SSLAddrs()...), kgo.DialTLSConfig(c.TLSConfig()))
	require.NoError(t, err)
	defer secure.Close()
	require.NoError(t, secure.Ping(ctx))

	requests, err := c.Requests("app")
	require.NoError(t, err)
	assert.NotEmpty(t, requests)
}
