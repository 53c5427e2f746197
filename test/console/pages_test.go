//go:build ci || full

package console

import (
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

var screenshots = flag.String("screenshots", "", "write pictures of all pages to this `directory`")

// pageCase is a console page and a text that appears once it has loaded.
type pageCase struct{ name, at, text string }

// Names as long as those of real installations, which must not widen a page.
const (
	stagingID   = "6f1c2d9e-4b7a-4c35-9e08-d2a51b7c3f64"
	longGroup   = "ORDER_FULFILLMENT_AND_INVOICING_GROUP"
	longService = "providers:com.example.shop.fulfillment.api.ShipmentTrackingService:1.0.0:"
)

var pages = []pageCase{
	{"overview", "#/", "Heartbeats per second"},
	{"services", "#/services", "payments"},
	{"empty", "#/services?ns=nowhere", "Other namespaces have some:"},
	{"unchecked", "#/service?ns=" + stagingID + "&group=" + longGroup + "&name=" + longService, "Health checks are switched off."},
	{"service", "#/service?group=SHOP&name=customers", "127.0.2.5"},
	{"clients", "#/clients", "127.0.2.5"},
	{"client", "#/client?name=127.0.2.5", "customers"},
	{"upgrade", "#/upgrade", "Next: replace "},
	{"bridge", "#/bridge", "No bridge is running"},
	{"nodes", "#/nodes", "readyToUpgrade"},
	{"namespaces", "#/namespaces", "Production"},
	{"users", "#/users", "orders-app"},
	{"switches", "#/switches", "pushEnabled"},
	{"actors", "#/actors", "SHOP@@orders"},
	{"actor", "#/actor?name=public@@SHOP@@customers", "127.0.2.5:8080"},
	{"coordinator", "#/actor?name=cluster", "no vote"},
	{"sign-in", "#/sign-in", "Password"},
}

// configPages are the pages of servers that have the config API.
var configPages = []pageCase{
	{"configs", "#/configs", "orders.yaml"},
	{"long-configs", "#/configs?ns=" + stagingID, "gray release"},
	{"no-configs", "#/configs?ns=prod", "No configurations in Production"},
	{"config", "#/config?group=SHOP&name=orders.yaml", "created"},
	{"gray", "#/config?ns=" + stagingID + "&group=" + longGroup + "&name=" + longService, "Gray release target"},
	{"compare", "#/compare?group=SHOP&name=orders.yaml&left=in:prod", "jdbc:mysql"},
	{"content-search", "#/search?q=pool", "Results: 3"},
	{"deleted", "#/deleted", "No deleted configurations found."},
	{"rollouts", "#/rollouts", "Open proposals"},
	{"mcp", "#/mcp", "order-tracking"},
	{"mcp-server", "#/mcp?name=order-tracking", "postal_code"},
	{"timeline", "#/timeline", "was published"},
}

// startShop starts a half-upgraded cluster with the data of a small shop. It returns a node's
// address and the pages to test.
func startShop(t *testing.T) (string, []pageCase) {
	t.Helper()
	specs := proctest.Cluster(t, 3)
	specs[2].Args = append(specs[2].Args, "--as-version", "1.4.2")
	addr := proctest.StartAll(t, specs)[0].Addr
	disableHealthChecks(t, addr)
	for i, name := range []string{"orders", "payments", "customers", "inventory", "shipping", "mail", "search", "recommendations", "invoices", "api-gateway"} {
		for n := range 1 + i*7%5 {
			mustSend(t, addr, "POST", "/v1/ns/instance?serviceName=%s&groupName=SHOP&ip=127.0.%d.%d&port=8080&ephemeral=false&weight=%d&healthy=%t&metadata=version=1.%d,zone=%c",
				name, i, 5+n, 1+n%2, i+n != 4, i, 'a'+n%3)
		}
	}
	mustSend(t, addr, "POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	mustSend(t, addr, "POST", "/v1/console/namespaces?customNamespaceId=%s&namespaceName=Staging&namespaceDesc=Before+each+release", stagingID)
	mustSend(t, addr, "POST", "/v1/ns/instance?namespaceId=%s&groupName=%s&serviceName=%s&ip=127.0.2.5&port=20880&ephemeral=false&healthy=false&metadata=interface=%[3]s",
		stagingID, longGroup, longService)
	mustSend(t, addr, "POST", "/v1/auth/users?username=nacos&password=correct+horse&admin=true")
	mustSend(t, addr, "POST", "/v1/auth/users?username=orders-app&password=battery+staple")
	mustSend(t, addr, "POST", "/v1/auth/roles?username=orders-app&role=shop")
	mustSend(t, addr, "POST", "/v1/auth/permissions?role=shop&resource=prod:SHOP:*&action=rw")
	mustSend(t, addr, "POST", "/v1/auth/permissions?role=shop&resource=%s:%s:*&action=r", stagingID, longGroup)
	if !hasConfigs(t, addr) {
		return addr, pages
	}
	mustSend(t, addr, "POST", "/v1/cs/configs?dataId=orders.yaml&group=SHOP&type=yaml&content=%%23+where+orders+are+kept%%0Adatabase:%%0A++url:+%%22jdbc:mysql://10.0.0.9/orders%%22%%0A++pool:+20%%0A")
	for _, version := range []string{"content=pool=10%0Attl=30", "content=pool=20%0Attl=30", "content=pool=40%0Attl=30&tag=green"} {
		mustSend(t, addr, "POST", "/v1/cs/configs?tenant=%s&group=%s&dataId=%s&appName=shipment-tracking&username=release-pipeline&%s",
			stagingID, longGroup, longService, version)
	}
	mustSend(t, addr, "POST", "/v1/cs/rollouts/propose?tenant=%s&group=%s&dataId=%s&content=pool=30&comment=For+the+sale",
		stagingID, longGroup, longService)
	for _, release := range [][2]string{{"POST", "1.0.0"}, {"PUT", "1.1.0"}} {
		mustSend(t, addr, release[0], "/v3/admin/ai/mcp?%s", url.Values{
			"serverSpecification": {`{"name":"order-tracking","description":"Looks up orders and their shipments.","protocol":"mcp-sse",
				"version":"` + release[1] + `","remoteServerConfig":{"exportPath":"/sse"}}`},
			"toolSpecification": {`{"tools":[{"name":"track_shipment","description":"Returns where the parcels of an order are.",
				"inputSchema":{"properties":{"order_id":{},"postal_code":{}}}},{"name":"cancel_order"}],"toolsMeta":{"cancel_order":{"enabled":false}}}`},
			"endpointSpecification": {`{"type":"REF","data":{"groupName":"SHOP","serviceName":"payments"}}`},
		}.Encode())
	}
	return addr, slices.Concat(pages, configPages)
}

// keepBusy sends heartbeats until the test ends, so that the charts have data.
func keepBusy(t *testing.T, addr string) {
	beats := time.NewTicker(20 * time.Millisecond)
	done := make(chan struct{})
	t.Cleanup(func() { close(done) })
	go func() {
		defer beats.Stop()
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-beats.C:
			}
			instance := fmt.Sprintf("?serviceName=SHOP@@carts&ip=127.0.9.%d&port=8080", i/100%250)
			if i%100 == 0 {
				proctest.Send(addr, "", "POST", "/nacos/v1/ns/instance"+instance, "")
			}
			for range 1 + i/100%3 {
				proctest.Send(addr, "", "PUT", "/nacos/v1/ns/instance/beat"+instance, "")
			}
		}
	}()
}

