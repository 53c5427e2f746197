//go:build ci || full

package console

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// gate lets a test hold the page's requests, and records those that would change something.
const gate = `{
	const realFetch = fetch
	window.gate = { writes: [], held: [], holds: null }
	window.fetch = async (url, options) => {
		const request = options.method + ' ' + url
		if (gate.holds?.test(request)) await new Promise(release => gate.held.push(release))
		options.signal.throwIfAborted()
		if (options.method !== 'GET' && !url.endsWith('/check')) gate.writes.push(request)
		return realFetch(url, options)
	}
}`

// hold delays the requests whose method and URL match a regular expression, and waits until press has caused one.
func (p *page) hold(pattern string, press func()) {
	p.t.Helper()
	p.eval("gate.holds = new RegExp(" + quoted(pattern) + "), true")
	press()
	p.waitUntil("a request is held", "gate.held.length > 0")
}

// release lets the held requests go on, and returns the writes that the page has sent a few round trips later.
func (p *page) release() any {
	p.t.Helper()
	return p.eval(`import('./console/router.js').then(async ({ refresh }) => {
		gate.holds = null
		gate.held.splice(0).forEach(release => release())
		await refresh()
		await refresh()
		return gate.writes.splice(0).join()
	})`)
}

func TestCancelSendsNothing(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), skipLoopback...)
	for _, ip := range []string{"127.0.0.5", "127.0.0.6"} {
		mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&port=80&ephemeral=false&ip=%s", ip)
	}
	mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=G&dataId=a&content=old")
	p := b.open(s.Addr, "#/")
	p.eval(gate)
	const service, config = "#/service?group=DEFAULT_GROUP&name=orders", "#/config?group=G&name=a"
	cancel, escape := func() { p.click("Cancel") }, func() { p.press("Escape") }
	leave := func() { p.eval("location.hash = '#/nodes'"); p.waitForText("Last seen") }
	for _, tc := range []struct {
		name, at, open, confirm, read string
		cancel                        func()
	}{
		{"Cancel", config, "Publish…", "Publish", "/releases", cancel},
		{"Escape", "#/client?name=127.0.0.5", "Drain host…", "Take offline", "catalog/host", escape},
		{"leaving a dialog", service, "Edit", "Save", "pageSize=100000", leave},
		{"leaving a button", service, "", "Take offline", "pageSize=100000", leave},
		{"a read whose failure is ignored", config, "", "Propose…", "/check", leave},
	} {
		p.eval("location.hash = " + quoted(tc.at))
		if tc.at == config {
			p.setEditor("new")
		}
		if tc.open != "" {
			p.click(tc.open)
			p.waitUntil("the dialog is open", "document.querySelector('dialog')")
		}
		p.hold(tc.read, func() { p.click(tc.confirm) })
		tc.cancel()
		if writes := p.release(); writes != "" {
			t.Errorf("after %s, the page sent %v", tc.name, writes)
		}
		p.waitForNoDialog()
	}

	p.eval("location.hash = " + quoted(service))
	p.click("Edit service")
	p.hold("^PUT", func() { p.click("Save") })
	escape()
	p.waitForText("It may have been executed")
	p.waitForOneDialog()
	p.checkFits("canceled-too-late")
	if writes := p.release(); writes != "" {
		t.Errorf("a write that waited in the browser was sent: %v", writes)
	}
	p.click("Close")
	p.waitForNoDialog()
	p.click("Take offline")
	p.waitForText("1 offline")
}

// hurry makes the page's timeouts 30 times shorter.
const hurry = `window.realTimeout = setTimeout, window.setTimeout = (f, ms) => realTimeout(f, ms >= 30000 ? ms / 30 : ms), true`

func TestHangingServer(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), skipLoopback...)
	mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=G&dataId=a&content=a")
	for _, ip := range []string{"127.0.0.5", "127.0.0.6"} {
		mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&port=80&ephemeral=false&ip=%s", ip)
	}
	overview, p := b.open(s.Addr, "#/"), b.open(s.Addr, "#/service?group=DEFAULT_GROUP&name=orders")
	overview.waitForText("All nodes are up")
	p.waitForText("127.0.0.5:80")
	p.eval(hurry)
	s.Pause()
	defer s.Resume()
	overview.waitForUpdate("This node has not responded yet.")
	overview.waitForText("may be out of date")
	overview.waitForNoText("All nodes are up")
	overview.checkFits("overview-overdue")

	p.waitForUpdate("This node is not responding.")
	p.waitForText("may be out of date")
	p.click("Take offline")
	p.waitUntil("the row has the failure", "document.querySelector('td .error')?.innerText.includes('did not respond')")
	p.checkFits("service-old")
	p.click("Delete service")
	p.click("Delete")
	p.waitForText("may or may not have been executed")
	p.click("Cancel")

	p.eval("window.setTimeout = realTimeout, true")
	s.Resume()
	overview.waitForText("All nodes are up")
	overview.waitForNoText("may be out of date")
	p.waitUntil("no failure is left", "!document.querySelector('.error')")
}

// A transfer may take longer than the timeout, but a download must not stall. The test owns the page's timers.
func TestLongTransfers(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	chunks := make(chan string)
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr}))
	mux.HandleFunc("/nacos/slow", func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/x-text") // browsers hold back what they have to sniff
		for {
			select {
			case chunk := <-chunks:
				if chunk == "" {
					return
				}
				io.WriteString(w, chunk)
				w.(http.Flusher).Flush()
			case <-r.Context().Done():
				return
			}
		}
	})
	mux.HandleFunc("/nacos/gateway", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) })
	proxy := httptest.NewServer(mux)
	defer proxy.Close()
	p := b.open(proxy.Listener.Addr().String(), "#/nowhere")
	defer p.close()
	p.waitForText("Page not found")
	p.eval(`import('./console/api.js').then(api => {
		const [set, clear] = [setTimeout, clearTimeout], timers = new Set()
		let now = 0
		window.armed = 0
		window.setTimeout = (run, ms) => {
			if (!(ms >= api.timeout)) return set(run, ms)
			const timer = { run, at: now + ms }
			armed++
			timers.add(timer)
			return timer
		}
		window.clearTimeout = timer => timers.delete(timer) || clear(timer)
		Object.defineProperty(document, 'hidden', { value: true }) // ends the polls
		window.pass = seconds => {
			now += seconds * 1000
			for (const timer of timers) if (timer.at <= now) timer.run()
		}
		window.begin = (...request) => {
			window.ended = false
			window.result = api.send(...request).catch(error => error.message).finally(() => { ended = true })
		}
		return import('./console/router.js').then(({ refresh }) => refresh())
	})`)
	feed := func(chunk string) {
		before := p.eval("armed")
		chunks <- chunk
		p.waitUntil("the page has got "+chunk, fmt.Sprint("armed > ", before))
	}
	expect := func(what, want string) {
		t.Helper()
		if got := p.eval("result").(string); !strings.Contains(got, want) {
			t.Errorf("%s results in %q, want %q", what, got, want)
		}
	}

	p.eval("begin('POST', 'slow', { content: 'x'.repeat(1 << 20) }), pass(100)")
	for _, chunk := range []string{"<a", "b", "c>"} {
		feed(chunk)
		p.eval("pass(20)")
	}
	chunks <- ""
	expect("a slow upload and download", "<abc>")

	p.eval("begin('GET', 'slow')")
	feed("a")
	p.waitUntil("the download ends", "pass(30) ?? window.ended")
	expect("a stalled download", "did not respond")

	p.eval("begin('POST', 'gateway')")
	expect("a proxy's timeout", "may or may not have been executed")
}
