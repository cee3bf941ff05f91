package client_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestApplicationNamesAreFilteredAndBounded(t *testing.T) {
	cluster := kcfgtest.New(t)
	longest := strings.Repeat("a", pushconfig.MaxApplicationName)
	for name, want := range map[string]string{longest: longest, longest + "a": "", "password=hunter2": ""} {
		var log strings.Builder
		logger := kgo.BasicLogger(&log, kgo.LogLevelWarn, nil)
		cl, err := client.New(cluster.Opts(), client.ApplicationName(name), client.WithLogger(logger))
		require.NoError(t, err)
		require.NoError(t, cl.Ping(t.Context()))
		report := *cluster.Report(cl.Client)
		cl.Close()
		assert.Equal(t, want, report.ApplicationName)
		assert.Equal(t, want == "", strings.Contains(log.String(), "ApplicationName"))
		assert.NotContains(t, log.String(), name)

		// Readers apply the same filter to the reports of other writers.
		report.ApplicationName = name
		report.MainClass = name
		encoded, err := json.Marshal(report)
		require.NoError(t, err)
		parsed, err := pushconfig.ParseReport(encoded)
		require.NoError(t, err)
		assert.Equal(t, want, parsed.ApplicationName)
		assert.Equal(t, want, parsed.MainClass)
	}
}
