//go:build synctests

package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAReportSaysHowLongAValueHasBeenPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = dynconfig.CompressionType
		p := newOverriddenProducer(t, key, "lz4")
		report := func() admin.ClientReport {
			require.NoError(t, p.Refresh(t.Context()))
			return p.cluster.Reports("orders")[0]
		}
		r := report()
		assert.InDelta(t, time.Since(r.Since).Milliseconds(), r.PendingMillis[key], 1000)

		p.cluster.Alter(admin.Alteration{Entity: dynconfig.User(r.User), Set: map[string]string{key: "zstd"}, Until: time.Now().Add(20 * minute)})
		assert.Equal(t, map[string]int64{key: 0}, report().PendingMillis)

		time.Sleep(19 * minute)
		p.takeReports()
		time.Sleep(3 * minute)
		require.Empty(t, p.takeReports(), "the trial ends between two reports")
		assert.InDelta(t, (2 * minute).Milliseconds(), report().PendingMillis[key], 1000)

		p.produceFor(time.Second)
		assert.Nil(t, report().PendingMillis)
	})
}
