package fakebroker

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// tlsConfigs returns TLS configurations for a server and a client. Both present the same certificate.
func tlsConfigs() (server, client *tls.Config) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pool := x509.NewCertPool()
	pool.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates, ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS13},
		&tls.Config{Certificates: s.TLS.Certificates, RootCAs: pool, ServerName: "example.com", MinVersion: tls.VersionTLS13}
}

// conn relies on kfake writing each response with a single Write. This test checks that assumption.
func TestClientProducesAndConsumesWhileSendingKcfgRPCs(t *testing.T) {
	server, client := tlsConfigs()
	for _, tt := range []struct {
		name      string
		tls       *tls.Config
		user      User
		mechanism sasl.Mechanism
		principal string
		kopts     []kgo.Opt
	}{
		{name: "plaintext", principal: "ANONYMOUS"},
		{name: "without acks", principal: "ANONYMOUS", kopts: []kgo.Opt{kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()}},
		{name: "PLAIN", user: User{"PLAIN", "alice", "wonder"}, mechanism: plain.Auth{User: "alice", Pass: "wonder"}.AsMechanism(), principal: "alice"},
		{name: "SCRAM-SHA-256", user: User{"SCRAM-SHA-256", "bo,b=x", "pw"}, mechanism: scram.Auth{User: "bo,b=x", Pass: "pw"}.AsSha256Mechanism(), principal: "bo,b=x"},
		{name: "TLS", tls: client, principal: "O=Acme Co"},
		{name: "TLS and SCRAM-SHA-512", tls: client, user: User{"SCRAM-SHA-512", "carol", "pw"}, mechanism: scram.Auth{User: "carol", Pass: "pw"}.AsSha512Mechanism(), principal: "carol"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			opts := []Option{Brokers(2), Topics(4, "orders"), Policy(nil)}
			kopts := append([]kgo.Opt{kgo.ConsumeTopics("orders"), kgo.ClientID("app")}, tt.kopts...)
			if tt.mechanism != nil {
				opts = append(opts, SASL(tt.user))
				kopts = append(kopts, kgo.SASL(tt.mechanism))
			}
			if tt.tls != nil {
				opts = append(opts, TLS(server))
			}
			b := startBroker(t, opts...)
			if tt.tls != nil {
				kopts = append(kopts, kgo.Dialer(b.dialTLS(tt.tls)))
			}
			cl := b.newClient(t, kopts...)

			const records, pushes = 500, 50
			var work sync.WaitGroup
			work.Go(func() {
				for range pushes {
					_, err := cl.Request(t.Context(), pushRequest(t, stringEntry("client.id", "app")))
					assert.NoError(t, err)
				}
			})
			for i := range records {
				cl.Produce(t.Context(), &kgo.Record{Topic: "orders", Partition: int32(i % 4), Value: fmt.Append(nil, i)}, nil)
			}
			got := make(map[string]bool)
			for len(got) < records {
				fetches := cl.PollFetches(t.Context())
				require.NoError(t, fetches.Err())
				fetches.EachRecord(func(r *kgo.Record) { got[string(r.Value)] = true })
			}
			work.Wait()
			require.Len(t, b.Pushes(), pushes)
			p := b.Pushes()[0].Context
			assert.Equal(t, []string{tt.principal, "app", "kgo"}, []string{p.Principal, p.ClientID, p.SoftwareName})
		})
	}
}

func TestPipelinedRequestsAreAnsweredInOrder(t *testing.T) {
	b := startBroker(t, Topics(1, "orders"), Policy(nil))
	conn := b.dial(t, 0)
	var frames []byte
	f := new(kmsg.RequestFormatter)
	noAck := withVersion(kmsg.NewPtrProduceRequest(), 11)
	for _, req := range []kmsg.Request{withVersion(kmsg.NewPtrMetadataRequest(), 12), pushRequest(t), noAck, pushRequest(t), apiVersions()} {
		frames = f.AppendRequest(frames, req, int32(req.Key()))
	}
	for part := range slices.Chunk(frames, 5) {
		_, err := conn.Write(part)
		require.NoError(t, err)
	}
	for _, req := range []kmsg.Request{withVersion(kmsg.NewPtrMetadataRequest(), 12), pushRequest(t), pushRequest(t), apiVersions()} {
		receive[kmsg.Response](conn, req)
	}
}
