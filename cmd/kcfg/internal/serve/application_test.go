package serve

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func handlerFor(t *testing.T, reports admin.Reports, stored admin.Overrides, groups ...fleet.ConsumerGroup) http.Handler {
	t.Helper()
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}, groups: groups, seeds: "kafka-1:9092"}
	reader.teams[0].update(reports, stored, nil, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	return newHandler(reader)
}

func TestLongNamesAreWholeAndTheirLinksFindTheClients(t *testing.T) {
	for _, letter := range []string{"a", "\u6ce8"} {
		long := strings.Repeat(letter, 197)
		r := newReport("1", long+"app", pushconfig.Consumer, map[string]string{"session.timeout.ms": "10000"})
		r.Group, r.User = long+"grp", long+"usr"
		h := handlerFor(t, admin.Reports{Clients: []admin.ClientReport{r}}, admin.Overrides{},
			fleet.ConsumerGroup{Name: r.Group, Described: []fleet.GroupMember{{ID: r.Member}}})
		follow := func(page, text string) string {
			link := regexp.MustCompile(`<a href="([^"]*)">` + text + `</a>`).FindStringSubmatch(page)
			require.NotNil(t, link, text)
			return get(t, h, "/"+html.UnescapeString(link[1])).Body.String()
		}
		page := get(t, h, "/application?id="+url.QueryEscape(r.ClientID)).Body.String()
		assert.Contains(t, page, "<h1>"+r.ClientID+"</h1>")
		assert.Contains(t, page, "<dd>"+r.User+"</dd>")
		assert.Contains(t, follow(follow(follow(page, r.Group), r.Group), r.ClientID), "<h1>"+r.ClientID)
		assert.Contains(t, follow(get(t, h, "/owners").Body.String(), r.User), "1 application with 1 client")
	}
}

func TestAnApplicationShowsStoredOverridesThatHaveNoEffect(t *testing.T) {
	const onlyReports, suspended = "This application only reports", "Suspended overrides"
	reports := admin.Reports{Clients: []admin.ClientReport{
		newReport("1", "accepts", pushconfig.Consumer, nil), newReport("2", "reports", pushconfig.Consumer, nil),
	}}
	reports.Clients[1].Accepts = nil
	overrides := admin.Overrides{Header: dynconfig.Header{Version: 1, Name: "prod"}, All: []dynconfig.Override{
		newOverride(dynconfig.User("svc"), "fetch.min.bytes", "77"), newOverride(dynconfig.User("other"), "fetch.min.bytes", "88"),
	}}
	pageOf := func(id string) string {
		return get(t, handlerFor(t, reports, overrides), "/application?id="+id).Body.String()
	}
	page := pageOf("reports")
	for _, want := range []string{onlyReports, "fetch.min.bytes=77", "not applicable"} {
		assert.Contains(t, page, want)
	}
	assert.NotContains(t, pageOf("accepts"), onlyReports)
	assert.NotContains(t, pageOf("accepts"), suspended)

	overrides.Header.Suspended = true
	for _, want := range []string{suspended, "fetch.min.bytes=77", "for the cluster <b>prod</b> at <b>kafka-1:9092</b>"} {
		assert.Contains(t, pageOf("accepts"), want)
	}
	assert.NotContains(t, pageOf("accepts"), "fetch.min.bytes=88")
}
