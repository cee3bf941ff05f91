package serve

import (
	"bytes"
	"cmp"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"math"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

//go:embed page
var pageFiles embed.FS

// route is a page of the web UI. The same data is served as JSON under /api.
type route struct {
	Path, Title string // only routes with a title appear in the menu
	template    string // "" if the route is served only as JSON
	view        viewFunc
	SearchHint  string // the placeholder of the search field
}

var routes = []route{
	{"/", "Overview", "overview", overviewPage, "Search applications"},
	{"/applications", "Applications", "applications", applicationsPage, `Name or condition, such as acks == "1"`},
	{"/application", "", "application", applicationPage, ""},
	{"/clients", "", "", clientsPage, ""},
	{"/changes", "Changes", "changes", changesPage, ""},
	{"/overrides", "Overrides", "overrides", paginated(func(m *model) []overrideView { return m.Overrides }), ""},
	{"/lost-overrides", "", "lost", paginated((*model).lostOverrides), ""},
	{"/history", "History", "history", historyPage, "Change ID, user, client ID, key, operator or reason"},
	{"/held-up", "", "masked", paginated(func(m *model) []*fleet.Application { return m.Masked }), ""},
	{"/owners", "", "owners", paginated(func(m *model) []ownerView { return m.Owners }), ""},
	{"/keys", "Keys", "keys", keysPage, `Filter clients, such as software == "kgo"`},
	{"/key", "", "key", keyPage, `Filter clients, such as software == "kgo"`},
	{"/rules", "Rules", "rules", func(m *model, _ *http.Request) (any, error) { return m.Rules, nil }, ""},
	{"/groups", "Groups", "groups", groupsPage, "Group or unreported member"},
	{"/topics", "Topics", "topics", paginated(func(m *model) []weakTopic { return m.Topics.Weak }), ""},
}

// page is the value that a template is executed with.
type page struct {
	route

	Model   *model
	Data    any
	Err     string
	request *http.Request
}

// Root returns the relative URL of the overview. Links are relative because a proxy may serve the web UI
// under any path.
func (p page) Root() string {
	return "." + strings.Repeat("/..", max(0, strings.Count(p.request.URL.EscapedPath(), "/")-1))
}

// Paginate returns a copy of the page whose Data is the requested page of slice.
func (p page) Paginate(slice any) page {
	p.Data = paginate(p.request, firstN(math.MaxInt, slice))
	return p
}

// Menu returns all routes. The template lists the routes that have a title.
func (page) Menu() []route { return routes }

// unlistedTitles has the titles of the lists that are not in the menu, by template.
var unlistedTitles = map[string]string{"lost": "Lost overrides", "masked": "Masked violations", "owners": "Owners"}

// Subject returns the part of the browser's title that tells the page from all others.
func (p page) Subject() string {
	switch d := p.Data.(type) {
	case nil:
		return "Not found"
	case *keyView:
		return "Key " + quote(d.Key, maxValue)
	case applicationView:
		subject := "(no client ID)"
		if d.Name != "" {
			subject = quote(d.Name, maxValue)
		}
		if d.Client != nil {
			return subject + ", instance " + quote(d.Client.Instance, maxValue)
		}
		if d.User != "" {
			subject += ", user " + quote(d.User, maxValue)
		}
		return subject
	}
	return cmp.Or(p.Title, unlistedTitles[p.template])
}

// Query returns the text that the user searched for.
func (p page) Query() string { return output.Truncate(p.request.FormValue("q"), maxQuery) }

// Sort returns the requested sort order, or "" for the page's default order.
func (p page) Sort() string { return p.request.FormValue("sort") }

// Link returns the URL of this page with one query parameter set, or removed if value is "". The link starts
// at the first row unless the parameter is "from".
func (p page) Link(name string, value any) string {
	q := p.request.URL.Query()
	q.Del("from")
	q.Set(name, fmt.Sprint(value))
	if value == "" {
		q.Del(name)
	}
	return p.Root() + p.Path + "?" + q.Encode()
}

// column is the header of a sortable column.
type column struct {
	Name, Link string
	Sorted     bool
}

// Column returns the header of a column that links to the given sort order.
func (p page) Column(sort, name string) column {
	return column{name, p.Link("sort", sort), p.Sort() == sort}
}

// JSON returns the URL of this page's data in the HTTP API.
func (p page) JSON() string { return p.Root() + p.apiPath() + "?" + p.request.URL.Query().Encode() }

func (rt route) apiPath() string {
	if rt.Path == "/" {
		return "/api/overview"
	}
	return "/api" + rt.Path
}

// newHandler returns the handler for the web UI, the HTTP API, /healthz and /metrics.
func newHandler(reader *clusterReader) http.Handler {
	templates := template.Must(template.New("").Funcs(templateFuncs).ParseFS(pageFiles, "page/*.html"))
	mux := http.NewServeMux()
	for _, rt := range routes {
		mux.HandleFunc("GET "+rt.apiPath(), func(w http.ResponseWriter, r *http.Request) {
			data, err := rt.view(reader.latest.Load(), r)
			if err != nil {
				data = map[string]string{"error": err.Error()}
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(httpStatus(err))
			_ = json.NewEncoder(w).Encode(data) // an error means that the HTTP client disconnected
		})
		if rt.template != "" {
			// Without {$}, the pattern "/" would match every path.
			mux.Handle("GET "+rt.Path+map[bool]string{true: "{$}"}[rt.Path == "/"], rt.htmlHandler(reader, templates))
		}
	}
	mux.Handle("GET /", route{view: func(*model, *http.Request) (any, error) {
		return nil, notFoundError("this page does not exist")
	}}.htmlHandler(reader, templates))
	for _, name := range []string{"/page/page.css", "/page/page.js"} {
		mux.Handle("GET "+name, http.FileServerFS(pageFiles))
	}
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if !reader.latest.Load().Ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{reader})
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	return mux
}

func (rt route) htmlHandler(reader *clusterReader, templates *template.Template) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p := page{route: rt, Model: reader.latest.Load(), request: r}
		var err error
		p.Data, err = rt.view(p.Model, r)
		if err != nil {
			p.Err = err.Error()
		}
		name := rt.template
		if p.Data == nil {
			name = "not found"
		}
		var b bytes.Buffer
		if err := templates.ExecuteTemplate(&b, name, p); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(httpStatus(err))
		_, _ = b.WriteTo(w)
	}
}

func httpStatus(err error) int {
	switch _, notFound := errors.AsType[notFoundError](err); {
	case err == nil:
		return http.StatusOK
	case notFound:
		return http.StatusNotFound
	}
	return http.StatusBadRequest
}
