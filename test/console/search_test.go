//go:build ci || full

package console

import (
	"testing"

	"github.com/chromedp/cdproto/input"

	"nactor/test/harness/proctest"
)

// The keyboard alone leads to a config and to an instance in another namespace.
func TestSearch(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=SHOP&dataId=cart.yaml&content=size:+5")
	for _, ip := range []string{"127.0.1.1", "127.0.1.2"} {
		mustSend(t, s.Addr, "POST", "/v1/ns/instance?namespaceId=prod&serviceName=cart&port=80&ip=%s"+lasting, ip)
	}
	p := b.open(s.Addr, "#/services?ns=prod")
	p.fill("Name", "a")
	p.press("/")
	p.waitUntil("a field takes the slash", "document.activeElement.value === 'a/' && !document.querySelector('dialog')")
	p.waitForText("No matching services.")                                                                 // the change of the URL would close the dialog
	call(p, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: "k", Modifiers: 2}) // Ctrl
	p.insert("CART")
	p.waitForText("Results: 2")
	p.checkFits("search")
	p.press("Down", "Enter")
	p.waitForText("size: 5")
	p.waitForNoDialog()

	p.press("/")
	p.insert("0.1.2")
	p.press("Enter") // before the response
	p.waitForText("Protect threshold")
	p.waitUntil("only that instance is listed", `document.querySelector('main table').innerText.match(/127[.\d]+/g).join() === '127.0.1.2'`)

	p.eval("performance.clearResourceTimings()")
	p.press("/")
	p.insert("SIZE")
	p.waitForText("No name or address matches.")
	requested := func(part string) bool {
		return p.eval("performance.getEntriesByType('resource').some(r => r.name.includes("+quoted(part)+"))") == true
	}
	if requested("search/content") {
		t.Error("typing has searched the content")
	}
	p.press("Enter")
	p.waitForText("1: size: 5")
	p.checkFits("search-content")
	p.click("cart.yaml")
	p.waitUntil("the match is marked", inEditors(".cm-searchMatch")+".some(match => match.textContent === 'size')")
	p.eval("history.back()")
	p.waitUntil("Back returns to the result", "location.hash.endsWith('q=SIZE') && document.activeElement.innerText === 'cart.yaml'")
	if requested("SIZE") {
		t.Error("the text was sent in a URL")
	}
}
