package serve

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// browser opens the web UI in a headless Chromium.
type browser struct {
	*testing.T
	ctx context.Context //nolint:containedctx // chromedp identifies a browser by its context
	url string

	outage *atomic.Pointer[http.HandlerFunc] // if set, answers in place of the web UI
}

func newBrowser(t *testing.T, reader *clusterReader) browser {
	t.Helper()
	names := []string{"chromium", "chromium-browser", "google-chrome", "headless-shell"}
	i := slices.IndexFunc(names, func(name string) bool { _, err := exec.LookPath(name); return err == nil })
	if i < 0 {
		t.Skip("there is no Chromium: on Debian, apt-get install chromium")
	}
	a := Access{}
	outage := new(atomic.Pointer[http.HandlerFunc])
	handler := a.protect(newHandler(reader))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if replacement := outage.Load(); replacement != nil {
			replacement.ServeHTTP(w, r)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	opts := []chromedp.ExecAllocatorOption{chromedp.ExecPath(names[i])}
	if os.Geteuid() == 0 {
		opts = append(opts, chromedp.NoSandbox)
	}
	ctx, stop := chromedp.NewContext(context.Background(), chromedp.WithAllocatorOptions(opts...))
	require.NoError(t, chromedp.Do(ctx), "Chromium does not start")
	t.Cleanup(func() {
		assert.NoError(t, chromedp.Cancel(ctx))
		stop()
	})
	b := browser{t, ctx, server.URL, outage}
	b.do(chromedp.EmulateViewport(1280, 900))
	return b
}

func (b browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	require.NoError(b, chromedp.Do(ctx, steps...))
}

func (b browser) open(path string) {
	b.Helper()
	b.do(chromedp.Navigate(b.url + path))
}

// navigateBy runs a step that opens another page, and waits for that page to load.
func (b browser) navigateBy(step chromedp.Action[chromedp.Void]) {
	b.Helper()
	b.do(func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		_, err = chromedp.WaitEvent(cdppage.LoadEventFired, nil, step)(ctx, t)
		return none, err
	})
}

// evalJS evaluates a JavaScript expression and returns its value.
func evalJS[T any](b browser, js string) T {
	b.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](js))
	require.NoError(b, err, js)
	return v
}

const (
	selection = `String(getSelection())`
	heading   = `document.querySelector("h1").textContent`
	links     = `[...document.querySelectorAll("tbody tr td:first-child a")].map(a => a.textContent)`
)

func TestPagesInABrowser(t *testing.T) {
	reader := newSmallReader(t)
	b := newBrowser(t, reader)
	for _, test := range []struct {
		name string
		run  func(browser)
	}{
		{"navigation with the mouse", checkMouseNavigation},
		{"the tile for errors lists only the applications with errors", checkErrorTile},
		{"a page that suggests a setup asks for the connection flags", func(b browser) { checkSetupAdvice(b, reader) }},
		{"navigation with the keyboard", checkKeyboardNavigation},
		{"the search and commands need no mouse", func(b browser) { checkKeyboardShortcuts(b, reader) }},
		{"client names are never executed", checkHostileNames},
		{"pages fit narrow screens in dark mode", checkNarrowDarkLayout},
		{"a page refreshes itself", func(b browser) { checkAutoRefresh(b, reader) }},
		{"a page that cannot be refreshed says so", checkStalePage}, // needs the fast refreshes of the previous step
		{"a restarted server asks for the new link", func(b browser) { checkRestartedServer(b, reader) }},
		{"banners wrap, and an outage stays in view", func(b browser) { checkBannersOnAPhone(b, reader) }},
		{"a page in use is refreshed too", func(b browser) { checkRefreshInUse(b, reader) }},
		{"commands do not wrap inside a flag", func(b browser) { checkFlagsStayWhole(b, reader) }},
		{"only a phone folds a banner", func(b browser) { checkFoldedBanner(b, reader) }}, // needs the failures of the previous step
	} {
		t.Run(test.name, func(t *testing.T) { test.run(browser{t, b.ctx, b.url, b.outage}) })
	}
}

