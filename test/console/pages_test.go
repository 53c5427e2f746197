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

// shown is a page of the console, and a text by which it is known to be complete.
type shown struct{ name, at, text string }

var pages = []shown{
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

// configPages are those for servers that have configurations.
var configPages = []shown{
	{"configs", "#/configs", "orders.yaml"},
	{"config", "#/config?group=SHOP&name=orders.yaml", "created"},
}

// startShop starts a cluster in the middle of its upgrade, with what a small shop may have, and
// returns the pages that show it.
func startShop(t *testing.T) (string, []shown) {
	t.Helper()
	specs := proctest.Cluster(t, 3)
	specs[2].Args = append(specs[2].Args, "--as-version", "1.4.2")
	addr := proctest.StartAll(t, specs)[0].Addr
	disableHealthChecks(t, addr)
	for i, name := range []string{"orders", "payments", "customers", "inventory", "shipping", "mail", "search", "recommendations", "invoices", "api-gateway"} {
		for n := range 1 + i*7%5 {
			must(t, addr, "POST", "/v1/ns/instance?serviceName=%s&groupName=SHOP&ip=127.0.%d.%d&port=8080&ephemeral=false&weight=%d&healthy=%t&metadata=version=1.%d,zone=%c",
				name, i, 5+n, 1+n%2, i+n != 4, i, 'a'+n%3)
		}
	}
	must(t, addr, "POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	must(t, addr, "POST", "/v1/auth/users?username=nacos&password=correct+horse&admin=true")
	must(t, addr, "POST", "/v1/auth/users?username=orders-app&password=battery+staple")
	must(t, addr, "POST", "/v1/auth/roles?username=orders-app&role=shop")
	must(t, addr, "POST", "/v1/auth/permissions?role=shop&resource=prod:SHOP:*&action=rw")
	if !hasConfigs(t, addr) {
		return addr, pages
	}
	must(t, addr, "POST", "/v1/cs/configs?dataId=orders.yaml&group=SHOP&type=yaml&content=%%23+where+orders+are+kept%%0Adatabase:%%0A++url:+%%22jdbc:mysql://10.0.0.9/orders%%22%%0A++pool:+20%%0A")
	return addr, slices.Concat(pages, configPages)
}

// keepBusy sends heartbeats until the test ends, so that charts have something to show.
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

// axe checks a page for what keeps people with disabilities out.
const axe = "axe-core@4.14.1"

// readAxe returns its script.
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

// Each page is complete and has no serious fault of accessibility, at three sizes, light and dark.
func TestPages(t *testing.T) {
	b := startBrowser(t)
	script := readAxe(t)
	addr, pages := startShop(t)
	if *screenshots != "" {
		if err := os.MkdirAll(*screenshots, 0o755); err != nil {
			t.Fatal(err)
		}
		keepBusy(t, addr)
	}
	for _, what := range pages {
		p := b.open(addr, what.at)
		p.sees(what.text)
		if *screenshots != "" && what.name == "overview" {
			p.until("the charts have something to show", `/[23]\d seconds ago/.test(document.body.innerText)`)
		}
		p.eval(script + "; true")
		for size, wide := range map[string][2]int64{"phone": {390, 844}, "tablet": {820, 1180}, "desktop": {1440, 900}} {
			for look, dark := range map[string]bool{"light": false, "dark": true} {
				p.look(wide[0], wide[1], dark)
				name := fmt.Sprintf("%s-%s-%s", what.name, size, look)
				if *screenshots != "" {
					p.shoot(filepath.Join(*screenshots, name+".png"))
				}
				if dark && (size == "tablet" || testing.Short()) { // a tablet's colours are those of the others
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
			p.until("the page is there in Chinese", "document.documentElement?.lang === 'zh' && document.querySelector('main h1') && !document.body.innerText.includes('加载中')")
			for look, dark := range map[string]bool{"light": false, "dark": true} {
				p.look(1440, 900, dark)
				p.shoot(filepath.Join(*screenshots, what.name+"-chinese-"+look+".png"))
			}
		}
		p.close() // it would go on polling and rendering
	}
}
