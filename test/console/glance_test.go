//go:build ci || full

package console

import (
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// An operator who starts in an empty public finds the service in trouble and the latest change, and
// is warned before deleting their namespace.
func TestAtAGlance(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nactor.check.this-host=false") // the default
	mustSend(t, s.Addr, "POST", "/v1/console/namespaces?customNamespaceId=%s&namespaceName=Staging", stagingID)
	for _, service := range []string{"carts", "orders&healthy=false"} {
		mustSend(t, s.Addr, "POST", "/v1/ns/instance?namespaceId=%s&ip=127.0.0.5&port=8080&ephemeral=false&serviceName=%s", stagingID, service)
	}
	for _, config := range []string{"a.yaml&username=bob", "b.yaml&username=ann"} {
		mustSend(t, s.Addr, "POST", "/v1/cs/configs?tenant=%s&group=SHOP&content=1&dataId=%s", stagingID, config)
	}
	p := b.open(s.Addr, "#/")
	firstRowHas := func(text string) {
		t.Helper()
		p.waitUntil("the first row has "+text, "document.querySelector('tbody tr')?.innerText.includes("+quoted(text)+")")
	}
	p.waitForText("orders (Staging)")
	p.click("Services")
	p.click("Staging 2")
	firstRowHas("orders")
	p.click("Name")
	firstRowHas("carts")

	p.click("Configurations")
	firstRowHas("bob, 127.0.0.1")
	p.click("Operator")
	firstRowHas("b.yaml")
	p.click("Operator")
	firstRowHas("a.yaml")

	p.click("Namespaces")
	p.click("Delete")
	p.waitForText("Configurations: 2. Services: 2.")
	p.click("Delete")
	p.waitForNoDialog()
	p.click("Configurations")
	p.waitForText("b.yaml")

	p.click("Services")
	p.click("carts")
	p.waitForText("It has a loopback address.")
	p.waitForText("1 not checked")
	p.checkFits("server-host")
}

// The overview counts the subscribers of all nodes, and names a node that it cannot count.
func TestClusterFigures(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	nodes := proctest.StartAll(t, proctest.Cluster(t, 2))
	for _, n := range nodes {
		subscribe(t, n.Addr, "orders")
	}
	p := b.open(nodes[0].Addr, "#/")
	p.waitUntil("there are two subscribers", `/Subscriptions\s+2/.test(document.body.innerText)`)
	p.eval(`document.querySelector('.plot').dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowLeft' }))`)
	p.waitUntil("a chart shows the time at its cursor", `/\d\d:\d\d:\d\d/.test(document.querySelector('figcaption').innerText)`)
	nodes[1].Stop(proctest.Timeout)
	p.waitForText("which sent no figures: " + nodes[1].Addr)
}
