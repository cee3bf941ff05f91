//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"reflect"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestAValueThatKafkaCannotParseIsWithheld(t *testing.T) {
	invalid := []sensitive.Entry{
		{Key: "workers", Value: "", Type: sensitive.Int},
		{Key: "max.poll.interval.ms", Value: " ", Type: sensitive.Int},
		{Key: "copies", Value: "many", Type: sensitive.Int},
		{Key: "bytes", Value: "2147483648", Type: sensitive.Int},
		{Key: "replicas", Value: "32768", Type: sensitive.Short},
		{Key: "offset", Value: "9223372036854775808", Type: sensitive.Long},
		{Key: "ratio", Value: "inf", Type: sensitive.Double},
		{Key: "debug", Value: "", Type: sensitive.Boolean},
		{Key: "untyped", Value: "x", Type: sensitive.Unknown},
		{Key: "mistyped", Value: "x", Type: 99},
	}
	synctest.Test(t, func(t *testing.T) {
		var log infoLog
		opts := []client.Option{client.WithLogger(&log), client.ExtraConfig("threads", "2147483647", sensitive.Int), client.ExtraConfig("note", "", sensitive.String)}
		var keys []string
		for _, e := range invalid {
			opts = append(opts, client.ExtraConfig(e.Key, e.Value, e.Type))
			keys = append(keys, e.Key)
		}
		c := newReferenceCluster(t) // it rejects the whole push for one invalid value
		cl := c.newClient(nil, opts...)
		for range 2 {
			require.NoError(t, cl.Refresh(t.Context()))
		}
		require.NoError(t, cl.Status().Err)
		assert.Subset(t, c.lastPush(), map[string]string{"threads": "2147483647", "note": ""})
		var withheld []string
		for _, h := range cl.Status().HeldBack {
			withheld = append(withheld, h.Key)
		}
		assert.ElementsMatch(t, keys, withheld)
		cl.Close()
		for _, key := range keys {
			assert.NotContains(t, c.lastPush(), key)
			assert.Equal(t, 1, strings.Count(strings.Join(log.lines, "\n"), "is not reported[key "+key+" "), key)
		}
	})
}

// stallingLog blocks on a line with the given text until release is closed. kcfg logs a state with its lock held, so that
// stops the loop.
type stallingLog struct {
	text    string
	stalled atomic.Bool
	release chan struct{}
}

func (*stallingLog) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (l *stallingLog) Log(_ kgo.LogLevel, msg string, _ ...any) {
	if strings.Contains(msg, l.text) {
		l.stalled.Store(true)
		<-l.release
	}
}

// This test takes real time, because a goroutine that waits for kcfg's lock would stop the clock of a bubble.
func TestStatusKnowsAProduceRequestWithoutTheLoop(t *testing.T) {
	leaderAck := []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()}
	for name, tt := range map[string]struct {
		kopts      []kgo.Opt
		key, value string
	}{
		"acks":                    {leaderAck, dynconfig.Acks, "all"},
		"codec":                   {nil, dynconfig.CompressionType, "zstd"},
		"consumer with acks=1":    {append(leaderAck, kgo.ConsumeTopics("orders")), dynconfig.Acks, "all"},
		"consumer with acks=all":  {[]kgo.Opt{kgo.DisableIdempotentWrite(), kgo.ConsumeTopics("orders")}, dynconfig.Acks, "1"},
		"consumer with new codec": {[]kgo.Opt{kgo.ConsumeTopics("orders")}, dynconfig.CompressionType, "zstd"},
	} {
		t.Run(name, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.Override(tt.key, tt.value)
			log := &stallingLog{text: "kcfg: override ", release: make(chan struct{})}
			defer close(log.release)
			cl := c.Client(tt.kopts, client.WithLogger(log), mayLowerAcks, client.AlsoAcceptOverrides(dynconfig.CompressionType))
			require.NoError(t, cl.Ping(t.Context()))
			require.Eventually(t, log.stalled.Load, time.Minute, time.Millisecond)
			require.NotContains(t, stateOf(cl, tt.key), "applied")

			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 1000)}).FirstErr())
			assert.Equal(t, "applied "+tt.value, stateOf(cl, tt.key))
		})
	}
}

