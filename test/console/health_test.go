//go:build ci || full

package console

import (
	"testing"

	"nactor/test/harness/proctest"
)

// skipLoopback restores the default, which the harness changes: instances at loopback addresses are not checked.
var skipLoopback = []string{"--set", "nactor.check.this-host=false"}

// No page calls an instance healthy that nothing checks, or counts on knowing all consumers.
func TestUncheckedInstance(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), skipLoopback...)
	mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=billing&ip=127.0.0.5&port=80&ephemeral=false")
	p := b.open(s.Addr, "#/")
	p.checkBothLanguages("overview-unchecked", "Instances that are not checked: 1", "未检查的实例：1 个")
	for _, at := range [][2]string{
		{"services", "Total: 1"}, {"client?name=127.0.0.5", "Registered instances"},
		{"actor?name=public@@DEFAULT_GROUP@@billing", "Serving data model"}, {"service?group=DEFAULT_GROUP&name=billing", "Protect threshold"},
	} {
		p.eval("location.hash = " + quoted("#/"+at[0]))
		p.waitForText(at[1])
		p.waitForText("assumed healthy")
		if p.eval("[...document.querySelectorAll('.badge')].some(e => e.innerText === 'healthy')") == true {
			t.Errorf("%s calls the instance healthy", at[0])
		}
	}

	p.clickWithKeyboard("Take offline")
	p.waitForText("Clients that poll without subscribing are affected too.")
	p.waitForNoText("Subscribers: 0")
	p.checkFits("last-instance-without-subscribers")
	p.press("Escape")
	p.waitForFocus("Take offline")
	p.click("Delete service")
	p.click("Delete")
	p.waitForText("still has instances. Deregister them before you delete it.")

	p.eval("location.hash = '#/timeline?service=DEFAULT_GROUP@@billing'")
	p.waitForText("of billing was registered")

	connect(t, s.Addr)
	p.click("Nodes")
	p.waitUntil("the node has a client", `document.querySelector('[data-head="Connected clients"]')?.innerText === '1'`)
	p.waitForNoText("Rebalance clients")

	disableHealthChecks(t, s.Addr)
	p.click("Overview")
	p.checkBothLanguages("overview-checks-off", "The switch check is off", "开关 check 已关闭")
}
