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

func TestReleasedRoutesFieldsAndMetricsStillExist(t *testing.T) {
	reader := newSmallReader(t)
	h := newHandler(reader)
	names := []string{"GET /healthz", "GET /metrics"}
	for _, path := range names {
		assert.Equal(t, http.StatusOK, get(t, h, strings.TrimPrefix(path, "GET ")).Code, path)
	}
	for _, r := range routes {
		data, err := r.view(reader.latest.Load(), httptest.NewRequest(http.MethodGet, "/?key=acks&id=billing&user=svc", http.NoBody))
		require.NoError(t, err, r.Path)
		names = append(names, "GET "+r.Path)
		names = append(names, released.JSONFields("GET "+r.apiPath()+": ", data)...)
	}
	for _, m := range selector.FindAllStringSubmatch(get(t, h, "/metrics").Body.String(), -1) {
		names = append(names, "metric "+m[1])
		for _, label := range labelMatcher.FindAllStringSubmatch(m[2], -1) {
			names = append(names, "metric "+m[1]+" "+label[1])
		}
	}
	released.CheckList(t, names)
}
