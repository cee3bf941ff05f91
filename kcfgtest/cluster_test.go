package kcfgtest_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// This test takes real time, because it checks that the cluster also works in real time.
func TestClusterReturnsReportsAndOverrideStates(t *testing.T) {
	checkReportAndOverride(t)
}

func checkReportAndOverride(t *testing.T) {
	c := kcfgtest.New(t)
	cl, err := client.New(c.Opts(kgo.ClientID("orders"), kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite()), client.MinAcks(client.LeaderAck))
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
	acks, _ := c.Report(cl.Client).Config("acks")
	assert.Equal(t, "all", acks)
	assert.Equal(t, pushconfig.Refused, c.Override(cl.Client, "acks", "0").State)
	assert.Equal(t, pushconfig.Pending, c.Override(cl.Client, "acks", "1").State)
	require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
	assert.Equal(t, pushconfig.Applied, c.Report(cl.Client).Overrides[0].State)
	assert.Zero(t, c.Override(cl.Client, "acks", ""))
}

func TestClusterSetsAnOptInOverride(t *testing.T) {
	c := kcfgtest.New(t)
	cl, err := client.New(c.Opts(), client.AcceptOverrides("compression.type"))
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.Ping(t.Context()))
	assert.Equal(t, pushconfig.Pending, c.Override(cl.Client, "compression.type", "zstd").State, "until the next batch")
}

// This test takes real time, because it looks for a race with the goroutine that publishes the states.
func TestEffectiveShowsTheAcksOfAnAcknowledgedRecord(t *testing.T) {
	c := kcfgtest.New(t)
	cl, err := client.New(c.Opts(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0)))
	require.NoError(t, err)
	defer cl.Close()
	for range 10 {
		for _, acks := range []string{"all", "1"} {
			c.Override(cl.Client, "acks", acks)
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			require.Equal(t, acks, cl.Status().Effective["acks"])
		}
	}
}

// This test takes real time, because only clusters outside of a bubble share a clock.
func TestEachClusterGetsItsOwnClosedReport(t *testing.T) {
	for range 2 {
		c := kcfgtest.New(t)
		cl, err := client.New(c.Opts())
		require.NoError(t, err)
		c.Report(cl.Client)
		cl.Close()

		operator, err := kgo.NewClient(c.Opts()...)
		require.NoError(t, err)
		t.Cleanup(operator.Close)
		adm, err := admin.New(operator)
		require.NoError(t, err)
		reports, err := adm.Reports(t.Context())
		require.NoError(t, err)
		assert.Len(t, reports.Closed, 1)
	}
}
