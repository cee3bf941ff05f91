package serve

import (
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

func get(t testing.TB, h http.Handler, path string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, http.NoBody))
	return w
}

var linkTarget = regexp.MustCompile(`(?:href|src)="([^"]*)"`)

// inputValue matches the value of a form field, which echoes what the user searched for.
var inputValue = regexp.MustCompile(`value="[^"]*"`)

// The test starts at a page that does not exist and follows every link, like a user without JavaScript behind
// a proxy that adds a path prefix.
func TestEveryLinkLeadsToAPage(t *testing.T) {
	h := http.StripPrefix("/tools/kcfg", newHandler(newSmallReader(t)))
	const wrong = "/tools/kcfg/no/such/page"
	seen := make(map[string]bool)
	next := []string{wrong}
	for len(next) > 0 && len(seen) < 3000 {
		path := next[0]
		next = next[1:]
		got := get(t, h, path)
		require.Equal(t, map[bool]int{false: http.StatusOK, true: http.StatusNotFound}[path == wrong], got.Code, "%s: %s", path, got.Body)
		if !strings.HasPrefix(got.Header().Get("Content-Type"), "text/html") {
			continue
		}
		body := got.Body.String()
		require.True(t, strings.HasSuffix(body, "</html>\n"), path)
		for _, name := range hostile {
			if strings.ContainsAny(name, "<\x1b\u202e") {
				require.NotContains(t, inputValue.ReplaceAllString(body, ""), name, path)
			}
		}
		base, err := url.Parse(path)
		require.NoError(t, err)
		for _, m := range linkTarget.FindAllStringSubmatch(body, -1) {
			to, err := base.Parse(html.UnescapeString(m[1]))
			require.NoError(t, err, m[1])
			if to.Scheme == "data" {
				continue
			}
			require.Empty(t, to.Scheme+to.Host, "%s has a link to another site: %s", path, m[1])
			to.Fragment = ""
			if !seen[to.String()] {
				seen[to.String()] = true
				next = append(next, to.String())
			}
		}
	}
	assert.Greater(t, len(seen), 100)
	assert.Empty(t, next)
}

func TestTheOverviewShowsApplicationsThatCanLoseRecords(t *testing.T) {
	body := get(t, newHandler(newSmallReader(t)), "/").Body.String()
	row := regexp.MustCompile(`(?s)records can be lost if the leader fails\..*?<tbody>(.*?)</tbody>`).FindStringSubmatch(body)
	require.NotNil(t, row)
	for _, want := range []string{"payments-api", "#payments-oncall", "2 clients", "kgo.RequiredAcks(kgo.AllISRAcks())"} {
		assert.Contains(t, row[1], want)
	}
	assert.NotContains(t, row[1], "metrics", "it has an exception")
}

func TestASearchForAnUnknownRuleIsABadRequest(t *testing.T) {
	body := get(t, newHandler(newSmallReader(t)), "/api/clients?q="+url.QueryEscape(`"durable-write" in violations`)).Body.String()
	assert.Contains(t, body, "did you mean durable-writes?")
}

func TestSearchesSelectTheSameOnPagesAndInJSON(t *testing.T) {
	h := newHandler(newSmallReader(t))
	for q, want := range map[string][]string{
		"": nil, "billing": {"billing"}, `acks == "1"`: {"payments-api", "metrics"}, `"durable-writes" in violations`: {"payments-api"},
		`"refused" in overrides`: {"billing"}, "silent": {"billing"}, `host == "host-metrics-1"`: {"metrics"}, "no such thing": {},
	} {
		query := "?sort=name&q=" + url.QueryEscape(q)
		var got listPage[fleet.Application]
		require.NoError(t, json.Unmarshal(get(t, h, "/api/applications"+query).Body.Bytes(), &got))
		page := get(t, h, "/applications"+query).Body.String()
		if want == nil {
			assert.Equal(t, 3+len(hostile), got.Total)
			continue
		}
		assert.Len(t, got.Rows, len(want), q)
		for _, a := range got.Rows {
			assert.Contains(t, want, a.ClientID, q)
			assert.Contains(t, page, ">"+a.ClientID+"</a>", q)
		}
	}
}

