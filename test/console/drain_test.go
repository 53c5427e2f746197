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
	p.waitForText("Instances to skip: 1")
	p.checkFits("drain-skip")
	p.click("Take offline")
	p.waitForText("1 of 2 offline")

	admin.send("POST", instance+lasting+"&enabled=false", "prod", "stock", "127.0.1.1") // it warms up
	p.click("Drain host…")
	p.waitForText("Instances to skip: 1")
	p.eval(`document.querySelector('.consent').click(), window.realFetch = fetch, window.fetch = (url, options) =>
		String(options.body).includes('cart') ? Promise.reject(new Error()) : realFetch(url, options), true`)
	p.click("Take offline")
	p.waitUntil("cart is left", `/1 of 3[^]*cart/.test(document.querySelector('dialog .error')?.innerText)`)
	p.checkFits("drain-partial")
	p.eval("window.fetch = realFetch, true")
	p.click("Take offline")
	p.waitForText("3 of 3 offline")
	for ns, want := range map[string]bool{"prod": false, "dev": true} {
		if got := strings.Contains(admin.send("GET", "/v1/ns/instance/list?serviceName=orders&namespaceId=%s", ns), "127.0.1.1"); got != want {
			t.Errorf("clients in %s get the host: %t, want %t", ns, got, want)
		}
	}

	admin.send("DELETE", instance, "prod", "orders", "127.0.1.1")
	p.eval("location.hash = '#/', true")
	p.waitForText("Hosts with offline instances (1): 127.0.1.1")
	p.checkFits("drain-overview")
	p.eval("location.hash = '#/clients?offline=true', true")
	p.waitForText("3 offline")
	p.checkFits("drain-clients")
	p.click("127.0.1.1")
	p.waitForText("not running")
	p.click("Bring host online…")
	p.waitForText("Instances to bring online: 3")
	p.checkFits("drain-undo")
	p.click("Bring online")
	p.waitForText("1 of 2 offline")
	p.waitForNoText("overridden")

	admin.send("PUT", instance, "prod", "stock", "127.0.1.1")
	admin.send("PUT", instance, "prod", "cart", "127.0.1.1")
	p.eval("location.hash += '&reload=1', true")
	p.click("Remove overrides…")
	p.waitForText("Instances to skip: 1")
	p.click("Remove overrides")
	p.waitUntil("only stock has an override", `document.querySelector('main').innerText.match(/overridden/g).length === 1`)
}

func TestOverrideIsShownAndRemoved(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), append([]string{"--set", "nactor.check.this-host=false"}, withAuth...)...)
	admin := logIn(t, s.Addr, "nacos")
	const instance = "/v1/ns/instance?port=80&serviceName=cart&ip=127.0.1.1"
	admin.send("POST", "/v1/ns/instance?port=20880&serviceName=cart&ip=127.168.100.200&clusterName=WEST&ephemeral=false") // the widest table
	admin.send("POST", instance+"&ephemeral=false&metadata=zone=a,preserved.heart.beat.timeout=3600000,preserved.ip.delete.timeout=3600000")
	p := b.open(s.Addr, "#/service?name=cart&group=DEFAULT_GROUP")
	p.logIn("nacos")
	p.waitForText("It has a loopback address.")
	p.eval(`document.querySelector('td .actions button').click(), true`)
	p.waitUntil("the dialog is open", `document.querySelector('dialog textarea')`)
	p.eval(`document.querySelector('dialog textarea').value = '{"preserved.heart.beat.timeout": "3600000", "preserved.ip.delete.timeout": "3600000", "zone": "b"}', true`)
	p.click("Save")
	p.waitUntil("only the zone is set", `document.querySelector('.override')?.innerText === 'zone=b (registered: a)'`)
	p.checkFits("override")
	p.click("中文")
	p.waitForText("注册值")
	p.checkFits("override-zh")
	p.click("English")
	p.click("Remove override…")
	p.waitForText("Remove the override of")
	p.checkFits("override-remove")
	p.click("Remove override")
	p.waitForNoText("(registered: a)")
}

func TestKeptDrain(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	const instance = "/v1/ns/instance?port=80&serviceName=cart&ip=%s"
	mustSend(t, s.Addr, "POST", instance+lasting, "127.0.1.1")
	mustSend(t, s.Addr, "POST", instance+lasting, "127.0.1.2")
	p := b.open(s.Addr, "#/client?name=127.0.1.1")
	p.click("Drain host…")
	p.waitForText("on any port")
	p.click("Take offline")
	p.waitForText("drain kept until")
	keptForDays := func(want float64) {
		t.Helper()
		p.waitForNoDialog()
		got := p.eval(`fetch('v1/ns/catalog/host?address=127.0.1.1').then(r => r.json())
			.then(({ data }) => Math.round((data.instances[0].keptUntil - Date.now()) / 86400_000))`)
		if got != want {
			t.Errorf("the drain is kept for %v days, want %v", got, want)
		}
	}
	keptForDays(7)
	mustSend(t, s.Addr, "PATCH", instance+"&enabled=false&keepSeconds=%d", "127.0.1.1", 30*86400)
	p.click("Drain host…")
	p.click("Take offline")
	keptForDays(30)
	p.click("Drain host…")
	p.choose("If the instances stop, keep them offline for", "86400")
	p.click("Take offline")
	keptForDays(1)

	mustSend(t, s.Addr, "DELETE", instance, "127.0.1.1")
	mustSend(t, s.Addr, "POST", "/v1/ns/instance?port=81&serviceName=cart&ip=127.0.1.1"+lasting)
	p.click("cart")
	p.waitForText("These drained instances are not running.")
	p.waitForText("A drain keeps it offline")
	p.waitForText("its host is drained")
	p.checkFits("drain-kept")
	p.click("Delete service")
	p.waitForText("This ends the drains of these instances.")
	p.click("Cancel")
	p.click("127.0.1.1:80")
	p.click("Bring host online…")
	p.click("Bring online")
	p.waitForNoDialog()
	p.waitForNoText("not running")
	p.waitForNoText("Bring host online…")
}