func checkMouseNavigation(b browser) {
	b.open("/")
	b.navigateBy(chromedp.Click(`//a[text()="payments-api"]`))
	assert.Equal(b, "payments-api", evalJS[string](b, heading))
	assert.Contains(b, evalJS[string](b, `document.querySelector(".fix").innerText`), "kgo.RequiredAcks(kgo.AllISRAcks())")

	b.open("/applications")
	assert.Equal(b, "payments-api", evalJS[[]string](b, links)[0], "the worst application comes first")
	b.navigateBy(chromedp.Click(`//th/a[text()="Clients"]`))
	assert.Equal(b, "billing", evalJS[[]string](b, links)[0])
}

func checkErrorTile(b browser) {
	b.open("/")
	b.navigateBy(chromedp.Click(`.tile.error`))
	assert.Equal(b, []string{"payments-api"}, evalJS[[]string](b, links))
}

func checkSetupAdvice(b browser, reader *clusterReader) {
	tm := reader.teams[0]
	for _, err := range []error{cfgerrors.ErrUnsupported, io.EOF, nil} {
		tm.problem = tm.problem.afterRead(err, "its topics", time.Now())
		reader.rebuildModel(b.Context())
		b.open("/rules") // it has no command of its own
		text := evalJS[string](b, `document.body.innerText`)
		assert.Equal(b, lacksTopic(err), strings.Contains(text, "kcfg setup"), err)
		assert.Equal(b, lacksTopic(err), strings.Contains(text, "Add your connection flags"), err)
	}
}

func checkKeyboardNavigation(b browser) {
	b.open("/applications")
	b.do(chromedp.KeyEvent(kb.Tab))
	assert.Equal(b, "Skip to content", evalJS[string](b, `document.activeElement.textContent`))
	b.pressSlash()
	b.do(chromedp.KeyEvent(`acks == "1" and owner == "payments"`))
	b.navigateBy(chromedp.KeyEvent(kb.Enter))
	require.Equal(b, []string{"payments-api"}, evalJS[[]string](b, links))
	b.do(chromedp.Focus("tbody a"))
	b.navigateBy(chromedp.KeyEvent(kb.Enter))
	assert.Equal(b, "payments-api", evalJS[string](b, heading))
}

func (b browser) pressSlash() {
	b.Helper()
	_, err := chromedp.Call(b.ctx, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: input.DispatchKeyEventTypeKeyDown, Key: "/", Text: "/"})
	require.NoError(b, err)
}

func checkKeyboardShortcuts(b browser, reader *clusterReader) {
	reader.teams[0].skipped = 0 // otherwise, no page offers a removal
	reader.rebuildModel(b.Context())
	b.open("/?token=secret")
	assert.Equal(b, b.url+"/", evalJS[string](b, `location.href`))
	b.pressSlash()
	b.do(chromedp.KeyEvent("payments"))
	b.navigateBy(chromedp.KeyEvent(kb.Enter))
	assert.Equal(b, []string{"payments-api"}, evalJS[[]string](b, links))

	b.open("/overrides")
	b.do(chromedp.Focus(`main a[href="history"]`), chromedp.KeyEvent(kb.Tab))
	assert.Equal(b, "kcfg alter --user svc --delete session.timeout.ms", evalJS[string](b, selection))
	b.navigateBy(func(context.Context, *chromedp.Target) (none chromedp.Void, _ error) {
		b.pressSlash()
		return none, nil
	})
	b.do(chromedp.Poll[chromedp.Void](`document.activeElement.name === "q"`))
}

