package serve

import (
	"context"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// browser opens the pages of a feed in a headless Chromium.
type browser struct {
	*testing.T
	ctx context.Context //nolint:containedctx // as chromedp has it
	url string
}

func newBrowser(t *testing.T, f *feed) browser {
	t.Helper()
	names := []string{"chromium", "chromium-browser", "google-chrome", "headless-shell"}
	i := slices.IndexFunc(names, func(name string) bool { _, err := exec.LookPath(name); return err == nil })
	if i < 0 {
		t.Skip("there is no Chromium: on Debian, apt-get install chromium")
	}
	a := Access{}
	server := httptest.NewServer(a.guard(handler(f)))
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
	b := browser{t, ctx, server.URL}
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

// leave does what leads to another page, and waits for that.
func (b browser) leave(step chromedp.Action[chromedp.Void]) {
	b.Helper()
	b.do(func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		_, err = chromedp.WaitEvent(cdppage.LoadEventFired, nil, step)(ctx, t)
		return none, err
	})
}

// value evaluates JavaScript.
func value[T any](b browser, js string) T {
	b.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](js))
	require.NoError(b, err, js)
	return v
}

const (
	heading = `document.querySelector("h1").textContent`
	links   = `[...document.querySelectorAll("tbody tr td:first-child a")].map(a => a.textContent)`
)

func TestPagesInABrowser(t *testing.T) {
	f := aFeed(t)
	b := newBrowser(t, f)
	for _, test := range []struct {
		name string
		run  func(browser)
	}{
		{"a reader finds the way with the mouse", withTheMouse},
		{"a reader finds the way with the keyboard", withTheKeyboard},
		{"no name of a client is run", hostileNames},
		{"pages fit on narrow screens, in the dark", narrowAndDark},
		{"a page stays fresh", func(b browser) { fresh(b, f) }},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(browser{t, b.ctx, b.url}) })
	}
}

func withTheMouse(b browser) {
	b.open("/")
	b.leave(chromedp.Click(`//a[text()="payments-api"]`))
	assert.Equal(b, "payments-api", value[string](b, heading))
	assert.Contains(b, value[string](b, `document.querySelector(".fix").innerText`), "kgo.RequiredAcks(kgo.AllISRAcks())")

	b.open("/applications")
	assert.Equal(b, "payments-api", value[[]string](b, links)[0], "the worst is the first")
	b.leave(chromedp.Click(`//th/a[text()="Clients"]`))
	assert.Equal(b, "billing", value[[]string](b, links)[0])
}

func withTheKeyboard(b browser) {
	b.open("/applications")
	b.do(chromedp.KeyEvent(kb.Tab))
	assert.Equal(b, "Skip to content", value[string](b, `document.activeElement.textContent`))
	_, err := chromedp.Call(b.ctx, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: input.DispatchKeyEventTypeKeyDown, Key: "/", Text: "/"})
	require.NoError(b, err)
	b.do(chromedp.KeyEvent(`acks == "1" and owner == "payments"`))
	b.leave(chromedp.KeyEvent(kb.Enter))
	require.Equal(b, []string{"payments-api"}, value[[]string](b, links))
	b.do(chromedp.Focus("tbody a"))
	b.leave(chromedp.KeyEvent(kb.Enter))
	assert.Equal(b, "payments-api", value[string](b, heading))
}

func narrowAndDark(b browser) {
	b.do(chromedp.EmulateViewport(360, 740))
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}},
	})
	require.NoError(b, err)
	for _, path := range []string{"/", "/applications", "/application?id=payments-api", "/application?instance=evil-a", "/keys", "/key?key=client.id", "/rules", "/groups", "/changes", "/history", "/overrides", "/owners", "/topics", "/no/page"} {
		b.open(path)
		assert.LessOrEqual(b, value[int](b, `document.documentElement.scrollWidth`), 360, path)
		assert.Equal(b, "rgb(16, 19, 23)", value[string](b, `getComputedStyle(document.body).backgroundColor`), path)
	}
}

func hostileNames(b browser) {
	for _, path := range []string{"/", "/applications", "/key?key=client.id", "/groups", "/changes", "/history", "/application?instance=evil-a", "/application?instance=evil-b", "/application?instance=evil-e"} {
		b.open(path)
		assert.NotEqual(b, "evil", value[string](b, `document.title`), path)
		assert.Zero(b, value[int](b, `document.querySelectorAll("main script, img, [onerror], a[href^='javascript:']").length`), path)
	}
}

func fresh(b browser, f *feed) {
	_, err := chromedp.Call(b.ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{
		Source: `const set = setInterval; window.setInterval = (f) => set(f, 20)`, // five seconds are long for a test
	})
	require.NoError(b, err)
	b.open("/applications")
	f.teams[0].clients = f.teams[0].clients[:3]
	f.build(b.Context())
	b.do(chromedp.Poll[chromedp.Void](`document.body.innerText.includes("1 application with 3 clients")`))
}
