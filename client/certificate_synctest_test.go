//go:build synctests

package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// mutualTLSCluster is set up, and requires a client certificate.
type mutualTLSCluster struct {
	*testcluster.Cluster
	ca, valid *tls.Certificate
	roots     *x509.CertPool
	presented atomic.Pointer[tls.Certificate] // by new connections
}

func newMutualTLSCluster(t *testing.T) *mutualTLSCluster {
	t.Helper()
	c := &mutualTLSCluster{ca: testcluster.Certificate(t, nil, time.Hour), roots: x509.NewCertPool()}
	c.roots.AddCert(c.ca.Leaf)
	c.valid = testcluster.Certificate(t, c.ca, time.Hour)
	c.presented.Store(c.valid)
	server := &tls.Config{Certificates: []tls.Certificate{*c.valid}, ClientCAs: c.roots, ClientAuth: tls.RequireAndVerifyClientCert}
	c.Cluster = testcluster.New(t, kfake.TLS(server))
	c.Admin = adminOf(t, c.PlainClient(c.dialer(c.config(tls.VersionTLS13))))
	c.Setup(admin.Setup{})
	return c
}

func (c *mutualTLSCluster) config(version uint16) *tls.Config {
	return &tls.Config{
		RootCAs: c.roots, ServerName: "127.0.0.1", MaxVersion: version,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.presented.Load(), nil },
	}
}

// dialer shakes hands during the dial, as kgo.DialTLSConfig does. That option cannot use the cluster's network.
func (c *mutualTLSCluster) dialer(config *tls.Config) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		plain, err := c.Dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		conn := tls.Client(plain, config)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = plain.Close()
			return nil, err
		}
		return conn, nil
	})
}

// connectErrors starts a client that cannot connect, and returns its error from each place, before and after its first sync.
func (c *mutualTLSCluster) connectErrors(kopts ...kgo.Opt) (*client.Client, map[string]error) {
	t := c.T
	t.Helper()
	var failures failedCalls
	cl := c.Client(kopts, client.Principal("CN=orders"), failures.option())
	require.Error(t, cl.Ping(t.Context()))
	time.Sleep(time.Second)
	early := cl.Status()
	errs := syncErrors(t, cl, &failures)
	errs["early Failed"], errs["early Err"], errs["early PollErr"] = failures.all()[0], early.Err, early.PollErr
	errs["WaitForOverrides"] = waitForOverrides(t, cl, time.Minute)
	errs["awaited PollErr"] = cl.Status().PollErr
	return cl, errs
}

func assertRefusedCertificate(t *testing.T, err error, place string) {
	t.Helper()
	if denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err); assert.True(t, ok, "%s: %v", place, err) {
		assert.Empty(t, denied.Operation, place)
		assert.ErrorContains(t, denied, "refused the credentials", place)
	}
	assert.ErrorContains(t, err, "certificate", place)
	assert.NotErrorAs(t, err, new(*kerr.Error), place)
	assert.False(t, cfgerrors.Retriable(err), place)
}

func TestARefusedCertificateIsAnAuthorizationErrorEverywhere(t *testing.T) {
	for _, tt := range []struct {
		certificate string
		version     uint16
	}{
		{"expired", tls.VersionTLS12}, {"foreign", tls.VersionTLS12},
		{"expired", tls.VersionTLS13}, {"foreign", tls.VersionTLS13}, {"missing", tls.VersionTLS13},
	} {
		for _, deadSeed := range []int{-1, 0, 2} {
			synctest.Test(t, func(t *testing.T) {
				captureSlog(t)
				c := newMutualTLSCluster(t)
				c.presented.Store(map[string]*tls.Certificate{
					"expired": testcluster.Certificate(t, c.ca, -time.Hour), "foreign": testcluster.Certificate(t, nil, time.Hour), "missing": {},
				}[tt.certificate])
				seeds := c.ListenAddrs()
				if deadSeed >= 0 {
					seeds[deadSeed] = "127.0.0.1:1"
				}
				cl, errs := c.connectErrors(kgo.SeedBrokers(seeds...), c.dialer(c.config(tt.version)))
				for place, err := range errs {
					assertRefusedCertificate(t, err, fmt.Sprintf("%s in %s, dead seed %d: %s", tt.certificate, tls.VersionName(tt.version), deadSeed, place))
				}

				c.presented.Store(c.valid)
				require.NoError(t, waitForOverrides(t, cl, 5*minute))
			})
		}
	}
}

