package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
)

// This file runs the Prometheus collector of docs/go-client-reference.md. It is in the command's module, so that the library
// does not depend on Prometheus.

var (
	effectiveDesc = prometheus.NewDesc("kafka_client_config_info", "An effective value.", []string{"key", "value"}, nil)
	overrideDesc  = prometheus.NewDesc("kafka_client_override_info", "The state of an override.", []string{"key", "state"}, nil)
	polledDesc    = prometheus.NewDesc("kafka_client_last_poll_timestamp_seconds", "The last poll for overrides.", nil, nil)
	errDesc       = prometheus.NewDesc("kafka_client_sync_error", "1 if Status.Err is set.", nil, nil)
	pollErrDesc   = prometheus.NewDesc("kafka_client_poll_error", "1 if Status.PollErr is set.", nil, nil)
)

type kcfgCollector struct{ cl *client.Client }

func (kcfgCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- effectiveDesc
	ch <- overrideDesc
	ch <- polledDesc
	ch <- errDesc
	ch <- pollErrDesc
}

func (c kcfgCollector) Collect(ch chan<- prometheus.Metric) {
	status := c.cl.Status()
	for key, value := range status.Effective {
		ch <- prometheus.MustNewConstMetric(effectiveDesc, prometheus.GaugeValue, 1, key, value)
	}
	for _, o := range status.Overrides {
		ch <- prometheus.MustNewConstMetric(overrideDesc, prometheus.GaugeValue, 1, o.Key, string(o.State))
	}
	if !status.Polled.IsZero() {
		ch <- prometheus.MustNewConstMetric(polledDesc, prometheus.GaugeValue, float64(status.Polled.Unix()))
	}
	for desc, err := range map[*prometheus.Desc]error{errDesc: status.Err, pollErrDesc: status.PollErr} {
		value := 0.0
		if err != nil {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value)
	}
}

func TestTheManualShowsThisCollector(t *testing.T) {
	page, err := os.ReadFile("../../docs/go-client-reference.md")
	require.NoError(t, err)
	_, block, found := strings.Cut(string(page), "client_golang/prometheus\"\n\n")
	require.True(t, found)
	block, _, _ = strings.Cut(block, "```")
	source, err := os.ReadFile("collector_test.go")
	require.NoError(t, err)
	assert.Contains(t, string(source), "\n\n"+block+"\nfunc Test")
}

func TestTheCollectorExportsEachClient(t *testing.T) {
	c := kcfgtest.New(t)
	registry := prometheus.NewPedanticRegistry()
	register := func(id string) *kgo.Client {
		cl, err := client.New(c.Opts(kgo.ClientID(id), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()))
		require.NoError(t, err)
		t.Cleanup(cl.Close)
		prometheus.WrapRegistererWith(prometheus.Labels{"client_id": id}, registry).MustRegister(kcfgCollector{cl})
		return cl.Client
	}
	register("unused")
	canary := register("canary")
	c.Override(canary, "acks", "all")
	require.NoError(t, canary.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	c.Report(canary)

	page := scrape(t, registry)
	for _, want := range []string{
		`kafka_client_config_info{client_id="canary",key="acks",value="all"} 1`,
		`kafka_client_config_info{client_id="unused",key="acks",value="1"} 1`,
		`kafka_client_override_info{client_id="canary",key="acks",state="applied"} 1`,
		`kafka_client_last_poll_timestamp_seconds{client_id="canary"} `,
	} {
		assert.Contains(t, page, want)
	}
	assert.NotContains(t, page, `seconds{client_id="unused"}`)
}

func TestTheCollectorTellsAFailedReportFromAFailedPoll(t *testing.T) {
	for name, tt := range map[string]struct {
		stage        func(*kcfgtest.Cluster)
		err, pollErr string
	}{
		"healthy":       {func(*kcfgtest.Cluster) {}, "0", "0"},
		"cannot report": {func(c *kcfgtest.Cluster) { c.Deny("_kcfg_clients") }, "1", "0"},
		"cannot sync":   {func(c *kcfgtest.Cluster) { c.FailSyncs(true) }, "1", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			c := kcfgtest.New(t)
			tt.stage(c)
			cl, err := client.New(c.Opts())
			require.NoError(t, err)
			defer cl.Close()
			_ = cl.Refresh(t.Context()) // the gauges show its error
			registry := prometheus.NewPedanticRegistry()
			registry.MustRegister(kcfgCollector{cl})

			page := scrape(t, registry)
			assert.Contains(t, page, "\nkafka_client_sync_error "+tt.err+"\n")
			assert.Contains(t, page, "\nkafka_client_poll_error "+tt.pollErr+"\n")
		})
	}
}

func scrape(t *testing.T, registry *prometheus.Registry) string {
	t.Helper()
	page := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", http.NoBody))
	return page.Body.String()
}
