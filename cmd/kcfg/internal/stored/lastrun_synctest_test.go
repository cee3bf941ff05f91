//go:build synctests

package stored

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// The sample has the copy of a closed report, and then that report. Compaction leaves only the copy.
func TestStoredCopiesStandForTheLastRun(t *testing.T) {
	for _, n := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			cluster := testcluster.New(t).Setup(admin.Setup{})
			cl := cluster.PlainClient(kgo.DefaultProduceTopic("_kcfg_clients"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			require.NoError(t, cl.ProduceSync(t.Context(), readRecords(t, "reports-lastrun")[:n]...).FirstErr())
			time.Sleep(30 * time.Minute)
			reports, err := cluster.Admin.ReportsWithPast(t.Context())
			require.NoError(t, err)
			require.Len(t, reports.Closed, 1)
			assert.Equal(t, readReports(t, "reports-lastrun")[n-1], reports.Closed[0].Report)
		})
	}
}