func checkRefreshInUse(b browser, reader *clusterReader) {
	tm := reader.teams[0]
	showOutage := func(isDown bool) {
		tm.problem = nil
		if isDown {
			tm.problem = &problem{Text: "No broker can be reached.", Since: time.Now()}
		}
		reader.rebuildModel(b.Context())
		b.do(chromedp.Poll[chromedp.Void](fmt.Sprintf(`document.body.innerText.includes("No broker") === %t`, isDown)))
	}
	trial := dynconfig.Override{Entity: dynconfig.User("svc").Client("orders  api"), Key: "acks"}
	trial.Trial = &dynconfig.Trial{Value: new("all"), Percent: 10}
	tm.overrides.All = []dynconfig.Override{trial}
	tm.scope = *fleet.NewScope("", tm.overrides, nil, time.Now())
	reader.rebuildModel(b.Context())
	for _, use := range []struct{ path, action, state, want string }{
		{"/overrides", `document.querySelector(".command").focus()`, selection, "kcfg alter --user svc --client-id 'orders  api' --delete acks"},
		{"/applications", `q.focus(); q.value = "typed"`, `document.activeElement.value`, "typed"},
		{"/application?id=billing", `document.querySelector("summary").click()`, `document.querySelector("details[open] summary").innerText`, "Library defaults"},
	} {
		b.open(use.path)
		evalJS[bool](b, use.action+"; true")
		for _, isDown := range []bool{true, false} {
			showOutage(isDown)
			assert.Equal(b, use.want, evalJS[string](b, use.state), use.path)
		}
	}

	// A selected command disappears when it is outdated, and its successor is not selected.
	b.open("/history")
	evalJS[bool](b, `document.querySelector(".command").focus(); true`)
	require.Equal(b, "kcfg undo 2", evalJS[string](b, selection))
	tm.history = tm.historyRows([]dynconfig.Event{{ID: 4, Overrides: tm.overrides.All}}, time.Now())
	reader.rebuildModel(b.Context())
	b.do(chromedp.Poll[chromedp.Void](`document.body.innerText.includes("kcfg undo 4") && !document.body.innerText.includes("kcfg undo 2")`))
	assert.Empty(b, evalJS[string](b, selection))
}

func checkNarrowDarkLayout(b browser) {
	b.do(chromedp.EmulateViewport(360, 740))
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}},
	})
	require.NoError(b, err)
	for _, path := range []string{"/", "/applications", "/application?id=payments-api", "/application?instance=evil-a", "/keys", "/key?key=client.id", "/rules", "/groups", "/changes", "/history", "/overrides", "/owners", "/topics", "/no/page"} {
		b.open(path)
		assert.LessOrEqual(b, evalJS[int](b, `document.documentElement.scrollWidth`), 360, path)
		assert.Equal(b, "rgb(16, 19, 23)", evalJS[string](b, `getComputedStyle(document.body).backgroundColor`), path)
	}
}

func checkFlagsStayWhole(b browser, reader *clusterReader) {
	// This is the text of each command in which a flag takes more than one line.
	const broken = `[...document.querySelectorAll("code.line")].filter(code => {
		const walker = document.createTreeWalker(code, NodeFilter.SHOW_TEXT), range = new Range();
		while (walker.nextNode()) for (const flag of walker.currentNode.data.matchAll(/--[a-z-]+/g)) {
			range.setStart(walker.currentNode, flag.index);
			range.setEnd(walker.currentNode, flag.index + flag[0].length);
			if (range.getClientRects().length > 1) return true;
		}
	}).map(code => code.textContent)`
	b.open("/overrides")
	showProducers(b.T, reader, nil, failingProducer("a", "NOT_ENOUGH_REPLICAS", "ledger-entries"), failingProducer("b", "REQUEST_TIMED_OUT", "slow"))
	b.do(chromedp.Poll[chromedp.Void](`document.body.innerText.includes("kcfg alter --topic ledger-entries --set min.insync.replicas=1")`))
	for width := int64(320); width < 600; width += 20 {
		b.do(chromedp.EmulateViewport(width, 740))
		assert.Empty(b, evalJS[[]string](b, broken), width)
		assert.LessOrEqual(b, evalJS[int64](b, `document.documentElement.scrollWidth`), width)
	}
}

func checkFoldedBanner(b browser, reader *clusterReader) {
	const showsCommand = `document.querySelector(".fold code").checkVisibility()`
	b.do(chromedp.EmulateViewport(1280, 900))
	assert.True(b, evalJS[bool](b, showsCommand))
	b.do(chromedp.EmulateViewport(360, 740))
	assert.False(b, evalJS[bool](b, showsCommand))
	assert.Contains(b, evalJS[string](b, `document.querySelector(".note").innerText`), "NOT_ENOUGH_REPLICAS")

	// An unfolded banner stays open and focused, but loses its command once the replicas are back.
	require.True(b, evalJS[bool](b, `{ const summary = document.querySelector(".fold summary"); summary.focus(); summary.click(); }`+showsCommand))
	reader.shortages = nil
	reader.rebuildModel(b.Context())
	b.do(chromedp.Poll[chromedp.Void](`!document.querySelector(".fold code")`))
	assert.True(b, evalJS[bool](b, `document.activeElement.matches(".fold[open] > summary")`))
}

