package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"nactor/test/proctest"
)

// browser is a headless Chromium.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// startBrowser starts a Chromium that ends with the test.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	ctx, stop := chromedp.NewContext(context.Background(), chromedp.WithAllocatorOptions(
		chromedp.NoSandbox, chromedp.DisableGPU, chromedp.Flag("lang", "en"),
		chromedp.Flag("host-resolver-rules", "MAP nactor.test 127.0.0.1")))
	t.Cleanup(stop)
	err := start(ctx, stop)
	if errors.Is(err, exec.ErrNotFound) {
		proctest.Require(t, errors.New("there is no Chromium for the web console (Debian: chromium)"))
	}
	if err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	return &browser{t, ctx}
}

// start starts the browser or the tab of a new context. That lives as long as the context of its
// first action, which therefore cannot have a deadline.
func start(ctx context.Context, stop context.CancelFunc) error {
	defer time.AfterFunc(proctest.Timeout, stop).Stop()
	return chromedp.Do(ctx)
}

// page is a tab with a profile of its own. The test fails when it reports an error, be it a
// script's or a breach of the content policy.
type page struct {
	t     *testing.T
	ctx   context.Context
	close context.CancelFunc
}

// open opens a tab at an address below the console of a server, such as "#/services".
func (b *browser) open(server, at string) *page {
	b.t.Helper()
	ctx, stop := chromedp.NewContext(b.ctx, chromedp.WithNewBrowserContext())
	var watch sync.WaitGroup
	b.t.Cleanup(func() {
		stop()
		watch.Wait()
	})
	if err := start(ctx, stop); err != nil {
		b.t.Fatalf("open a tab: %v", err)
	}
	messages := chromedp.Console(ctx)
	watch.Go(func() {
		for m, err := range messages {
			switch {
			case err != nil && ctx.Err() == nil:
				b.t.Errorf("read the browser's console: %v", err)
			case m.IsException(), m.Type == chromedp.ConsoleError && m.Source != "network": // tests provoke rejected requests
				b.t.Errorf("the page reports: %s (%s:%d)", m.Text, m.URL, m.Line+1)
			}
		}
	})
	p := &page{b.t, ctx, stop}
	run(p, "open "+at, chromedp.Navigate("http://"+server+"/nacos/"+at))
	return p
}

// run runs an action in a tab. An error or a hang ends the test.
func run[T any](p *page, what string, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, proctest.Timeout)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		p.t.Fatalf("%.500s: %v", what, err)
	}
	return result
}

// call runs a DevTools command for which chromedp has no action.
func call[P, R any](p *page, command cdp.Command[P, R], params P) {
	p.t.Helper()
	run(p, command.Method, func(ctx context.Context, tab *chromedp.Target) (R, error) { return cdp.Call(ctx, tab, command, params) })
}

// eval returns the value of an expression, after it has settled if it is a promise.
func (p *page) eval(expression string) any {
	p.t.Helper()
	asUser := func(e *runtime.EvaluateParams) { e.UserGesture = new(true) }
	return run(p, expression, chromedp.Evaluate[any](expression, chromedp.EvalAwaitPromise, asUser))
}

// reload loads the page again.
func (p *page) reload() {
	p.t.Helper()
	run(p, "reload", chromedp.Reload())
}

// sees waits until a text is on the page.
func (p *page) sees(text string) {
	p.t.Helper()
	p.until("the page says "+text, "document.body?.innerText.includes("+quoted(text)+")")
}

// until waits until an expression is true.
func (p *page) until(what, expression string) {
	p.t.Helper()
	holds := false
	defer func() {
		if !holds {
			p.t.Logf("the page at %v:\n%v", p.eval("location.href"), p.eval("document.body?.innerText"))
		}
	}()
	proctest.Eventually(p.t, proctest.Timeout, what, func() bool { return p.eval("Boolean("+expression+")") == true })
	holds = true
}

// click clicks on the button or link with a text, once it is there; in a dialog if one is open.
func (p *page) click(text string) {
	p.t.Helper()
	p.until("there is "+text+" to click on", `(() => {
		const all = [...(document.querySelector('dialog') ?? document).querySelectorAll('a, button')]
		const found = all.find(e => e.innerText.trim() === `+quoted(text)+` && !e.disabled)
		found?.click()
		return found
	})()`)
}

// fill types into the field with a label.
func (p *page) fill(label, text string) {
	p.t.Helper()
	p.until("there is the field "+label, `(() => {
		const all = [...(document.querySelector('dialog') ?? document).querySelectorAll('label')]
		const found = all.find(e => e.firstChild.textContent.trim() === `+quoted(label)+`)?.control
		found?.focus()
		found?.select?.()
		return found
	})()`)
	p.insert(text)
}

// write replaces the text of the editor.
func (p *page) write(text string) {
	p.t.Helper()
	p.until("there is an editor", "!document.querySelector('dialog') && document.querySelector('.editor textarea')")
	// In one step: the page may be about to show a new text, and then nothing is selected any more.
	p.eval("(() => { const e = document.querySelector('.editor textarea'); e.focus(); e.select(); document.execCommand('insertText', false, " + quoted(text) + ") })()")
}

// insert types into the field that has the focus.
func (p *page) insert(text string) {
	p.t.Helper()
	call(p, input.InsertText, input.InsertTextParams{Text: text})
}

// press presses "Tab", "Enter" or "Escape".
func (p *page) press(keys ...string) {
	p.t.Helper()
	for _, key := range keys {
		run(p, "press "+key, chromedp.KeyEvent(map[string]string{"Tab": kb.Tab, "Enter": kb.Enter, "Escape": kb.Escape}[key]))
	}
}

// look sets the size of the window, and whether the user prefers dark.
func (p *page) look(width, height int64, dark bool) {
	p.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	call(p, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: height, DeviceScaleFactor: 1, Mobile: width < 600})
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// shoot writes a picture of the page.
func (p *page) shoot(file string) {
	p.t.Helper()
	if err := os.WriteFile(file, run(p, "take a screenshot", chromedp.CaptureScreenshot()), 0o644); err != nil {
		p.t.Fatal(err)
	}
}

func quoted(s string) string {
	b, _ := json.Marshal(s)
	return string(b)
}

// must sends a request to a server as a client would.
func must(t *testing.T, addr, method, format string, args ...any) string {
	t.Helper()
	a, err := proctest.Send(addr, "", method, "/nacos"+fmt.Sprintf(format, args...), "")
	if err := proctest.OK(a, err); err != nil {
		t.Fatalf("%s %s: %v", method, strings.TrimSpace(format), err)
	}
	return a.Body
}
