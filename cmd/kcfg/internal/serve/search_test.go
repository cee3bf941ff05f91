package serve

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAnInvalidConditionFindsTheApplicationsWithItsWords(t *testing.T) {
	var all admin.Reports
	for _, name := range []string{"checkout", `say "hi"`, "R and D", "Yahoo! feed", "standard-reader", "orders-notifier", "search-in-mail"} {
		r := newReport(name, "kgo", pushconfig.Producer, nil)
		r.ApplicationName, r.Host = name, "web"
		all.Clients = append(all.Clients, r)
	}
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}}
	reader.teams[0].update(all, admin.Overrides{}, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	for q, want := range map[string]string{
		"checkout": "checkout", `"checkout"`: "checkout", `say "hi"`: `say "hi"`, "R and D": "R and D", "yahoo!": "Yahoo! feed",
		`say "bye"`: "", "acks=1": "", `"faling" in overrides`: "",
		"not orders": "", "orders or notifier": "", "search in mail": "search-in-mail",
	} {
		found, err := reader.latest.Load().search(httptest.NewRequest(http.MethodGet, "/?q="+url.QueryEscape(q), http.NoBody))
		if want == "" {
			assert.Regexp(t, "^no client has these words, .*column", err, q)
		} else if assert.NoError(t, err, q) && assert.Len(t, found, 1, q) {
			assert.Equal(t, want, found[0].ApplicationName)
		}
	}
}
