//go:build ci || full

package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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

	"nactor/test/harness/proctest"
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
		chromedp.Flag("host-resolver-rules", "MAP nactor.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE localhost")))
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

// start starts the browser or tab of a new context. It lives as long as the context of its first
// action, so that context cannot have a deadline.
func start(ctx context.Context, stop context.CancelFunc) error {
	defer time.AfterFunc(proctest.Timeout, stop).Stop()
	return chromedp.Do(ctx)
}

// page is a tab with its own profile. A script error or a Content-Security-Policy violation in it
// fails the test.
type page struct {
	t     *testing.T
	ctx   context.Context
	close context.CancelFunc
}

// open opens a server's console in a new tab, at a location such as "#/services".
func (b *browser) open(server, fragment string) *page {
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
	run(p, "open "+fragment, chromedp.Navigate("http://"+server+"/nacos/"+fragment))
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
	return run(p, expression, evaluate(expression))
}

func evaluate(expression string) chromedp.Action[any] {
	asUser := func(e *runtime.EvaluateParams) { e.UserGesture = new(true) }
	return chromedp.Evaluate[any](expression, chromedp.EvalAwaitPromise, asUser)
}

// reload loads the page again.
func (p *page) reload() {
	p.t.Helper()
	run(p, "reload", chromedp.Reload())
}

// waitForText waits until the page contains text.
func (p *page) waitForText(text string) {
	p.t.Helper()
	p.waitUntil("the page says "+text, "[document.body, ..."+inEditors(".cm-editor")+"].some(e => e?.innerText.includes("+quoted(text)+"))")
}

// inEditors returns an expression for the elements in editors and diffs that match a selector.
func inEditors(selector string) string {
	return "[...document.querySelectorAll('.editor, .diff > div')].flatMap(e => [...e.shadowRoot?.querySelectorAll(" + quoted(selector) + ") ?? []])"
}

// waitForDiff waits for a diff with these changed lines, ignoring indentation.
func (p *page) waitForDiff(removed, added string) {
	p.t.Helper()
	p.waitUntil("a diff changes "+removed+" to "+added, inEditors(".cm-mergeView")+`.some(diff => {
		const changed = side => [...diff.querySelectorAll(side + ' .cm-changedLine')].map(line => line.textContent.trim()).join('\n').trim()
		return changed('.cm-merge-a') === `+quoted(removed)+` && changed('.cm-merge-b') === `+quoted(added)+`
	})`)
}

func (p *page) waitForNoDialog() {
	p.t.Helper()
	p.waitUntil("the dialog is closed", "!document.querySelector('dialog')")
}

// waitForOneDialog waits until a dialog that has opened the next one is closed.
func (p *page) waitForOneDialog() {
	p.t.Helper()
	p.waitUntil("the first dialog is closed", "document.querySelectorAll('dialog').length === 1")
}

// choose selects an option in the dropdown with the given label.
func (p *page) choose(label, value string) {
	p.t.Helper()
	p.waitUntil(label+" has the option "+value, `(() => {
		const all = [...(document.querySelector('dialog') ?? document).querySelectorAll('label')]
		const found = all.find(e => e.firstChild.textContent.trim() === `+quoted(label)+`)?.control
		if (![...found?.options ?? []].some(o => o.value === `+quoted(value)+`)) return false
		found.value = `+quoted(value)+`
		return found.dispatchEvent(new Event('change', { bubbles: true }))
	})()`)
}

// waitUntil waits until a JavaScript expression is true.
func (p *page) waitUntil(what, expression string) {
	p.t.Helper()
	ok := false
	defer func() {
		if !ok {
			p.t.Logf("the page at %v:\n%v", p.eval("location.href"), p.eval("document.body?.innerText"))
		}
	}()
	condition := func(ctx context.Context, tab *chromedp.Target) (any, error) {
		result, err := evaluate("Boolean("+expression+")")(ctx, tab)
		if err != nil && strings.Contains(err.Error(), "navigated or closed") { // a change of language reloads the page
			return false, nil
		}
		return result, err
	}
	proctest.Eventually(p.t, proctest.Timeout, what, func() bool { return run(p, expression, condition) == true })
	ok = true
}

