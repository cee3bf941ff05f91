package integration_test

import (
	"crypto/tls"
	"encoding/pem"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// This test starts a broker of its own, because the shared cluster asks for no client certificate.
func TestKafkaRefusesACertificateWithAnAuthorizationError(t *testing.T) {
	if kafka == nil || kafka.Version() != kafkatest.DefaultVersion {
		t.Skip("needs the default version of Kafka: set REQUIRE_KAFKA=1")
	}
	t.Parallel()
	ca := testcluster.Certificate(t, nil, time.Hour)
	broker, err := kafkatest.Start(t.Context(), kafkatest.Options{Nodes: 1, Config: map[string]string{
		"listener.name.ssl.ssl.client.auth":             "required",
		"listener.name.ssl.ssl.truststore.type":         "PEM",
		"listener.name.ssl.ssl.truststore.certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw})),
	}})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, broker.Close()) })

	var s stage
	newClient := func(certificate *tls.Certificate, version uint16) observed {
		config := broker.TLSConfig()
		config.MaxVersion = version
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil }
		return s.newClient(t, []kgo.Opt{kgo.SeedBrokers(broker.SSLAddrs()...), kgo.DialTLSConfig(config)}, client.Principal("CN=orders"))
	}
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		require.NoError(t, newClient(testcluster.Certificate(t, ca, time.Hour), version).Ping(t.Context()))
		for name, certificate := range map[string]*tls.Certificate{
			"expired": testcluster.Certificate(t, ca, -time.Hour), "foreign": testcluster.Certificate(t, nil, time.Hour), "missing": {},
		} {
			const want = "AuthorizationError()"
			cl := newClient(certificate, version)
			err := cl.Refresh(t.Context())
			assert.Equal(t, want, s.matches(err), "%s in %s: %v", name, tls.VersionName(version), err)
			s.assertFailure(t, cl, want)
			cl.Close()
		}
	}
}
