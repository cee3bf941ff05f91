package serve

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
)

// BenchmarkTenThousandClients measures the cost of processing one read of the cluster, and of serving each
// page.
func BenchmarkTenThousandClients(b *testing.B) {
	reader := newLargeReader(b, 10_000)
	all, _ := simulateFleet(10_000, time.Now())
	read := func() {
		reader.teams[0].update(admin.Reports{Clients: all}, reader.teams[0].overrides, nil, reader.rules, time.Now())
		reader.rebuildModel(b.Context())
	}
	read()
	b.Run("read", func(b *testing.B) {
		for i := range b.N {
			for j := range 66 { // the reports that arrive in one readInterval, at 33 a second
				all[(i*66+j)%len(all)].At = time.Now()
			}
			read()
		}
	})
	h := newHandler(reader)
	for _, path := range []string{"/", "/applications", "/applications?q=orders", "/applications?q=acks+%3D%3D+%221%22", "/keys", "/key?key=acks", "/groups", "/metrics",
		"/changes?since=" + reader.snapshots[0].Day(), "/history", "/topics", "/application?id=" + all[0].ClientID} {
		b.Run(path, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, http.NoBody))
				require.Equal(b, http.StatusOK, w.Code)
			}
		})
	}
}
