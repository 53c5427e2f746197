//go:build ci || full

package console

import (
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// The author and the reviewer of a proposal see its syntax error, also in a config without a type.
func TestBrokenProposal(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	admin.send("POST", ordersConfig+"&content=pool:+10")
	p := b.open(s.Addr, "#/config?group=SHOP&name=orders.yaml")
	p.logIn("nacos")
	p.setEditor("pool: 1: 2")
	p.waitForText("Invalid YAML at line 1")
	p.click("Propose…")
	p.fill("Reason", "More")
	p.click("Propose anyway")
	p.waitForNoDialog()
	p.click("Review…")
	p.waitUntil("the dialog has the error", "document.querySelector('dialog')?.innerText.includes('Invalid YAML at line 1')")
	p.click("Publish anyway")
	proctest.Eventually(t, proctest.Timeout, "it is published", func() bool { return admin.send("GET", ordersConfig) == "pool: 1: 2" })
}
