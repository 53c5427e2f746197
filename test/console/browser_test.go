package console

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/test/proctest"
)

// browser is a Chromium without a window, driven by its DevTools protocol: JSON messages on two
// pipes, each ended by a zero byte.
type browser struct {
	t    *testing.T
	send *os.File

	mu      sync.Mutex
	last    int
	answers map[int]chan message
	pages   map[string]*page // by session
}

type message struct {
	ID      int             `json:"id,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *struct {
		Message string `json:"message"`
	} `json:"error,omitempty"`
}

// startBrowser starts a Chromium that ends with the test.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	bin := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if at, err := exec.LookPath(name); err == nil {
			bin = at
			break
		}
	}
	if bin == "" {
		proctest.Require(t, errors.New("there is no Chromium for the web console (Debian: chromium)"))
	}
	theirs, send, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	receive, theirs2, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	profile, err := os.MkdirTemp("", "nactor-chromium-")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars", "--no-first-run",
		"--user-data-dir="+profile, "--remote-debugging-pipe", "--lang=en", "--host-resolver-rules=MAP nactor.test 127.0.0.1")
	cmd.ExtraFiles = []*os.File{theirs, theirs2} // 3 and 4
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	theirs2.Close()
	b := &browser{t: t, send: send, answers: map[int]chan message{}, pages: map[string]*page{}}
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.read(receive)
	}()
	t.Cleanup(func() {
		b.post(message{Method: "Browser.close"})
		ended := time.AfterFunc(5*time.Second, func() { cmd.Process.Kill() })
		cmd.Wait()
		ended.Stop()
		send.Close()
		<-done
		receive.Close()
		os.RemoveAll(profile) // no t.TempDir: what outlives the browser for a moment may still write there
	})
	return b
}

func (b *browser) read(from *os.File) {
	r := bufio.NewReader(from)
	for {
		line, err := r.ReadBytes(0)
		if err != nil {
			return
		}
		var m message
		if err := json.Unmarshal(bytes.TrimSuffix(line, []byte{0}), &m); err != nil {
			continue // of a later protocol
		}
		b.mu.Lock()
		if answer := b.answers[m.ID]; answer != nil {
			delete(b.answers, m.ID)
			answer <- m
		} else if p := b.pages[m.Session]; p != nil {
			p.note(m)
		}
		b.mu.Unlock()
	}
}

// post sends a command and returns where its answer will be.
func (b *browser) post(m message) <-chan message {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last++
	m.ID = b.last
	answer := make(chan message, 1)
	b.answers[m.ID] = answer
	line, _ := json.Marshal(m)
	b.send.Write(append(line, 0)) // an error shows as an answer that does not come
	return answer
}

func (b *browser) call(session, method string, params, result any) {
	b.t.Helper()
	raw, err := json.Marshal(params)
	if err != nil {
		b.t.Fatal(err)
	}
	select {
	case m := <-b.post(message{Method: method, Params: raw, Session: session}):
		if m.Error != nil {
			b.t.Fatalf("%s: %s", method, m.Error.Message)
		}
		if result != nil {
			if err := json.Unmarshal(m.Result, result); err != nil {
				b.t.Fatalf("%s: %v", method, err)
			}
		}
	case <-time.After(proctest.Timeout):
		b.t.Fatalf("%s: the browser does not answer", method)
	}
}

type params map[string]any

// page is a tab with a profile of its own. The test fails when it reports an error, be it a
// script's or a breach of the content policy.
type page struct {
	*browser
	session string
	origin  string
	errors  []string // guarded by browser.mu
}

// open opens a tab at an address below the console of a server, such as "#/services".
func (b *browser) open(server, at string) *page {
	b.t.Helper()
	var context struct{ BrowserContextID string }
	var target struct{ TargetID string }
	var attached struct{ SessionID string }
	b.call("", "Target.createBrowserContext", params{}, &context)
	b.call("", "Target.createTarget", params{"url": "about:blank", "browserContextId": context.BrowserContextID}, &target)
	b.call("", "Target.attachToTarget", params{"targetId": target.TargetID, "flatten": true}, &attached)
	p := &page{browser: b, session: attached.SessionID, origin: "http://" + server + "/nacos/"}
	b.mu.Lock()
	b.pages[p.session] = p
	b.mu.Unlock()
	for _, domain := range []string{"Runtime", "Log", "Page"} {
		p.do(domain+".enable", params{})
	}
	p.do("Page.navigate", params{"url": p.origin + at})
	b.t.Cleanup(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, e := range p.errors {
			b.t.Errorf("the page reports: %s", e)
		}
	})
	return p
}

func (p *page) do(method string, v params) { p.t.Helper(); p.call(p.session, method, v, nil) }

// note keeps the errors that a page reports, but for refusals of requests, which it may provoke.
func (p *page) note(m message) {
	var e struct {
		Entry            struct{ Level, Source, Text string }
		ExceptionDetails struct{ Exception struct{ Description string } }
	}
	if json.Unmarshal(m.Params, &e) != nil {
		return
	}
	if m.Method == "Runtime.exceptionThrown" {
		p.errors = append(p.errors, e.ExceptionDetails.Exception.Description)
	}
	if m.Method == "Log.entryAdded" && e.Entry.Level == "error" && e.Entry.Source != "network" {
		p.errors = append(p.errors, e.Entry.Text)
	}
}

// eval returns the value of an expression, after it has settled if it is a promise.
func (p *page) eval(expression string) any {
	p.t.Helper()
	var r struct {
		Result           struct{ Value any }
		ExceptionDetails *struct{ Exception struct{ Description string } }
	}
	p.call(p.session, "Runtime.evaluate", params{"expression": expression, "awaitPromise": true, "returnByValue": true, "userGesture": true}, &r)
	if r.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", expression, r.ExceptionDetails.Exception.Description)
	}
	return r.Result.Value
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
	p.do("Input.insertText", params{"text": text})
}

// write replaces the text of the editor.
func (p *page) write(text string) {
	p.t.Helper()
	p.until("there is an editor", "!document.querySelector('dialog') && document.querySelector('.editor textarea')")
	// In one step: the page may be about to show a new text, and then nothing is selected any more.
	p.eval("(() => { const e = document.querySelector('.editor textarea'); e.focus(); e.select(); document.execCommand('insertText', false, " + quoted(text) + ") })()")
}

// press presses keys such as "Tab" or "Enter".
func (p *page) press(keys ...string) {
	p.t.Helper()
	codes := map[string]int{"Tab": 9, "Enter": 13, "Escape": 27}
	for _, key := range keys {
		text := ""
		if key == "Enter" {
			text = "\r"
		}
		event := params{"type": "keyDown", "key": key, "code": key, "windowsVirtualKeyCode": codes[key], "text": text}
		p.do("Input.dispatchKeyEvent", event)
		event["type"] = "keyUp"
		p.do("Input.dispatchKeyEvent", event)
	}
}

// look sets the size of the window, and whether the user prefers dark.
func (p *page) look(width, height int, dark bool) {
	p.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	p.do("Emulation.setDeviceMetricsOverride", params{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
	p.do("Emulation.setEmulatedMedia", params{"features": []params{{"name": "prefers-color-scheme", "value": scheme}}})
}

// shoot writes a picture of the page.
func (p *page) shoot(file string) {
	p.t.Helper()
	var shot struct{ Data string }
	p.call(p.session, "Page.captureScreenshot", params{"format": "png"}, &shot)
	b, err := base64.StdEncoding.DecodeString(shot.Data)
	if err == nil {
		err = os.WriteFile(file, b, 0o644)
	}
	if err != nil {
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
