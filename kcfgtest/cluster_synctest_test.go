//go:build synctests

package kcfgtest_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
)

func TestClusterWorksInVirtualTime(t *testing.T) { synctest.Test(t, checkReportAndOverride) }

func TestConcurrentCallsDoNotStopVirtualTime(t *testing.T) { synctest.Test(t, useConcurrently) }

func TestClusterAcceptsTheNameOfASubtestAsATopicsPrefix(t *testing.T) {
	t.Run("with a slash", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := kcfgtest.New(t)
			cl, err := client.New(c.Opts(kgo.ClientID("orders"), kgo.DisableIdempotentWrite()), client.TopicsPrefix(t.Name()))
			require.NoError(t, err)
			defer cl.Close()
			assert.Equal(t, "1", c.Override(cl.Client, "acks", "1").Value)
			assert.Equal(t, "orders", c.Report(cl.Client).ClientID)
		})
	})
}
