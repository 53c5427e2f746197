//go:build ci || full

package console

import (
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// The writer of one namespace drains a host there, in spite of a stale list and a failed request.
func TestDrainHost(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	admin.createUser("ops", "rw")
	const instance = "/v1/ns/instance?port=80&namespaceId=%s&serviceName=%s&ip=%s"
	for _, ip := range []string{"127.0.1.1", "127.0.1.2"} {
		admin.send("POST", instance+lasting, "prod", "cart", ip)
		admin.send("POST", instance+lasting, "prod", "orders", ip)
		admin.send("POST", instance+lasting, "dev", "orders", ip)
	}
	p := b.open(s.Addr, "#/client?name=127.0.1.1")
	p.logIn("ops")
	p.click("Drain host…")
	p.waitForText("Instances to take offline: 2")
	admin.send("DELETE", instance, "prod", "cart", "127.0.1.2")
	p.click("Take offline")
	p.waitForText("This list is out of date.")
	p.click("Cancel")

	p.click("Drain host…")
	p.waitUntil("the last instance needs consent", "document.querySelector('dialog form:invalid .consent')")
	p.eval(`document.querySelector('.consent').click(), window.realFetch = fetch, window.fetch = (url, options) =>
		String(options.body).includes('cart') ? Promise.reject(new Error()) : realFetch(url, options), true`)
	p.click("Take offline")
	p.waitUntil("cart is left", `/1 of 2[^]*cart/.test(document.querySelector('dialog .error')?.innerText)`)
	p.checkFits("drain-partial")
	p.eval("window.fetch = realFetch, true")
	p.click("Take offline")
	p.waitForText("2 of 2 offline")
	for ns, want := range map[string]bool{"prod": false, "dev": true} {
		if got := strings.Contains(admin.send("GET", "/v1/ns/instance/list?serviceName=orders&namespaceId=%s", ns), "127.0.1.1"); got != want {
			t.Errorf("clients in %s get the host: %t, want %t", ns, got, want)
		}
	}

	p.click("Bring host online…")
	p.waitForText("Instances to bring online: 2")
	p.click("Bring online")
	p.waitForNoText("of 2 offline")
}