// click waits for the button or link with the given text and clicks it. If a dialog is open, it
// looks only there.
func (p *page) click(text string) {
	p.t.Helper()
	p.waitUntil("there is "+text+" to click on", `(() => {
		const all = [...(document.querySelector('dialog') ?? document).querySelectorAll('a, button')]
		const found = all.find(e => e.innerText.trim() === `+quoted(text)+` && !e.disabled && e.ariaDisabled !== 'true')
		found?.click()
		return found
	})()`)
}

// clickWithKeyboard presses Enter on the button with the given text.
func (p *page) clickWithKeyboard(text string) {
	p.t.Helper()
	p.waitUntil("there is the button "+text, `[...(document.querySelector('dialog') ?? document).querySelectorAll('button:enabled')]
		.some(e => e.innerText.trim() === `+quoted(text)+` && !e.focus())`)
	p.press("Enter")
}

func (p *page) waitForFocus(text string) {
	p.t.Helper()
	p.waitUntil(text+" has the focus", "!document.querySelector('dialog') && document.activeElement.innerText.trim() === "+quoted(text))
}

// fill types into the field with the given label.
func (p *page) fill(label, text string) {
	p.t.Helper()
	p.waitUntil("there is the field "+label, `(() => {
		const all = [...(document.querySelector('dialog') ?? document).querySelectorAll('label')]
		const found = all.find(e => e.firstChild.textContent.trim() === `+quoted(label)+`)?.control
		found?.focus()
		found?.select?.()
		return found
	})()`)
	p.insert(text)
}

// setEditor replaces the content of the editor.
func (p *page) setEditor(text string) {
	p.t.Helper()
	// Select all and paste, in one step.
	p.waitUntil("there is an editor", `!document.querySelector('dialog') && `+inEditors(".cm-content")+`.some(editor => {
		const clipboardData = new DataTransfer()
		clipboardData.setData('text/plain', `+quoted(text)+`)
		editor.focus()
		editor.dispatchEvent(new KeyboardEvent('keydown', { key: 'a', [/Mac/.test(navigator.platform) ? 'metaKey' : 'ctrlKey']: true }))
		editor.dispatchEvent(new ClipboardEvent('paste', { clipboardData }))
		return true
	})`)
}

// undo presses Ctrl+Z in the editor, and returns its content afterward.
func (p *page) undo() any {
	p.t.Helper()
	return p.eval(`(editor => {
		editor.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', [/Mac/.test(navigator.platform) ? 'metaKey' : 'ctrlKey']: true }))
		return [...editor.children].map(line => line.textContent).join('\n')
	})(` + inEditors(".cm-content") + `[0])`)
}

// insert types into the field that has the focus.
func (p *page) insert(text string) {
	p.t.Helper()
	call(p, input.InsertText, input.InsertTextParams{Text: text})
}

// press presses "Tab", "Enter", "Escape", "Down" or a character.
func (p *page) press(keys ...string) {
	p.t.Helper()
	for _, key := range keys {
		if len(key) == 1 { // chromedp would type it even if the page prevents that
			call(p, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: key, Text: key})
			continue
		}
		run(p, "press "+key, chromedp.KeyEvent(map[string]string{"Tab": kb.Tab, "Enter": kb.Enter, "Escape": kb.Escape, "Down": kb.ArrowDown}[key]))
	}
}

// setViewport sets the window size and the preferred color scheme.
func (p *page) setViewport(width, height int64, dark bool) {
	p.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	call(p, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: height, DeviceScaleFactor: 1, Mobile: width < 600, ScreenWidth: width, ScreenHeight: height})
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// screenshot saves a screenshot of the page to file.
func (p *page) screenshot(file string) {
	p.t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, run(p, "take a screenshot", chromedp.CaptureScreenshot()), 0o644)); err != nil {
		p.t.Fatal(err)
	}
}

func quoted(s string) string {
	b, _ := json.Marshal(s)
	return string(b)
}

// mustSend sends an API request and returns the response body. It fails the test on an error.
func mustSend(t *testing.T, addr, method, format string, args ...any) string {
	t.Helper()
	a, err := proctest.Send(addr, "", method, "/nacos"+fmt.Sprintf(format, args...), "")
	if err := proctest.OK(a, err); err != nil {
		t.Fatalf("%s %s: %v", method, strings.TrimSpace(format), err)
	}
	return a.Body
}