func TestStatusSaysWhyTheClientHasNotReachedTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Unreachable.Store(true)
		consumes := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches}
		consumer, quietProducer := c.Client(consumes), c.Client(nil)
		reporter := client.From(c.PlainClient(append(consumes, kgo.WithHooks(client.NewReporter()))...))
		time.Sleep(minute)

		for _, err := range []error{consumer.Status().PollErr, consumer.Status().Err, reporter.Status().Err} {
			require.ErrorContains(t, err, "kcfg: the client has not reached the cluster: ")
			require.ErrorIs(t, err, syscall.ECONNREFUSED)
			require.ErrorAs(t, err, new(*net.OpError))
		}
		require.NoError(t, reporter.Status().PollErr, "it never polls")
		require.NoError(t, errors.Join(quietProducer.Status().PollErr, quietProducer.Status().Err))

		c.Unreachable.Store(false)
		time.Sleep(minute)
		require.NoError(t, errors.Join(consumer.Status().PollErr, consumer.Status().Err, reporter.Status().Err))
		assert.False(t, consumer.Status().Polled.IsZero())
	})
}

func TestStatusHasNoErrorForADeadSeedBesideALiveOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var dials atomic.Int64
		secondDial := make(chan struct{})
		cl := c.Client([]kgo.Opt{kgo.SeedBrokers("dead:1", "live:1"), kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			c.Unreachable.Store(dials.Add(1) == 1)
			if dials.Load() == 2 {
				<-secondDial
			}
			return c.Dial(ctx, network, c.ListenAddrs()[0])
		})})
		pinged := make(chan error)
		go func() { pinged <- cl.Ping(t.Context()) }()
		synctest.Wait()
		assert.EqualValues(t, 2, dials.Load())
		assert.NoError(t, errors.Join(cl.Status().PollErr, cl.Status().Err), "between the two seeds")
		close(secondDial)
		require.NoError(t, <-pinged)
		require.NoError(t, errors.Join(cl.Status().PollErr, cl.Status().Err))
	})
}

func TestALoggedStatusHasNoSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		cl := c.Client(nil, client.ExtraConfig("api.keys:hunter2", "", sensitive.Int), client.ExtraConfig("app.keys:hunter2", "99999999999", sensitive.Int))
		require.NoError(t, cl.Refresh(t.Context()))
		status := cl.Status()
		require.Len(t, status.HeldBack, 2)
		status.User = "postgres://alice:hunter2@db/orders"
		var logged bytes.Buffer
		require.NoError(t, json.NewEncoder(&logged).Encode(status))
		slog.New(slog.NewJSONHandler(&logged, nil)).Info("m", "status", status)
		slog.New(slog.NewTextHandler(&logged, nil)).Info("m", "status", &status)
		assert.Equal(t, 3, bytes.Count(logged.Bytes(), []byte("api.keys")))
		assert.NotContains(t, logged.String(), "hunter2")
	})
}

func TestStatusHasItsErrorsAndTransportAsText(t *testing.T) {
	status := client.Status{Instance: "i", Transport: client.TransportTopics, Err: errors.New("no route")}
	for _, value := range []any{status, &status} {
		encoded, err := json.Marshal(value)
		require.NoError(t, err)
		var fields map[string]any
		require.NoError(t, json.Unmarshal(encoded, &fields))
		assert.Subset(t, fields, map[string]any{"Instance": "i", "Transport": "topics", "Err": "no route", "PollErr": nil})
		assert.Len(t, fields, reflect.TypeFor[client.Status]().NumField())

		var asJSON, asText bytes.Buffer
		slog.New(slog.NewJSONHandler(&asJSON, nil)).Info("m", "status", value)
		assert.Contains(t, asJSON.String(), string(encoded))
		slog.New(slog.NewTextHandler(&asText, nil)).Info("m", "status", value)
		assert.Regexp(t, "Transport:topics .* Err:no route", asText.String())
	}
	encoded, err := json.Marshal(client.Status{PollErr: errors.New("denied")})
	require.NoError(t, err)
	assert.Contains(t, string(encoded), `"PollErr":"denied"`)
}

