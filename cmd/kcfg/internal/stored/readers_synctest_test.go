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
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

// The sample has a client's two reports and its tombstone. A reader does not fetch the offsets that a record replaces,
// which shows only if they hold the report of another client.
func TestStoredTombstonesAndRecordHeadersKeepTheirMeaning(t *testing.T) {
	own, other := readRecords(t, "deregistered-40868f9"), readRecords(t, "reports-40868f9")[0]
	for name, c := range map[string]struct {
		records           []*kgo.Record
		receipts, another int
	}{
		"both clients are listed":        {[]*kgo.Record{other, own[0]}, 1, 1},
		"a tombstone deregisters":        {own, 0, 0},
		"a report replaces an offset":    {[]*kgo.Record{other, own[1]}, 1, 0},
		"a tombstone replaces an offset": {[]*kgo.Record{other, own[0], own[2]}, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := testcluster.New(t).Setup(admin.Setup{Interval: time.Minute})
			cl := cluster.PlainClient(kgo.DefaultProduceTopic("_kcfg_clients"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			for _, r := range c.records {
				time.Sleep(90 * time.Second) // a reader fetches all of the last interval
				require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers}).FirstErr())
			}
			assert.Len(t, cluster.Reports("receipts"), c.receipts, name)
			assert.Len(t, cluster.Reports("orders-api"), c.another, name)
		})
	}
}

func TestStoredDailySnapshotsAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(minute(0))) // Load ignores the files of later days
		store := snapshot.DailyStore{Dir: "testdata/snapshots-40868f9"}
		require.NoError(t, store.Load())
		require.Len(t, store.All, 1)
		assert.Equal(t, "2027-01-04", store.All[0].Day())
	})
}
