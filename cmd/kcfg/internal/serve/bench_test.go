package serve

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
)

// BenchmarkTenThousandClients measures what each look at the cluster costs, and each page.
func BenchmarkTenThousandClients(b *testing.B) {
	f := aLargeFeed(b, 10_000)
	all, _ := simulated(10_000, time.Now())
	look := func() {
		f.teams[0].update(admin.Reports{Clients: all}, f.teams[0].overrides, nil, f.rules, time.Now())
		f.build(b.Context())
	}
	look()
	b.Run("look", func(b *testing.B) {
		for i := range b.N {
			for j := range 66 { // two seconds of reports
				all[(i*66+j)%len(all)].At = time.Now()
			}
			look()
		}
	})
	h := handler(f)
	for _, path := range []string{"/", "/applications", "/applications?q=orders", "/applications?q=acks+%3D%3D+%221%22", "/keys", "/key?key=acks", "/groups", "/metrics",
		"/changes?since=" + f.days[0].Day(), "/history", "/topics", "/application?id=" + all[0].ClientID} {
		b.Run(path, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, http.NoBody))
				require.Equal(b, http.StatusOK, w.Code)
			}
		})
	}
}
