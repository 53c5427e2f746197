//go:build ci || full

package console

import (
	"net/url"
	"testing"

	"nactor/test/harness/proctest"
)

// Line endings, formatting and discarding lose nothing, and dialogs return the focus.
func TestEditsAreNotLost(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	publish := func(content string) {
		mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=SHOP&dataId=orders.yaml&type=json&content=%s", url.QueryEscape(content))
	}
	publish("[1,\r\n2,\n3,\r\n4]")
	p := b.open(s.Addr, "#/config?group=SHOP&name=orders.yaml")
	p.waitForText("4]")
	p.eval(inEditors(".cm-content") + "[0].focus()")
	p.insert(" ")
	p.click("Publish…")
	p.click("Publish")
	awaitContent(t, s.Addr, " [1,\r\n2,\n3,\r\n4]")

	p.setEditor("[1,\n2,\n3,\n4]")
	p.click("Publish…")
	p.waitForText("The line endings change from mixed to CRLF.")
	p.waitForText("2, ‹CRLF›")
	p.checkFits("line-endings")
	p.click("Cancel")

	p.setEditor(`{"a":1}`)
	p.click("Format JSON")
	p.waitForText(`"a": 1`)
	if got := p.undo(); got != `{"a":1}` {
		t.Errorf("undo after Format JSON results in %q", got)
	}
	p.click("Discard changes")
	p.waitForText("Restore discarded changes")
	p.undo()
	p.waitForText(`{"a":1}`)
	p.click("Discard changes")
	publish("[5]")
	p.waitForUpdate("[5]")
	p.checkFits("discarded")
	p.click("Restore discarded changes")
	p.clickWithKeyboard("Publish…")
	p.waitForText("published another version")
	publish("[6]")
	p.clickWithKeyboard("Overwrite")
	p.waitForText("[6]")
	p.waitUntil("the second review has replaced the first", inEditors(".cm-mergeView")+".some(e => e.innerText.includes('[6]'))")
	p.waitForOneDialog()
	p.press("Escape")
	p.waitForFocus("Publish…")

	p.setEditor(" ")
	p.click("Publish…")
	p.click("Overwrite")
	p.waitForText("The content must not be blank.")
	p.click("Cancel")
	p.waitForNoDialog()
	p.click("Edit details")
	p.fill("Tags", "a，b、 c")
	p.click("Save")
	p.waitForText("a, b, c")
}
