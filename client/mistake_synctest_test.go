//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"log"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/sensitive"
)

var (
	withOAuth       = kgo.SASL(oauth.Auth{Token: "made-up"}.AsMechanism())
	withCertificate = kgo.DialTLSConfig(certificateConfig())
	withTLSDialer   = kgo.Dialer((&tls.Dialer{Config: new(tls.Config)}).DialContext)
)

func certificateConfig() *tls.Config { return &tls.Config{Certificates: make([]tls.Certificate, 1)} }

// lockedBuffer lets a test read a log that a client still writes to. synctest.Wait orders only the earlier writes.
type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func (b *lockedBuffer) Reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.buf.Reset()
}

// captureSlog collects what slog.Default logs until the test ends.
func captureSlog(t *testing.T) *lockedBuffer {
	t.Helper()
	out, before, writer := new(lockedBuffer), slog.Default(), log.Writer()
	slog.SetDefault(slog.New(slog.NewTextHandler(out, nil)))
	t.Cleanup(func() {
		slog.SetDefault(before)
		log.SetOutput(writer)
	})
	return out
}

func TestNewRefusesOptionsThatCannotWorkUnlessKcfgIsDisabled(t *testing.T) {
	const noUser = "client.Principal.*client.AcceptOverrides.*client.TransportRPC"
	type opts = []client.Option
	noAck := []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}
	asksForCertificate := &tls.Config{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(tls.Certificate), nil }}
	logged := captureSlog(t)
	for name, tt := range map[string]struct {
		kopts []kgo.Opt
		opts  opts
		want  string
	}{
		"OAuth":                      {[]kgo.Opt{withOAuth}, nil, noUser},
		"IAM":                        {[]kgo.Opt{kgo.SASL(aws.Auth{}.AsManagedStreamingIAMMechanism())}, nil, noUser},
		"a certificate":              {[]kgo.Opt{withCertificate}, nil, noUser},
		"a certificate's callback":   {[]kgo.Opt{kgo.DialTLSConfig(asksForCertificate)}, nil, noUser},
		"OAuth without reports":      {[]kgo.Opt{withOAuth}, opts{client.DisableConfigsPush()}, noUser},
		"OAuth and Principal":        {[]kgo.Opt{withOAuth}, opts{client.Principal("alice")}, ""},
		"OAuth, only reports":        {[]kgo.Opt{withOAuth}, opts{client.AcceptOverrides()}, ""},
		"OAuth and the RPCs":         {[]kgo.Opt{withOAuth}, opts{client.Transport(client.TransportRPC)}, ""},
		"OAuth and PLAIN":            {[]kgo.Opt{withOAuth, kgo.SASL(plain.Auth{}.AsMechanism())}, nil, ""},
		"a certificate and SCRAM":    {[]kgo.Opt{withCertificate, kgo.SASL(scram.Auth{}.AsSha512Mechanism())}, nil, ""},
		"a tls.Dialer":               {[]kgo.Opt{withTLSDialer}, nil, `Principal\("ANONYMOUS"\)`},
		"a tls.Dialer and Principal": {[]kgo.Opt{withTLSDialer}, opts{client.Principal("ANONYMOUS")}, ""},
		"a tls.Dialer and SCRAM":     {[]kgo.Opt{withTLSDialer, kgo.SASL(scram.Auth{}.AsSha512Mechanism())}, nil, ""},
		"a tls.Dialer, only reports": {[]kgo.Opt{withTLSDialer}, opts{client.AcceptOverrides()}, ""},
		"TLS alone":                  {[]kgo.Opt{kgo.DialTLS()}, nil, ""},
		"acks=1 below MinAcks":       {leaderAckProducer(), opts{client.MinAcks(client.AllISRAcks)}, "MinAcks.*kgo.RequiredAcks"},
		"acks=0 below MinAcks":       {noAck, opts{mayLowerAcks}, "MinAcks.*kgo.RequiredAcks"},
		"acks=1 at MinAcks":          {leaderAckProducer(), opts{mayLowerAcks}, ""},
		"acks=0 and no MinAcks":      {noAck, nil, ""},
		"a slash in the prefix":      {nil, opts{client.TopicsPrefix("team/")}, "TopicsPrefix.*ASCII letters"},
		"a prefix that is too long":  {nil, opts{client.TopicsPrefix(strings.Repeat("x", 229))}, "at most 228"},
		"the longest prefix":         {nil, opts{client.TopicsPrefix(strings.Repeat("x", 228))}, ""},
	} {
		for _, disabled := range []string{"false", "true"} {
			t.Setenv("KCFG_DISABLED", disabled)
			cl, err := client.New(tt.kopts, tt.opts...) // it never connects
			if tt.want != "" && disabled == "false" {
				assert.Regexp(t, "^kcfg: .*"+tt.want, err, name)
				continue
			}
			require.NoError(t, err, name)
			require.NoError(t, cl.Status().Err, name)
			cl.Close()
		}
	}
	assert.Empty(t, logged.String(), "New returns its mistakes")
}

func TestAPluginNamesAnUnknownUserBeforeAnySync(t *testing.T) {
	logged := captureSlog(t)
	synctest.Test(t, func(t *testing.T) {
		failed := make(chan error, 2)
		p, err := client.NewPlugin(nil, client.WithHooks(client.Hooks{Failed: func(_ context.Context, err error) { failed <- err }}))
		require.NoError(t, err)
		for range 2 {
			cl := client.From(newKgoClient(t, p.Opts(), []kgo.Opt{withOAuth}))
			require.ErrorIs(t, cl.Status().Err, cfgerrors.ErrNoUser)
			require.ErrorIs(t, <-failed, cfgerrors.ErrNoUser)
		}
	})
	assert.Equal(t, 1, strings.Count(logged.String(), "client.Principal"), logged)
}

