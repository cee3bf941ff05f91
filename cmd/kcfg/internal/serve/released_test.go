package serve

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/released"
)

func TestWhatDashboardsUseOfThePagesStays(t *testing.T) {
	f := aFeed(t)
	h := handler(f)
	now := []string{"GET /healthz", "GET /metrics"}
	for _, path := range now {
		assert.Equal(t, http.StatusOK, get(t, h, strings.TrimPrefix(path, "GET ")).Code, path)
	}
	for _, r := range routes {
		data, err := r.view(f.fleet.Load(), httptest.NewRequest(http.MethodGet, "/?key=acks&id=billing&user=svc", http.NoBody))
		require.NoError(t, err, r.Path)
		now = append(now, "GET "+r.Path)
		now = append(now, released.JSONFields("GET "+r.api()+": ", data)...)
	}
	for _, m := range selector.FindAllStringSubmatch(get(t, h, "/metrics").Body.String(), -1) {
		now = append(now, "metric "+m[1])
		for _, label := range labelIn.FindAllStringSubmatch(m[2], -1) {
			now = append(now, "metric "+m[1]+" "+label[1])
		}
	}
	released.CheckList(t, now)
}