func TestStatusFirstNamesTheACLsIfBrokersDenyBothTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSecuredCluster(t)
		c.Setup(admin.Setup{})
		var log infoLog
		for prefix, want := range map[string]string{
			"":   `kcfg: the user needs Write on topic _kcfg_clients and Read on topic _kcfg_dynamic_configs, or the topics prefix "" is wrong; `,
			"a.": `kcfg: the user needs Write on topic a._kcfg_clients and Read on topic a._kcfg_dynamic_configs, or the topics prefix "a." is wrong; `,
		} {
			cl := c.Client(c.appOpts(), client.TopicsPrefix(prefix), client.WithLogger(&log))
			for _, err := range []error{cl.Refresh(t.Context()), cl.Status().Err, cl.Status().PollErr} {
				notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](err)
				require.True(t, ok, err)
				assert.True(t, notSetUp.Missing)
				assert.True(t, strings.HasPrefix(err.Error(), want), err)
				assert.NotContains(t, err.Error()+notSetUp.Error(), "restore")
			}
			cl.Close()
		}
		assert.NotContains(t, strings.Join(log.lines, "\n"), "not set up")
	})
}

// jsonLog passes kcfg's lines to slog's JSON handler, as an application's adapter does.
type jsonLog struct{ *slog.Logger }

func (jsonLog) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (l jsonLog) Log(_ kgo.LogLevel, msg string, keyvals ...any) { l.Info(msg, keyvals...) }

func TestTheLogOfACleanShutdownHasPlainKeysAndNoLostOverride(t *testing.T) {
	var out bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Alter(setAlteration(dynconfig.User("ANONYMOUS"), sessionKey, "20000", dynconfig.HeartbeatInterval, "1000"))
		cl := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders")}, client.WithLogger(jsonLog{slog.New(slog.NewJSONHandler(&out, nil))}))
		go testcluster.Poll(cl.Client)
		time.Sleep(10 * time.Second)
		require.Equal(t, "applied 20000", stateOf(cl, sessionKey))

		cl.LeaveGroup() // as Close does, but the loop certainly sees it
		synctest.Wait()
		require.Contains(t, stateOf(cl, sessionKey), "not applicable")
		cl.Close()
	})
	assert.NotContains(t, out.String(), "not applicable")
	assert.Contains(t, out.String(), `"set_for":"user","in_force":"20000"`)
	assert.Contains(t, out.String(), `"transport":"topics"`)
	for line := range strings.Lines(out.String()) {
		var fields map[string]any
		require.NoError(t, json.Unmarshal([]byte(line), &fields))
		for key := range fields {
			assert.Regexp(t, `^[a-z_]+$`, key)
		}
	}
}

func TestCallsAfterCloseMatchTheErrorsOfKcfgAndKgo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := testcluster.New(t).Client(nil)
		cl.Close()
		for _, err := range []error{cl.Refresh(t.Context()), cl.WaitForOverrides(t.Context())} {
			require.ErrorIs(t, err, cfgerrors.ErrClosed)
			require.ErrorIs(t, err, kgo.ErrClientClosed)
			require.EqualError(t, err, "kcfg: the client is closed")
		}
	})
}

func TestTheJSONOfAStatusOmitsTheLengthOfAWithheldValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := testcluster.New(t).Setup(admin.Setup{}).Client(nil, client.ExtraConfig("db.password", "hunter2", sensitive.String))
		require.NoError(t, cl.Refresh(t.Context()))
		encoded, err := json.Marshal(cl.Status())
		require.NoError(t, err)
		assert.Regexp(t, `\{"key":"db.password","type":\d,"reason":"[^"]+"\}`, string(encoded))
	})
}
