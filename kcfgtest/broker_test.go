package kcfgtest_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/kcfgtest"
)

// maxLinger is a policy with a limit that can be configured.
type maxLinger struct{ atomic.Int64 }

func (m *maxLinger) Configure(configs map[string]string) error {
	n, err := strconv.ParseInt(configs["max"], 10, 64)
	m.Store(n)
	return err
}

func (m *maxLinger) Process(_ context.Context, p kcfgtest.Push) error {
	for _, c := range p.Configs {
		if c.Key == "linger.ms" && c.Parsed.(int64) > m.Load() {
			return errors.New("linger.ms is too long")
		}
	}
	return nil
}

func connect(t *testing.T, b *kcfgtest.Broker, opts ...kgo.Opt) *client.Client {
	t.Helper()
	cl, err := client.New(b.Opts(opts...))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func TestPolicyRejectsAPushUntilItIsReconfigured(t *testing.T) {
	b := kcfgtest.NewBroker(t, kcfgtest.Policy(new(maxLinger)), kcfgtest.PolicyConfigs(map[string]string{"max": "5"}))
	cl := connect(t, b)
	err := cl.Refresh(t.Context())
	require.ErrorIs(t, err, kerr.InvalidConfig)
	require.ErrorContains(t, err, "linger.ms is too long")
	require.NoError(t, b.Reconfigure(map[string]string{"max": "10"}))
	require.NoError(t, cl.Refresh(t.Context()))
	assert.Len(t, b.Pushes(), 1)
}

func TestPolicyReceivesEachClientsInstanceID(t *testing.T) {
	instances := make(chan string, 2)
	b := kcfgtest.NewBroker(t, kcfgtest.Policy(kcfgtest.PolicyFunc(func(_ context.Context, p kcfgtest.Push) error {
		instances <- p.ClientInstanceID
		return nil
	})))
	for range 2 {
		cl := connect(t, b)
		require.NoError(t, cl.Refresh(t.Context()))
		assert.Equal(t, cl.Status().Instance, <-instances)
	}
}

func TestBrokerEnforcesConfiguredLimits(t *testing.T) {
	long := kgo.ClientID(strings.Repeat("n", 250))
	require.NoError(t, connect(t, kcfgtest.NewBroker(t), long).Refresh(t.Context()))
	assert.ErrorAs(t, connect(t, kcfgtest.NewBroker(t, kcfgtest.IdentifierLimits()), long).Refresh(t.Context()), new(*cfgerrors.IdentifierTooLargeError))
	assert.ErrorAs(t, connect(t, kcfgtest.NewBroker(t, kcfgtest.MaxConfigBytes(10))).Refresh(t.Context()), new(*cfgerrors.ConfigTooLargeError))
}
