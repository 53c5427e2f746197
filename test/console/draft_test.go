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

// What the user has not edited is saved as it was.
func TestUntouchedTextIsKept(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=SHOP&dataId=orders.yaml&type=text&content=%s&config_tags=%s",
		url.QueryEscape("a\rb\nc\nd"), url.QueryEscape("x、y"))
	p := b.open(s.Addr, "#/configs?tag="+url.QueryEscape("x、y"))
	p.click("orders.yaml")
	p.click("Edit details")
	p.fill("Tags", "x、y,z，w")
	p.click("Save")
	p.waitForText("x、y, z, w")

	// Without the b, the CR and the LF read as one line ending.
	p.waitUntil("the editor is shown", inEditors(".cm-content")+".length > 0")
	p.eval(`import('./console/vendor/codemirror.js').then(({ EditorView }) => {
		const view = EditorView.findFromDOM(` + inEditors(".cm-content") + `[0])
		view.dispatch({ changes: { from: 2, to: 3 } })
		view.dispatch({ changes: { from: 0, insert: '#' } })
		return true
	})`)
	p.click("Publish…")
	p.click("Publish")
	awaitContent(t, s.Addr, "#a\r\nc\nd")
}