func TestOtherFailuresOfTLSAreNoAuthorizationError(t *testing.T) {
	for want, spoil := range map[string]func(*tls.Config){
		"handshake failure":                       func(c *tls.Config) { c.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256} },
		"certificate signed by unknown authority": func(c *tls.Config) { c.RootCAs = x509.NewCertPool() },
	} {
		synctest.Test(t, func(t *testing.T) {
			captureSlog(t)
			c := newMutualTLSCluster(t)
			config := c.config(tls.VersionTLS12)
			spoil(config)
			_, errs := c.connectErrors(c.dialer(config))
			for place, err := range errs {
				assert.ErrorContains(t, err, want, place)
				assert.NotErrorAs(t, err, new(*cfgerrors.AuthorizationError), place)
			}
		})
	}
}

func TestARunningReporterLearnsThatItsCertificateHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMutualTLSCluster(t)
		var failures failedCalls
		reporter := client.NewReporter(client.Principal("CN=orders"), failures.option())
		cl := client.From(c.PlainClient(c.dialer(c.config(tls.VersionTLS13)), kgo.WithHooks(reporter)))
		require.NoError(t, cl.Ping(t.Context()))
		require.NoError(t, cl.Refresh(t.Context()))

		c.presented.Store(testcluster.Certificate(t, c.ca, -time.Hour))
		for place, err := range syncErrors(t, cl, &failures) {
			assertRefusedCertificate(t, err, place)
		}
		c.presented.Store(c.valid)
		time.Sleep(6 * minute)
		assert.NoError(t, cl.Status().Err)
	})
}

// A permanent error would end the safe values, slow the retries, and stop the last report.
func TestAClientTreatsARefusedCertificateLikeAnOutage(t *testing.T) {
	const certificateUnknown = 46
	synctest.Test(t, func(t *testing.T) {
		warnings := countWarnings(t, cannotPoll)
		c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
		c.Override(dynconfig.Acks, "all")
		acks := ordersAcks(c)
		var isRefused atomic.Bool
		cl := c.Client(append(leaderAckProducer(), kgo.ConnIdleTimeout(15*minute), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if isRefused.Load() {
				return nil, &net.OpError{Op: "remote error", Err: tls.AlertError(certificateUnknown)}
			}
			return c.Dial(ctx, network, host)
		})))
		failing := failPolls(c, kerr.KafkaStorageError, -1)
		produceOrder(t, cl)
		isRefused.Store(true) // the application's connections stay open
		time.Sleep(time.Minute)
		failing.Remove()
		for i := range 60 {
			time.Sleep(10 * time.Second)
			produceOrder(t, cl)
			require.EqualValues(t, -1, acks.Load())
			if i == 10 {
				assert.Zero(t, warnings(), "unlike a missing ACL, it warns only after an interval")
			}
		}
		require.Zero(t, cl.Status().Polled)
		assertRefusedCertificate(t, cl.Status().PollErr, "PollErr")
		assert.Equal(t, 1, warnings())

		isRefused.Store(false)
		time.Sleep(31 * time.Second)
		require.NoError(t, cl.Status().PollErr)

		isRefused.Store(true)
		require.Error(t, cl.Refresh(t.Context()))
		isRefused.Store(false)
		cl.Close()
		assert.Len(t, closedReportsOf(c), 1)
	})
}
