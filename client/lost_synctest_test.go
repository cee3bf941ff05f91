//go:build synctests

package client_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests show that a client does not go without its overrides in silence.

const (
	cannotPoll     = "a client cannot poll for overrides"
	refusesAcks    = "a client refuses the override acks=all"
	failedSelfTest = "unsupported franz-go version; this client only reports"
	hasMistake     = "the client runs in spite of a mistake"
)

// countWarnings returns a function that counts the warnings that slog has received since its last call. All must start
// with msg.
func countWarnings(t *testing.T, msg string) func() int {
	t.Helper()
	logged := captureSlog(t)
	return func() int {
		t.Helper()
		synctest.Wait()
		defer logged.Reset()
		n := strings.Count(logged.String(), `WARN msg="kcfg: `+msg)
		assert.Equal(t, n, strings.Count(logged.String(), "\n"), logged)
		return n
	}
}

func TestNewFailsAfterAFailedSelfTestOnlyIfAnOverrideCouldRaiseAcks(t *testing.T) {
	for name, tt := range map[string]struct {
		kopts []kgo.Opt
		opts  []client.Option
		fails bool
	}{
		"acks=1":             {leaderAckProducer(), nil, true},
		"acks=1, more keys":  {leaderAckProducer(), []client.Option{client.AlsoAcceptOverrides(dynconfig.CompressionType)}, true},
		"acks=1, no keys":    {leaderAckProducer(), []client.Option{client.AcceptOverrides()}, false},
		"acks=1, other keys": {leaderAckProducer(), []client.Option{client.AcceptOverrides(dynconfig.CompressionType)}, false},
		"acks=all":           {[]kgo.Opt{kgo.DisableIdempotentWrite()}, nil, false},
		"acks=0":             {[]kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}, nil, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			warnings := countWarnings(t, failedSelfTest)
			p, err := client.NewPluginAfterSelfTest(failSelfTest, testcluster.New(t).Opts(tt.kopts...), tt.opts...)
			require.NoError(t, err, name)
			cl, err := client.NewFromPlugin(p)
			if tt.fails {
				require.ErrorIs(t, err, errSelfTest, name)
				assert.Regexp(t, `^kcfg: .*another version.*acks=all.*AcceptOverrides\(\).*timeout, retry`, err, name)
				assert.Zero(t, warnings(), name)
				return
			}
			require.NoError(t, err, name)
			cl.Close()
			assert.Equal(t, 1, warnings(), name)
		})
	}
}

func TestAPluginLogsOnceThatItCannotRaiseAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := countWarnings(t, hasMistake)
		c := testcluster.New(t)
		p, err := client.NewPluginAfterSelfTest(failSelfTest, leaderAckProducer())
		require.NoError(t, err)
		for range 2 {
			require.ErrorContains(t, client.From(c.PlainClient(p.Opts()...)).Status().Err, "would send acks=1")
		}
		assert.Equal(t, 1, warnings())
	})
}

func TestAProcessWarnsOfAFailedSelfTestOnceAnHour(t *testing.T) {
	for msg, kopts := range map[string][]kgo.Opt{failedSelfTest: nil, hasMistake: leaderAckProducer()} {
		synctest.Test(t, func(t *testing.T) {
			warnings := countWarnings(t, msg)
			c := testcluster.New(t)
			for range 12 {
				p, err := client.NewPluginAfterSelfTest(failSelfTest, kopts)
				require.NoError(t, err)
				c.PlainClient(p.Opts()...).Close()
				time.Sleep(10 * minute)
			}
			assert.Equal(t, 2, warnings(), msg)
		})
	}
}

func TestAlsoAcceptOverridesKeepsAStoredAcksAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.Acks, "all")
		c.Override(dynconfig.CompressionType, "lz4")
		acks := ordersAcks(c)
		before := c.Client(leaderAckProducer())
		require.NoError(t, before.Refresh(t.Context()))
		o, _ := before.Status().Override(dynconfig.CompressionType)
		assert.Contains(t, o.Reason, `client.AlsoAcceptOverrides("compression.type")`)
		assert.Contains(t, c.Reports("kgo")[0].Overrides, o)

		cl := c.Client(leaderAckProducer(), client.AlsoAcceptOverrides("compression.type"))
		produceOrder(t, cl)
		assert.EqualValues(t, -1, acks.Load())
		o, _ = cl.Status().Override(dynconfig.CompressionType)
		assert.NotEqual(t, pushconfig.Refused, o.State)
		assert.Equal(t, "lz4", o.Value)
	})
}

func TestAlsoAcceptOverridesAddsToAnyList(t *testing.T) {
	type opts = []client.Option
	const acks, codec, size = dynconfig.Acks, dynconfig.CompressionType, dynconfig.FetchMaxBytes
	only, also := client.AcceptOverrides, client.AlsoAcceptOverrides
	for name, tt := range map[string]struct {
		inherited, own opts
		want           []string
	}{
		"the defaults":        {nil, opts{also(codec), also(size, codec)}, append(dynconfig.Keys(), codec, size)},
		"an earlier list":     {nil, opts{only(acks), also(codec)}, []string{acks, codec}},
		"a later list":        {nil, opts{also(codec), only(acks)}, []string{acks, codec}},
		"an inherited list":   {opts{only(acks), also(size)}, opts{also(codec)}, []string{acks, codec, size}},
		"inherited additions": {opts{also(codec)}, nil, append(dynconfig.Keys(), codec)},
		"a list of its own":   {opts{also(codec)}, opts{only(acks)}, []string{acks}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			cl, err := client.New(c.Client(nil, tt.inherited...).Opts(), tt.own...)
			require.NoError(t, err, name)
			defer cl.Close()
			require.NoError(t, cl.Refresh(t.Context()), name)
			assert.ElementsMatch(t, tt.want, c.Reports("kgo")[0].Accepts, name)
		})
	}
	_, err := client.New(nil, also("linger.ms"))
	require.ErrorContains(t, err, `AlsoAcceptOverrides("linger.ms")`)
}