func TestADeniedOverridesTopicIsAnErrorUntilReadIsGranted(t *testing.T) {
	for _, reportsOnly := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newSecuredCluster(t)
			c.Setup(admin.Setup{ReportsOnly: reportsOnly})
			c.setACL(reportsTopic, true)
			var failures atomic.Int32
			cl := c.Client(c.appOpts(), client.WithHooks(client.Hooks{Failed: func(context.Context, error) { failures.Add(1) }}))
			err := cl.Refresh(t.Context())
			require.ErrorIs(t, err, kerr.TopicAuthorizationFailed)
			require.ErrorContains(t, err, "client.AcceptOverrides() without keys")
			require.ErrorIs(t, cl.Status().Err, kerr.TopicAuthorizationFailed)
			synctest.Wait()
			assert.EqualValues(t, 1, failures.Load())
			assert.Len(t, c.Reports("app"), 1)
			require.NoError(t, c.Client(c.appOpts(), client.AcceptOverrides()).Refresh(t.Context()))

			_, err = c.Admin.GrantACLs(t.Context(), false, admin.ACLPlan{Applications: []string{"app"}, IfNoACL: admin.DenyIfNoACL})
			require.NoError(t, err)
			time.Sleep(30 * time.Second)
			assert.NoError(t, cl.Status().Err)
		})
	}
}

func TestAProcessWarnsOnceIfBrokersDenyBothTopics(t *testing.T) {
	const warning = "WARN msg=\"kcfg: brokers deny both topics"
	for _, lifetime := range []time.Duration{0, 20 * minute} {
		logged := captureSlog(t)
		synctest.Test(t, func(t *testing.T) {
			runJob(testcluster.New(t), lifetime, nil)
			c := newSecuredCluster(t)
			c.Setup(admin.Setup{})
			c.setACL(reportsTopic, true)
			runJob(c.Cluster, lifetime, c.appOpts(), client.AcceptOverrides())
			assert.Empty(t, logged.String(), "a cluster that is not set up, and a client that can report")

			c.setACL(reportsTopic, false)
			for range 3 {
				time.Sleep(minute)
				runJob(c.Cluster, lifetime, c.appOpts())
			}
		})
		assert.Equal(t, 1, strings.Count(logged.String(), warning), logged)
		assert.Equal(t, 1, strings.Count(logged.String(), "WARN"), logged)
	}
}

func TestDisabledUnderstandsWhatEnvFilesHold(t *testing.T) {
	for want, values := range map[bool][]string{
		true:  {"true", "TRUE", "1", "yes", "On", `"true"`, `'yes'`, " \"on\"\r\n"},
		false: {"", `""`, " ", "false", "0", "No", "off", `'false'`},
	} {
		for _, value := range values {
			t.Setenv("KCFG_DISABLED", value)
			cl, err := client.New(nil)
			require.NoError(t, err, value)
			assert.Equal(t, want, cl.Status().Disabled, value)
			cl.Close()
		}
	}
}

func TestAnotherValueOfDisabledFailsNewButNoReporter(t *testing.T) {
	t.Setenv("KCFG_DISABLED", "disabled")
	_, err := client.New(nil)
	require.ErrorContains(t, err, "KCFG_DISABLED")
	_, err = client.NewPlugin(nil)
	require.ErrorContains(t, err, "KCFG_DISABLED")

	logged := captureSlog(t)
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		require.NoError(t, client.From(c.PlainClient(kgo.WithHooks(client.NewReporter()))).Refresh(t.Context()))
		assert.Len(t, c.Reports("kgo"), 1)
	})
	assert.Contains(t, logged.String(), "KCFG_DISABLED")
}

func TestAReporterWithAWrongKeyReportsExactlyItsOtherKeys(t *testing.T) {
	logged := captureSlog(t)
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		r := client.NewReporter(client.PushKeys("bootstrap.server"), client.ExtraConfig("max.poll.interval.ms", "many", sensitive.String),
			client.PushOnlyKeys("acks", "linger.msec", "max.poll.interval.ms"))
		for range 2 {
			cl := client.From(c.PlainClient(kgo.WithHooks(r)))
			require.NoError(t, cl.Refresh(t.Context()))
			require.ErrorContains(t, cl.Status().Err, "linger.msec")
			assert.Empty(t, cl.Status().HeldBack)
		}
		for _, report := range c.Reports("kgo") {
			require.Len(t, report.Configs, 1)
			assert.Equal(t, "acks", report.Configs[0].Entry().Key)
		}
		assert.Len(t, c.Reports("kgo"), 2)
	})
	assert.Equal(t, 1, strings.Count(logged.String(), "linger.msec"), logged)
}

func TestAMistakeDoesNotGoToSlogIfTheClientHasALogger(t *testing.T) {
	logged := captureSlog(t)
	var own infoLog
	newKgoClient(t, []kgo.Opt{kgo.WithLogger(&own), kgo.WithHooks(client.NewReporter(client.PushKeys("typo")))}).Close()
	assert.Contains(t, strings.Join(own.lines, "\n"), "typo")
	assert.Empty(t, logged.String())
}
