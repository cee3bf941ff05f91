package serve

import (
	"bytes"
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
)

//go:embed page
var files embed.FS

// route is a page, which also has its JSON below /api.
type route struct {
	Path, Title string // those with a title are in the menu
	template    string // "" for JSON alone
	view        view
	Example     string // of a search
}

var routes = []route{
	{"/", "Overview", "overview", overview, ""},
	{"/applications", "Applications", "applications", applications, `Name or condition, such as acks == "1"`},
	{"/application", "", "application", oneApplication, ""},
	{"/clients", "", "", clients, ""},
	{"/changes", "Changes", "changes", changes, ""},
	{"/overrides", "Overrides", "overrides", list(func(f *model) []overrideView { return f.Overrides }), ""},
	{"/history", "History", "history", history, "User, client ID, key, operator or reason"},
	{"/held-up", "", "held-up", list(func(f *model) []*fleet.Application { return f.Masked }), ""},
	{"/owners", "", "owners", list(func(f *model) []ownerView { return f.Owners }), ""},
	{"/keys", "Keys", "keys", keys, `Filter clients, such as software == "kgo"`},
	{"/key", "", "key", oneKey, `Filter clients, such as software == "kgo"`},
	{"/rules", "Rules", "rules", func(f *model, _ *http.Request) (any, error) { return f.Rules, nil }, ""},
	{"/groups", "Groups", "groups", groups, "Group, client ID or host"},
	{"/topics", "Topics", "topics", list(func(f *model) []weakTopic { return f.Topics.Weak }), ""},
}

// page is what a template gets.
type page struct {
	route

	Fleet   *model
	Data    any
	Err     string
	request *http.Request
}

// Root leads to the overview. Links are relative, since a proxy may serve the pages below any path.
func (p page) Root() string {
	return "." + strings.Repeat("/..", max(0, strings.Count(p.request.URL.EscapedPath(), "/")-1))
}

// Part returns the page with the part of a slice that the request asks for as its Data.
func (p page) Part(slice any) page {
	p.Data = partOf(p.request, first(math.MaxInt, slice))
	return p
}

// Menu returns the pages of the menu.
func (page) Menu() []route { return routes }

// Q is the search of the page.
func (p page) Q() string { return cut(p.request.FormValue("q"), maxQuery) }

// Sort is how the rows are sorted, "" for the page's own way.
func (p page) Sort() string { return p.request.FormValue("sort") }

// Link returns the address of the page with another parameter.
func (p page) Link(name string, value any) string {
	q := p.request.URL.Query()
	q.Del("from")
	if q.Set(name, fmt.Sprint(value)); value == "" {
		q.Del(name)
	}
	return p.Root() + p.Path + "?" + q.Encode()
}

// column is the head of a column that sorts the rows.
type column struct {
	Name, Link string
	Sorted     bool
}

// Column returns the column that sorts in a way.
func (p page) Column(sort, name string) column {
	return column{name, p.Link("sort", sort), p.Sort() == sort}
}

// JSON is the address of what the page shows.
func (p page) JSON() string { return p.Root() + p.api() + "?" + p.request.URL.Query().Encode() }

func (to route) api() string {
	if to.Path == "/" {
		return "/api/overview"
	}
	return "/api" + to.Path
}

// handler serves what a feed knows.
func handler(f *feed) http.Handler {
	templates := template.Must(template.New("").Funcs(functions).ParseFS(files, "page/*.html"))
	mux := http.NewServeMux()
	for _, to := range routes {
		mux.HandleFunc("GET "+to.api(), func(w http.ResponseWriter, r *http.Request) {
			data, err := to.view(f.fleet.Load(), r)
			if err != nil {
				data = map[string]string{"error": err.Error()}
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status(err))
			_ = json.NewEncoder(w).Encode(data) // an error means that the reader has gone
		})
		if to.template != "" {
			mux.Handle("GET "+to.Path+map[bool]string{true: "{$}"}[to.Path == "/"], to.html(f, templates))
		}
	}
	mux.Handle("GET /", route{view: func(*model, *http.Request) (any, error) {
		return nil, notFoundError("this page does not exist")
	}}.html(f, templates))
	for _, name := range []string{"/page/page.css", "/page/page.js"} {
		mux.Handle("GET "+name, http.FileServerFS(files))
	}
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if !f.fleet.Load().Ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics{f})
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	return mux
}

func (to route) html(f *feed, templates *template.Template) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p := page{route: to, Fleet: f.fleet.Load(), request: r}
		var err error
		if p.Data, err = to.view(p.Fleet, r); err != nil {
			p.Err = err.Error()
		}
		name := to.template
		if p.Data == nil {
			name = "gone"
		}
		var b bytes.Buffer
		if err := templates.ExecuteTemplate(&b, name, p); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(status(err))
		_, _ = b.WriteTo(w)
	}
}

func status(err error) int {
	switch _, notFound := errors.AsType[notFoundError](err); {
	case err == nil:
		return http.StatusOK
	case notFound:
		return http.StatusNotFound
	}
	return http.StatusBadRequest
}
