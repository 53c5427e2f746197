package console

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"nactor/test/proctest"
)

var screenshots = flag.String("screenshots", "", "write pictures of all pages to this `directory`")

// pageCase is a console page and a text that appears once it has loaded.
type pageCase struct{ name, at, text string }

var pages = []pageCase{
	{"overview", "#/", "Heartbeats per second"},
	{"services", "#/services", "payments"},
	{"empty", "#/services?ns=nowhere", "No services registered yet"},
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
	{"config", "#/config?group=SHOP&name=orders.yaml", "created"},
	{"compare", "#/compare?group=SHOP&name=orders.yaml&left=in:prod", "jdbc:mysql"},
	{"deleted", "#/deleted", "No deleted configurations found."},
	{"changes", "#/changes", "Publish configuration"},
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
	mustSend(t, addr, "POST", "/v1/auth/users?username=nacos&password=correct+horse&admin=true")
	mustSend(t, addr, "POST", "/v1/auth/users?username=orders-app&password=battery+staple")
	mustSend(t, addr, "POST", "/v1/auth/roles?username=orders-app&role=shop")
	mustSend(t, addr, "POST", "/v1/auth/permissions?role=shop&resource=prod:SHOP:*&action=rw")
	if !hasConfigs(t, addr) {
		return addr, pages
	}
	mustSend(t, addr, "POST", "/v1/cs/configs?dataId=orders.yaml&group=SHOP&type=yaml&content=%%23+where+orders+are+kept%%0Adatabase:%%0A++url:+%%22jdbc:mysql://10.0.0.9/orders%%22%%0A++pool:+20%%0A")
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

// pressButtons presses each kind of button on a page and closes the dialog that it opens. It returns the
// errors that the page shows.
const pressButtons = `(async () => {
	const tick = () => new Promise(resolve => setTimeout(resolve, 10)), pressed = new Set()
	const name = button => button.closest('table')?.ariaLabel + button.textContent
	URL.createObjectURL = () => location.hash
	document.querySelectorAll('main details').forEach(d => { d.open = true })
	await tick()
	for (let button; (button = [...document.querySelectorAll('main button')].find(b => !b.disabled && !pressed.has(name(b))));) {
		pressed.add(name(button))
		button.click()
		do await tick(); while (button.isConnected && button.disabled)
		document.querySelector('dialog')?.close()
		while (document.querySelector('dialog')) await tick()
	}
	return [...document.querySelectorAll('.error')].map(e => e.innerText).join()
})()`

// Each page loads and has no serious accessibility violations, at three sizes, light and dark. Its
// buttons work.
func TestPages(t *testing.T) {
	b := startBrowser(t)
	script := readAxe(t)
	addr, pages := startShop(t)
	if *screenshots != "" {
		keepBusy(t, addr)
	}
	for _, tc := range pages {
		p := b.open(addr, tc.at)
		p.waitForText(tc.text)
		if *screenshots != "" && tc.name == "overview" {
			p.waitUntil("the charts have data", `/[23]\d seconds ago/.test(document.body.innerText)`)
		}
		p.eval(script + "; true")
		for size, viewport := range map[string][2]int64{"phone": {390, 844}, "tablet": {820, 1180}, "desktop": {1440, 900}} {
			for scheme, dark := range map[string]bool{"light": false, "dark": true} {
				p.setViewport(viewport[0], viewport[1], dark)
				name := fmt.Sprintf("%s-%s-%s", tc.name, size, scheme)
				if *screenshots != "" {
					p.screenshot(filepath.Join(*screenshots, name+".png"))
				}
				if dark && (size == "tablet" || testing.Short()) { // a tablet has the same colors as the other sizes
					continue
				}
				if found := p.eval(`axe.run().then(r => r.violations.filter(v => ['serious', 'critical'].includes(v.impact))
					.map(v => v.help + ': ' + v.nodes.map(n => n.html + ' ' + n.failureSummary).join('\n')).join('\n'))`); found != "" {
					t.Errorf("%s: %v", name, found)
				}
			}
		}
		if *screenshots != "" {
			p.eval("localStorage.setItem('nactor-language', 'zh')")
			p.reload()
			p.waitUntil("the page loads in Chinese", "document.documentElement?.lang === 'zh' && document.querySelector('main h1') && !document.body.innerText.includes('加载中')")
			for scheme, dark := range map[string]bool{"light": false, "dark": true} {
				p.setViewport(1440, 900, dark)
				p.screenshot(filepath.Join(*screenshots, tc.name+"-chinese-"+scheme+".png"))
			}
		}
		if shown := p.eval(pressButtons); shown != "" {
			t.Errorf("%s: %v", tc.name, shown)
		}
		p.close() // or it would keep polling and rendering
	}
}
