package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlyATLSBrokerThatAcceptsNoConnectionIsBlamedOnAdvertisedListeners(t *testing.T) {
	ca := issueCert(t, nil)
	leaf := issueCert(t, ca, net.IPv4(127, 0, 0, 1))
	var isSlow atomic.Bool
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(&tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if isSlow.Load() {
			<-t.Context().Done()
		}
		return &tls.Certificate{Certificate: [][]byte{leaf.cert.Raw}, PrivateKey: leaf.key}, nil
	}}))
	require.NoError(t, err)
	defer c.Close()
	roots := x509.NewCertPool()
	roots.AddCert(ca.cert)
	cl, err := Open(t.Context(), []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.DialTLSConfig(&tls.Config{RootCAs: roots})})
	require.NoError(t, err)
	defer cl.Close()

	isSlow.Store(true)
	assert.Equal(t, context.DeadlineExceeded, WithAdvertisedHint(t.Context(), cl, context.DeadlineExceeded))
	c.Close()
	assert.ErrorContains(t, WithAdvertisedHint(t.Context(), cl, context.DeadlineExceeded), "advertised.listeners")
}
