//go:build ci || full

package console

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// An operator watches three nodes upgrade from 1.X to 2.0, downgrade and upgrade again, and then
// closes double write. The page recovers by itself when its own node is replaced.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	tier.Full(t)
	b := startBrowser(t)
	specs := proctest.Cluster(t, 3)
	for i := range specs {
		specs[i].Args = append(specs[i].Args, "--set", "nactor.upgrade.check-interval=500")
	}
	old := func(s proctest.Spec) []string { return append(slices.Clone(s.Args), "--as-version", "1.4.2") }
	first := slices.Clone(specs)
	for i := range first {
		first[i].Args = old(specs[i])
	}
	nodes := proctest.StartAll(t, first)
	replace := func(i int, args []string) {
		t.Helper()
		nodes[i].Stop(proctest.Timeout)
		nodes[i] = nodes[i].RestartAs(args...)
	}
	p := b.open(specs[0].Addr, "#/upgrade")
	p.waitForText("0 of 3 nodes")
	p.waitForText("Next: replace ")
	nodes[0].Stop(proctest.Timeout)
	p.waitForText("This node is not responding")
	p.waitUntil("no stale advice is left", "!document.querySelector('.next-step, .node.next')")
	nodes[0] = nodes[0].RestartAs(specs[0].Args...)
	p.waitForText("1 of 3 nodes")
	nodes[1].Stop(proctest.Timeout)
	p.waitForText("Start " + specs[1].Addr + " without nactor.as-version")
	p.checkFits("upgrade-stopped")
	nodes[1] = nodes[1].RestartAs(specs[1].Args...)
	replace(2, specs[2].Args)
	p.waitForText("3 of 3 nodes")
	p.reload() // the last step stays open for someone who has not seen the others
	p.waitForText("Next: turn off double write")

	// Only one data model is changed: the page names the service and the difference.
	disableHealthChecks(t, specs[1].Addr)
	mustSend(t, specs[1].Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&ephemeral=false")
	mustSend(t, specs[1].Addr, "POST", "/v1/ns/upgrade/ops/instance?ver=v1&serviceName=orders&ip=127.0.0.6&port=8080&ephemeral=false")
	p.waitForText("Services with inconsistent data models")
	p.waitForText("instance 127.0.0.6:8080:DEFAULT (persistent) is missing in v2")
	p.waitForText("will be discarded")
	p.waitUntil("the write is discarded", "!document.body.innerText.includes('127.0.0.6')")

	nodes[1].Kill()
	p.eval("location.hash = '#/actor?name=cluster'")
	p.waitUntil("the dead node has no vote", "[...document.querySelectorAll('tbody tr')].some(row => row.querySelector('.bad') && row.innerText.includes('no vote'))")
	p.click("Upgrade")
	p.waitForText("If you have stopped it to roll back")
	p.checkFits("upgrade-rolling-back")
	nodes[1] = nodes[1].RestartAs(old(specs[1])...)
	p.waitForText("Next: replace " + specs[1].Addr)
	p.waitUntil("two nodes look finished, and the third is next",
		"document.querySelectorAll('.vote.waiting + .node.ok').length === 2 && document.querySelector('.node.next')?.innerText.includes('1.4.2')")

	// The switch waits while it would hide an instance.
	mustSend(t, specs[0].Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&ephemeral=false&clusterName=WEST")
	p.waitForText("Instances that 2.0 would hide")
	replace(1, specs[1].Args)
	p.waitForText("Next: decide on the instances")
	p.waitForText("127.0.0.5:8080")
	p.checkFits("upgrade-loss")
	p.click("Overview")
	p.waitUntil("the overview warns", "document.querySelector('.alerts')?.innerText.includes('blocked: 2.0 would hide 1')")
	p.click("Upgrade")
	p.click("Accept the loss…")
	p.waitForText("will no longer get in 2.0: 1")
	p.click("Accept the loss")
	p.waitForText("Instances that 2.0 hides")

	p.click("Turn off double write…")
	p.waitForText("You cannot roll back to 1.X")
	p.press("Escape")
	p.waitForNoDialog()
	p.waitForText("Next: turn off double write") // the dialog was canceled
	p.click("Turn off double write…")
	p.click("Turn off permanently")
	p.waitForText("The cluster has permanently switched to the 2.0 data model.")
	for _, n := range nodes {
		proctest.Eventually(t, proctest.Timeout, "double write is closed on each node", func() bool {
			return strings.Contains(mustSend(t, n.Addr, "GET", "/v1/ns/upgrade/ops/explain"), `"phase":"closed"`)
		})
	}
}

// Each node gets commands for its own home, and only a Java node is replaced by upgrade replace.
func TestUpgradeCommands(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	specs := proctest.Cluster(t, 3)
	for i := range specs {
		specs[i].Args = append(specs[i].Args, "--set", "nactor.upgrade.check-interval=500")
	}
	slices.SortFunc(specs, func(a, b proctest.Spec) int { return strings.Compare(a.Addr, b.Addr) }) // as the page does
	// Node 0 has no scripts, node 1 acts as 1.4.2, and node 2 is Java.
	upgraded := append(specs[1].Args, "--as-version", "2.0.3")
	specs[1].Args = []string{"-p", "embedded"} // the scripts are offered only if the home has all settings
	host, port, _ := strings.Cut(specs[1].Addr, ":")
	properties := []string{
		"server.address=" + host, "server.port=" + port, "nacos.inetutils.ip-address=" + host,
		"nactor.check.this-host=true", "nactor.as-version=1.4.2",
	}
	if err := os.CopyFS(specs[1].Home, fstest.MapFS{
		"bin/startup.sh":              {},
		"conf/application.properties": {Data: []byte(strings.Join(properties, "\n"))},
		"conf/cluster.conf":           {Data: []byte(specs[0].Addr + "\n" + specs[1].Addr + "\n" + specs[2].Addr)},
	}); err != nil {
		t.Fatal(err)
	}
	distrotest.Start(t, specs[2].Addr, []string{specs[0].Addr, specs[1].Addr, specs[2].Addr}, distrotest.Options{})
	nodes := proctest.StartAll(t, specs[:2])

	p := b.open(specs[0].Addr, "#/upgrade")
	p.waitForText("1 of 3 nodes")
	p.waitForText("sh " + specs[1].Home + "/bin/shutdown.sh")
	p.eval("document.querySelector('main details').open = true")
	p.waitForText("nactor upgrade return --home " + specs[0].Home)
	p.checkFits("upgrade-simulated")

	nodes[1].Stop(proctest.Timeout)
	p.waitForText("Next: bring " + specs[1].Addr + " back")
	p.waitForText("sh " + specs[1].Home + "/bin/startup.sh")
	nodes[1].RestartAs(upgraded...)
	p.waitForText("Run this in the home directory of " + specs[2].Addr)
	p.waitForText("nactor upgrade replace --home .")
	p.checkFits("upgrade-java")
}
