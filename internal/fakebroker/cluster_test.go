package fakebroker

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/internal/wire"
)

func TestNewRejectsInvalidOptions(t *testing.T) {
	p := wire.DefaultProtocol()
	p.PushConfigKey = kmsg.Produce.Int16()
	for want, opt := range map[string]Option{
		"a cluster of 0 brokers":         Brokers(0),
		"API key 0 is below zero":        Protocol(p),
		"unknown SASL mechanism":         SASL(User{"GSSAPI", "alice", "pw"}),
		"configure the policy: no color": Alterations(&recordingPolicy{err: errors.New("no color")}),
	} {
		_, err := New(opt)
		assert.ErrorContains(t, err, want)
	}
}

func TestByDefaultTheBrokersListenOnTCP(t *testing.T) {
	c, err := New(Ports(0, 0))
	require.NoError(t, err)
	defer c.Close()
	require.Len(t, c.Addrs(), 2)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
	require.NoError(t, err)
	defer cl.Close()
	assert.NoError(t, cl.Ping(t.Context()))
}

func TestAddedBrokerServesKcfgRPCs(t *testing.T) {
	b := startBroker(t, Policy(nil))
	id, port, err := b.Kfake().AddNode(-1, 0)
	require.NoError(t, err)
	cl := b.newClient(t, kgo.SeedBrokers(fmt.Sprint("localhost:", port)))
	_, err = cl.SeedBrokers()[0].Request(t.Context(), pushRequest(t))
	require.NoError(t, err)
	require.Len(t, b.Pushes(), 1)
	assert.Equal(t, id, b.Pushes()[0].Context.Node)
	assert.Equal(t, 1, b.Count(id, wire.DefaultProtocol().PushConfigKey))

	require.NoError(t, b.Kfake().RemoveNode(id))
	secondID, _, err := b.Kfake().AddNode(-1, 0)
	require.NoError(t, err)
	b.SetSupport(Unsupported, secondID)
	conn := b.dial(t, 1)
	conn.send(pushRequest(t))
	conn.requireClosed()
}

func TestSupportControlsApiVersionsAndResponses(t *testing.T) {
	p := wire.DefaultProtocol()
	b := startBroker(t, Brokers(2), Policy(nil), DynamicConfigs())
	for mode, want := range map[Support]struct {
		kcfgKeys   int
		hasFeature bool
		code       int16 // the response's error code; negative if the connection is closed
	}{
		Supported:   {3, true, 0},
		Unsupported: {0, false, -1},
		KeyOnly:     {3, false, -1},
		FeatureOnly: {0, true, -1},
		Unserved:    {3, true, kerr.UnsupportedVersion.Code},
	} {
		b.SetSupport(mode, 1)
		conn := b.dial(t, 1)
		resp := roundTrip[*kmsg.ApiVersionsResponse](conn, apiVersions())
		kcfgKeys := 0
		hasFeature := false
		for _, k := range resp.ApiKeys {
			if kmsg.RequestForKey(k.ApiKey) == nil {
				kcfgKeys++
			}
		}
		for _, f := range resp.SupportedFeatures {
			hasFeature = hasFeature || f.Name == p.Feature && f.MaxVersion == p.FeatureLevel
		}
		assert.Equal(t, want.kcfgKeys, kcfgKeys, "%d", mode)
		assert.Equal(t, want.hasFeature, hasFeature, "%d", mode)
		conn.send(pushRequest(t))
		if want.code < 0 {
			conn.requireClosed()
		} else {
			assert.Equal(t, want.code, receive[*wire.PushConfigResponse](conn, pushRequest(t)).ErrorCode, "%d", mode)
		}
		assert.Zero(t, roundTrip[*wire.PushConfigResponse](b.dial(t, 0), pushRequest(t)).ErrorCode, "the other broker")
	}
}

func TestBrokerServesOnlyEnabledRPCs(t *testing.T) {
	push := pushRequest(t)
	describe := wire.NewDescribeClientConfigsRequest(wire.DefaultProtocol())
	for _, tt := range []struct {
		opt     Option
		yes, no kmsg.Request
	}{{Policy(nil), push, describe}, {DynamicConfigs(), describe, push}} {
		b := startBroker(t, tt.opt)
		roundTrip[kmsg.Response](b.dial(t, 0), tt.yes)
		conn := b.dial(t, 0)
		conn.send(tt.no)
		conn.requireClosed()
		conn = b.dial(t, 0)
		conn.send(withVersion(tt.yes, 1))
		conn.requireClosed()
		tt.yes.SetVersion(0)
	}
}

func TestApiVersionsThatIsTooNewGetsUnsupportedVersion(t *testing.T) {
	b := startBroker(t, Policy(nil))
	conn := b.dial(t, 0)
	conn.send(withVersion(kmsg.NewPtrApiVersionsRequest(), 99))
	resp := receive[*kmsg.ApiVersionsResponse](conn, withVersion(kmsg.NewPtrApiVersionsRequest(), 0))
	assert.Equal(t, kerr.UnsupportedVersion.Code, resp.ErrorCode)
	assert.Len(t, resp.ApiKeys, 1)
}

func TestKcfgRPCsRequireAuthentication(t *testing.T) {
	b := startBroker(t, Policy(nil), SASL(User{"SCRAM-SHA-256", "alice", "pw"}))
	conn := b.dial(t, 0)
	roundTrip[kmsg.Response](conn, apiVersions())
	conn.send(pushRequest(t))
	conn.requireClosed()

	handshake := withVersion(kmsg.NewPtrSASLHandshakeRequest(), 1)
	handshake.Mechanism = "SCRAM-SHA-256"
	first := withVersion(kmsg.NewPtrSASLAuthenticateRequest(), 2)
	first.SASLAuthBytes = []byte("n,,n=alice,r=nonce")
	conn = b.dial(t, 0)
	roundTrip[kmsg.Response](conn, handshake)
	roundTrip[kmsg.Response](conn, first)
	conn.send(pushRequest(t)) // the client has sent its name, but no proof yet
	conn.requireClosed()
}

func TestWrongPasswordGetsSaslAuthenticationFailed(t *testing.T) {
	b := startBroker(t, SASL(User{"PLAIN", "alice", "pw"}))
	cl := b.newClient(t, kgo.SASL(plain.Auth{User: "alice", Pass: "wrong"}.AsMechanism()))
	assert.ErrorIs(t, cl.Ping(t.Context()), kerr.SaslAuthenticationFailed)
}

func TestAClientSurvivesTheLossOfItsConnections(t *testing.T) {
	b := startBroker(t, Brokers(2), Topics(1, "orders"))
	cl := b.newClient(t, kgo.DefaultProduceTopic("orders"))
	for range 5 {
		require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr())
		b.CloseConnections(0, 1)
	}
	assert.Equal(t, 5, b.Acks(AnyNode)[-1])
}

func TestAnIdleConnectionDoesNotKeepAClusterFromClosing(t *testing.T) {
	b := startBroker(t)
	conn := b.dial(t, 0)
	roundTrip[kmsg.Response](conn, apiVersions())
	b.Close()
	b.Close()
	conn.requireClosed()
}

func TestCreateTopicsReturnsNonNullConfigs(t *testing.T) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: 1}}
	resp, err := req.RequestWith(t.Context(), startBroker(t).newClient(t))
	require.NoError(t, err)
	assert.NotNil(t, resp.Topics[0].Configs)
}
