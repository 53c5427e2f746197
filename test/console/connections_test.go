//go:build ci || full

package console

import (
	"net"
	"strconv"
	"testing"

	"nactor/test/harness/grpctest"
	"nactor/test/harness/proctest"
)

// connect connects a 2.x client to the node at addr, once the cluster has switched to 2.0.
func connect(t *testing.T, addr string) (client *grpctest.Client) {
	t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	httpPort, _ := strconv.Atoi(port)
	proctest.Eventually(t, proctest.Timeout, "a 2.x client subscribes", func() (err error) {
		client, err = grpctest.Connect(t.Context(), net.JoinHostPort(host, strconv.Itoa(httpPort+1000)), nil)
		if err != nil {
			return err
		}
		if err = client.Subscribe(t.Context(), "orders"); err != nil {
			client.Close()
		}
		return err
	})
	t.Cleanup(client.Close)
	return client
}

// An operator inspects a 2.x client, sees the outage that its closed connection causes, and moves the
// remaining clients off their node.
func TestConnectedClients(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	nodes := proctest.StartCluster(t, 2, "--set", "nactor.upgrade.check-interval=500")
	provider, first, second := connect(t, nodes[0].Addr), connect(t, nodes[1].Addr), connect(t, nodes[1].Addr)
	if err := provider.Register(t.Context(), "orders", "127.0.1.1", 80, "zone", "a"); err != nil {
		t.Fatal(err)
	}
	p := b.open(nodes[0].Addr, "#/actor?name=public@@DEFAULT_GROUP@@orders")
	p.waitUntil("the instance links to its client", "document.querySelector('td[data-head=Client] a')?.click() ?? !location.hash.includes('orders')")
	p.waitForText("Nactor-Bench:v1")
	p.waitUntil("the client has its instance and its subscription", `['127.0.1.1:80', 'orders'].every((text, i) =>
		document.querySelectorAll('main table')[i]?.innerText.includes(text))`)
	p.checkFits("connected-client")

	p.click("Clients")
	p.fill("Address", " 127.0.1.1:80 ") // as events print it
	p.waitForText("Total: 1")
	p.click("127.0.1.1")
	p.waitForText("healthy")

	provider.Abort()
	p.click("Overview")
	p.waitUntil("the outage has its cause", `/orders has no available instance[^]*Its connection closed/.test(document.querySelector('.outage')?.innerText)`)

	p.click("Nodes")
	p.waitUntil("only one node has clients", "[...document.querySelectorAll('td button:enabled')].filter(b => b.innerText === 'Move clients…').length === 1")
	p.eval(`window.realFetch = fetch, window.fetch = (url, options) => // a node did not respond
		url.includes('smartReload') ? Promise.resolve(new Response('Fail')) : realFetch(url, options), true`)
	p.click("Rebalance clients")
	p.waitForText("The server could not do this.")
	p.click("Move clients…")
	p.waitForText("Move clients off " + nodes[1].Addr)
	p.choose("Target node", nodes[0].Addr)
	p.click("Move")
	p.waitForNoDialog()
	proctest.Eventually(t, proctest.Timeout, "both clients are asked to move", func() bool { return first.AskedToMove() && second.AskedToMove() })
}