func TestASASLNameWinsOverPrincipalAnonymous(t *testing.T) {
	for mechanism, login := range map[string]kgo.Opt{
		"PLAIN":         kgo.SASL(plain.Auth{User: "alice", Pass: "pass"}.AsMechanism()),
		"SCRAM-SHA-256": kgo.SASL(scram.Auth{User: "alice", Pass: "pass"}.AsSha256Mechanism()),
	} {
		for principal, want := range map[string]string{"ANONYMOUS": "alice", "User:ANONYMOUS": "alice", "bob": "bob"} {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, kfake.EnableSASL(), kfake.Superuser(mechanism, "alice", "pass"))
				c.Admin = adminOf(t, c.PlainClient(login))
				c.Setup(admin.Setup{}).Alter(setAlteration(dynconfig.User(want), dynconfig.Acks, "all"))
				acks := ordersAcks(c)
				cl := c.Client(append(leaderAckProducer(), login), client.Principal(principal))
				require.NoError(t, cl.Refresh(t.Context()))
				produceOrder(t, cl)
				assert.EqualValues(t, -1, acks.Load(), principal)
				assert.Equal(t, want, c.Reports("kgo")[0].User, principal)
			})
		}
	}
}

func TestAProcessWarnsOnceAnHourAfterPollsHaveFailedForAnInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := countWarnings(t, cannotPoll)
		c := testcluster.New(t).Setup(admin.Setup{})
		for range 3 {
			require.NoError(t, c.Client(nil).Refresh(t.Context()))
		}
		for range 5 { // outages that each end within an interval
			c.Unreachable.Store(true)
			time.Sleep(4 * minute)
			c.Unreachable.Store(false)
			time.Sleep(12 * minute)
		}
		assert.Zero(t, warnings())

		fault := failPolls(c, kerr.KafkaStorageError, 1<<30)
		time.Sleep(16 * minute)
		assert.Equal(t, 1, warnings())
		time.Sleep(time.Hour)
		assert.Equal(t, 1, warnings())
		fault.Remove()
		time.Sleep(3 * time.Hour)
		assert.Zero(t, warnings())
	})
}

func TestADeniedPollWarnsAtOnce(t *testing.T) {
	for _, isRevoked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			warnings := countWarnings(t, cannotPoll)
			c := newSecuredCluster(t)
			c.Setup(admin.Setup{})
			c.setACL(reportsTopic, true)
			cl := c.Client(c.appOpts())
			if isRevoked {
				c.setACL(overridesTopic, true)
				require.NoError(t, cl.Refresh(t.Context()))
				c.setACL(overridesTopic, false)
			}
			for range 2 {
				require.ErrorContains(t, cl.Refresh(t.Context()), "Read")
			}
			assert.Equal(t, 1, warnings())
		})
	}
}

func TestAClusterWithoutOverridesCausesNoWarningEvenInAnOutage(t *testing.T) {
	for _, reportsOnly := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			warnings := countWarnings(t, cannotPoll)
			c := testcluster.New(t)
			if reportsOnly {
				c.Setup(admin.Setup{ReportsOnly: true})
			}
			produceOrder(t, c.Client(leaderAckProducer()))
			time.Sleep(time.Hour)
			c.Unreachable.Store(true)
			time.Sleep(2 * time.Hour)
			c.Unreachable.Store(false)
			assert.Zero(t, warnings())

			failPolls(c.Setup(admin.Setup{}), kerr.KafkaStorageError, 1<<30)
			time.Sleep(20 * minute)
			assert.Equal(t, 1, warnings(), "the cluster has overrides now")
		})
	}
}

func TestAProcessWarnsOnceAnHourWhileAClientRefusesAcksAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := countWarnings(t, refusesAcks)
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.Acks, "all")
		onlyCodec := client.AcceptOverrides(dynconfig.CompressionType)
		produceOrder(t, c.Client(nil, onlyCodec))
		var own warningCounter
		produceOrder(t, c.Client(append(leaderAckProducer(), kgo.WithLogger(&own)), onlyCodec))
		time.Sleep(minute)
		assert.Zero(t, warnings(), "one client has acks=all anyway, and the other has a logger")
		assert.EqualValues(t, 1, own.Load())

		for range 2 {
			produceOrder(t, c.Client(leaderAckProducer(), onlyCodec))
		}
		time.Sleep(minute)
		assert.Equal(t, 1, warnings())
		time.Sleep(90 * minute)
		assert.Equal(t, 1, warnings())
		c.Override(dynconfig.Acks, "")
		time.Sleep(2 * time.Hour)
		assert.Zero(t, warnings())
	})
}