func checkStalePage(b browser) {
	const banner = `document.body.innerText.includes("This page cannot be refreshed")`
	waitFor := func(js string) { b.do(chromedp.Poll[chromedp.Void](js)) }
	for _, outage := range []http.HandlerFunc{
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "<main>Sign in</main><footer></footer>")
		},
	} {
		b.open("/applications")
		b.outage.Store(&outage)
		waitFor(banner)
		evalJS[bool](b, `const now = Date.now; Date.now = () => now() + 600000; true`)
		waitFor(`/Updated 1\d min ago/.test(document.querySelector("footer").innerText)`)
		assert.Regexp(b, `was updated 1\d min ago`, evalJS[string](b, `document.querySelector("[role=alert]").innerText`))
		assert.Equal(b, "Applications", evalJS[string](b, heading))

		b.outage.Store(nil)
		waitFor(`!` + banner + ` && !/Updated 1\d min ago/.test(document.querySelector("footer").innerText)`)

		// The banner also comes and goes while the page is in use.
		evalJS[bool](b, `document.querySelector("input[type=search]").focus(); true`)
		b.outage.Store(&outage)
		waitFor(banner)
		b.outage.Store(nil)
		waitFor(`!` + banner)
		assert.Equal(b, "q", evalJS[string](b, `document.activeElement.name`))
	}
}

func checkRestartedServer(b browser, reader *clusterReader) {
	var restarted Access
	restarted.link(&net.TCPAddr{})
	b.open("/applications")
	b.outage.Store(new(http.HandlerFunc(restarted.protect(newHandler(reader)).ServeHTTP)))
	defer b.outage.Store(nil)
	b.do(chromedp.Poll[chromedp.Void](`document.body.innerText.includes("Open the new link")`))
	assert.NotContains(b, evalJS[string](b, `document.body.innerText`), "is running")

	evalJS[bool](b, `fetch("/?token=`+restarted.Password+`"); true`) // as if in another tab
	b.do(chromedp.Poll[chromedp.Void](`!document.body.innerText.includes("cannot be refreshed")`))
}

func checkBannersOnAPhone(b browser, reader *clusterReader) {
	tm := reader.teams[0]
	before := *tm
	defer func() {
		*tm = before
		reader.rebuildModel(b.Context())
	}()
	link := "https://wiki.example.com/" + strings.Repeat("incident_", 20)
	tm.overrides.Suspension = &admin.Suspension{At: time.Now(), Reason: link}
	tm.problem = &problem{Text: "No broker can be reached.", Since: time.Now(), Detail: strings.Repeat(link, 10)}
	reader.rebuildModel(b.Context())
	b.do(chromedp.EmulateViewport(360, 740))
	b.open("/rules")
	require.Contains(b, evalJS[string](b, `document.body.innerText`), `: "`+link)
	assert.LessOrEqual(b, evalJS[int](b, `document.documentElement.scrollWidth`), 360)
	require.Greater(b, evalJS[float64](b, `scrollTo(0, 2000); scrollY`), 1000.0)
	const noteAt = `document.elementFromPoint(100, %d).closest(".note")?.innerText ?? ""`
	assert.Contains(b, evalJS[string](b, fmt.Sprintf(noteAt, 20)), "No broker")
	assert.Empty(b, evalJS[string](b, fmt.Sprintf(noteAt, 370)), "the banner leaves room for the page")
}

func checkHostileNames(b browser) {
	for _, path := range []string{"/", "/applications", "/key?key=client.id", "/groups", "/changes", "/history", "/application?instance=evil-a", "/application?instance=evil-b", "/application?instance=evil-e"} {
		b.open(path)
		assert.NotEqual(b, "evil", evalJS[string](b, `document.title`), path)
		assert.Zero(b, evalJS[int](b, `document.querySelectorAll("main script, img, [onerror], a[href^='javascript:']").length`), path)
	}
}

func checkAutoRefresh(b browser, reader *clusterReader) {
	_, err := chromedp.Call(b.ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{
		Source: `const set = setInterval; window.setInterval = (f) => set(f, 20)`, // refresh every 20 ms instead of every 5 s
	})
	require.NoError(b, err)
	b.open("/applications")
	reader.teams[0].clients = reader.teams[0].clients[:3]
	reader.rebuildModel(b.Context())
	b.do(chromedp.Poll[chromedp.Void](`document.body.innerText.includes("1 application with 3 clients")`))
}