func TestAMistakeInASearchIsExplained(t *testing.T) {
	h := newHandler(newSmallReader(t))
	for _, path := range []string{"/applications", "/keys", "/key", "/api/clients"} {
		got := get(t, h, path+"?q="+url.QueryEscape("sesion.timeout.ms < 5"))
		assert.Equal(t, http.StatusBadRequest, got.Code, path)
		assert.Contains(t, got.Body.String(), "did you mean session.timeout.ms?", path)
		assert.Equal(t, http.StatusBadRequest, get(t, h, path+"?q="+strings.Repeat("a", maxQuery+1)).Code, path)
	}
	assert.Equal(t, http.StatusNotFound, get(t, h, "/application?id=none").Code)
	assert.Equal(t, http.StatusNotFound, get(t, h, "/api/application?instance=none").Code)
	assert.Equal(t, http.StatusMethodNotAllowed, func() int {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/rules", http.NoBody))
		return w.Code
	}(), "the server is read-only")
}

func TestALongListIsPaginated(t *testing.T) {
	h := newHandler(newSmallReader(t))
	for query, want := range map[string][4]int{ // row count, From, Previous and Next
		"": {50, 1, 0, 51}, "from=51": {12, 51, 1, 0}, "from=31&size=20": {20, 31, 11, 51}, "from=10&size=20": {20, 10, 1, 30},
		"from=-1&size=x": {50, 1, 0, 51}, "from=99999": {1, 62, 12, 0}, "q=none": {0, 1, 0, 0}, "size=99999": {62, 1, 0, 0},
	} {
		var got listPage[fleet.ConsumerGroup]
		require.NoError(t, json.Unmarshal(get(t, h, "/api/groups?"+query).Body.Bytes(), &got))
		assert.Equal(t, want, [4]int{len(got.Rows), got.From, got.Previous(), got.Next()}, query)
	}
}

func TestTheOverviewShowsGroupsAndNextStepsWithoutReports(t *testing.T) {
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}, logProblem: func(string) {}, groups: []fleet.ConsumerGroup{
		{Name: "billing", Type: "classic", State: "Stable", Assignor: "range", Lag: 5, Described: []fleet.GroupMember{{ID: "x", ClientID: "sarama", Host: "/10.0.0.3"}}},
	}}
	reader.rebuildModel(t.Context())
	h := newHandler(reader)
	assert.Equal(t, http.StatusServiceUnavailable, get(t, h, "/healthz").Code, "no read has been attempted")
	reader.teams[0].problem = reader.teams[0].problem.afterRead(assert.AnError, "its topics", time.Now())
	reader.rebuildModel(t.Context())
	assert.Equal(t, http.StatusServiceUnavailable, get(t, h, "/healthz").Code, "no read has succeeded")
	body := get(t, h, "/").Body.String()
	for _, want := range []string{"kgo.WithHooks(client.NewReporter())", "billing", "sarama", assert.AnError.Error()} {
		assert.Contains(t, body, want)
	}
	assert.NotContains(t, body, "kcfg setup", "the error does not show that a topic is missing")
	reader.teams[0].readAt = time.Now()
	reader.rebuildModel(t.Context())
	assert.Equal(t, http.StatusOK, get(t, h, "/healthz").Code, "one read has succeeded")
	body = get(t, h, "/").Body.String()
	assert.NotContains(t, body, "kcfg setup", "setup has already been run")
	assert.Contains(t, body, "running applications reappear")
}

func TestAnExceptionIsShownAtItsApplication(t *testing.T) {
	body := get(t, newHandler(newSmallReader(t)), "/application?id=metrics").Body.String()
	assert.Contains(t, body, "durable-writes is excused until 2100-01-01: a lost measurement does no harm")
	assert.NotContains(t, body, "No violations")
}

func TestATruncatedListLinksToTheOtherRows(t *testing.T) {
	reader := newLargeReader(t, 3000)
	h := newHandler(reader)
	largest := slices.MaxFunc(reader.latest.Load().Applications, func(a, b *fleet.Application) int { return a.Count - b.Count }).Name
	for path, links := range map[string][]string{
		"/":                          {"changes", "overrides", "owners"},
		"/key?key=client.id":         {`./key\?from=51&amp;key=client.id`},
		"/application?id=" + largest: {`./application\?from=51&amp;id=` + largest},
	} {
		for _, link := range links {
			assert.True(t, regexp.MustCompile(`href="`+link+`">(\d+ more|Next)<`).Match(get(t, h, path).Body.Bytes()), link)
		}
	}
}