// axe is the npm package of the accessibility checker.
const axe = "axe-core@4.14.1"

// readAxe installs axe and returns its script.
func readAxe(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", axe).CombinedOutput(); err != nil {
		proctest.Require(t, fmt.Errorf("npm install %s: %w\n%s", axe, err, out))
	}
	script, err := os.ReadFile(filepath.Join(dir, "node_modules/axe-core/axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

// pressNext closes the open dialog, and presses each kind of button on the page until one opens another.
// It returns that button's text, or "" once all were pressed.
const pressNext = `(async () => {
	const tick = () => new Promise(resolve => setTimeout(resolve, 10)), pressed = window.pressed ??= new Set()
	const name = button => button.closest('table')?.ariaLabel + button.textContent
	URL.createObjectURL = () => location.hash
	document.querySelector('dialog')?.close()
	do await tick(); while (document.querySelector('dialog'))
	for (let button; (button = [...document.querySelectorAll('main button')].find(b => !b.disabled && !pressed.has(name(b))));) {
		pressed.add(name(button))
		button.click()
		do await tick(); while (button.isConnected && button.ariaBusy === 'true')
		if (document.querySelector('dialog')) return button.textContent
	}
	return ''
})()`

// cutOff lists what does not fit the width of the page, or of the open dialog. Only an editor may scroll sideways.
const cutOff = `(async () => {
	await new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve))) // charts and diffs follow a resize
	const root = document.querySelector('dialog') ?? document.documentElement
	return [root, ...root.querySelectorAll(':not(input, select, textarea, .editor)')]
		.filter(e => e.clientWidth > 0 && (e.scrollWidth > e.clientWidth + 1 || e.getBoundingClientRect().right > screen.width + 1))
		.slice(-3).map(e => e.cloneNode().outerHTML + ' ' + e.innerText.slice(0, 60)).join('\n')
})()`

// squeezed lists the table cells whose text takes more than three lines. An actor's identity has
// a fourth for its kind, and metadata is a list of any length.
const squeezed = `[...document.querySelectorAll('th, td:not(:has(.metadata))')].filter(cell => {
	const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT)
	const range = new Range()
	let lines = 0
	let bottom = -Infinity
	while (texts.nextNode()) {
		range.selectNode(texts.currentNode)
		for (const box of range.getClientRects()) {
			if (box.top + box.height / 2 > bottom) lines++
			bottom = box.bottom
		}
	}
	return lines > (cell.querySelector('.identity') ? 4 : 3)
}).map(cell => cell.innerText).join('\n')`

var viewports = map[string][2]int64{"phone": {390, 844}, "tablet": {820, 1180}, "desktop": {1280, 800}}

// checkFits checks that nothing is cut off on a phone or a desktop, and saves screenshots if they are wanted.
func (p *page) checkFits(name string) {
	p.t.Helper()
	for _, size := range []string{"phone", "desktop"} {
		p.setViewport(viewports[size][0], viewports[size][1], false)
		if found := p.eval(cutOff); found != "" {
			p.t.Errorf("%s is cut off on a %s:\n%v", name, size, found)
		}
		if *screenshots != "" {
			p.screenshot(filepath.Join(*screenshots, name+"-"+size+".png"))
		}
	}
}

// checkAccessible checks for serious accessibility violations, at three sizes, light and dark.
func (p *page) checkAccessible(name string) {
	p.t.Helper()
	for size, viewport := range viewports {
		for scheme, dark := range map[string]bool{"light": false, "dark": true} {
			if dark && size == "tablet" || !tier.IsFull && (dark || size != "desktop") { // a tablet has no colors of its own
				continue
			}
			p.setViewport(viewport[0], viewport[1], dark)
			if found := p.eval(`axe.run().then(r => r.violations.filter(v => ['serious', 'critical'].includes(v.impact))
				.map(v => v.help + ': ' + v.nodes.map(n => n.html + ' ' + n.failureSummary).join('\n')).join('\n'))`); found != "" {
				p.t.Errorf("%s, %s, %s: %v", name, size, scheme, found)
			}
		}
	}
}

// checkDialogs presses the buttons of a page, including its bulk actions, and checks the dialogs that they open.
func (p *page) checkDialogs(tc pageCase) {
	p.t.Helper()
	p.eval(`document.querySelectorAll('main details').forEach(d => { d.open = true }), document.querySelector('main th input')?.click()`)
	for n := 1; ; n++ {
		button := p.eval(pressNext)
		if button == "" {
			break
		}
		p.checkFits(fmt.Sprintf("%s-dialog-%d", tc.name, n))
		if strings.Contains(tc.at, stagingID) && p.eval(`!document.querySelector('dialog :is(.primary, .danger)')`) == false {
			p.waitUntil(fmt.Sprint("the dialog of ", button, " names the namespace"), `document.querySelector('dialog').innerText.includes('Staging')`)
		}
	}
	if shown := p.eval(`[...document.querySelectorAll('.error')].map(e => e.innerText).join()`); shown != "" {
		p.t.Errorf("%s: %v", tc.name, shown)
	}
	if found := p.eval(cutOff); found != "" {
		p.t.Errorf("%s is cut off with its details open:\n%v", tc.name, found)
	}
}

// Each page loads, is accessible and fits the screen. Its buttons work.
func TestPages(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	script := readAxe(t)
	addr, pages := startShop(t)
	if *screenshots != "" {
		keepBusy(t, addr)
		slices.Reverse(pages) // the overview comes last, when its charts have data
	}
	for _, tc := range pages {
		t.Run(tc.name, func(t *testing.T) {
			p := (&browser{t, b.ctx}).open(addr, tc.at)
			p.waitForText(tc.text)
			p.eval(script + "; true")
			p.checkAccessible(tc.name)
			p.checkFits(tc.name)
			if found := p.eval(squeezed); found != "" {
				t.Errorf("these cells have too many lines on a desktop:\n%v", found)
			}
			if tc.name == "empty" {
				p.press("/")
				p.insert("customers")
				p.waitForText("Results: 1")
				p.checkAccessible("search")
				p.press("Escape")
			}
			if *screenshots != "" {
				p.eval("localStorage.setItem('nactor-language', 'zh')")
				p.reload()
				p.waitUntil("the page loads in Chinese", "document.documentElement?.lang === 'zh' && document.querySelector('main h1') && !document.body.innerText.includes('加载中')")
				p.checkFits(tc.name + "-chinese")
				p.setViewport(1440, 900, true)
				p.screenshot(filepath.Join(*screenshots, tc.name+"-chinese-dark.png"))
				p.eval("localStorage.clear()")
				p.reload()
				p.waitForText(tc.text)
			}
			p.checkDialogs(tc)
		})
	}
}
