//go:build ci || full

package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// An operator publishes a config, reviews the diff and publishes new content, also as a gray
// release. Clients get each version. A server without the config module has
// no menu entry for it.
func TestConfigs(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	p := b.open(s.Addr, "#/services")
	p.waitForText("No services registered yet")
	if !hasConfigs(t, s.Addr) {
		if p.eval("document.querySelector('nav').innerText.includes('Configurations')") == true {
			t.Error("the menu lists configs on a server without them")
		}
		return
	}
	clientsRead := func(text string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, "clients read "+text, func() bool {
			a, err := proctest.Send(s.Addr, "", "GET", "/nacos/v1/cs/configs?dataId=orders.yaml&group=SHOP", "")
			return err == nil && a.Body == text
		})
	}
	p.click("Configurations")
	p.click("Create configuration")
	p.fill("Data ID", "my orders.yaml")
	p.click("Continue")
	p.waitUntil("the dialog rejects the name", "document.querySelector('dialog .error')?.innerText.includes('This is not valid: my orders.yaml')")
	p.fill("Data ID", "orders.yaml")
	p.fill("Group", "SHOP")
	p.click("Continue")
	p.setEditor("pool: 20\nttl: 30")
	p.click("Publish…")
	p.waitForDiff("", "pool: 20\nttl: 30")
	p.click("Publish")
	clientsRead("pool: 20\nttl: 30")
	p.waitForText("created")
	p.waitForText("Published. No clients are listening")
	p.setEditor("pool: 40\nttl: 30")
	p.click("Publish…")
	p.waitForDiff("pool: 20", "pool: 40")
	p.checkFits("publish")
	p.click("Publish")
	clientsRead("pool: 40\nttl: 30")
	p.waitForText("updated")

	p.setEditor("pool: 60")
	p.click("Publish…")
	p.choose("Method", "gray")
	p.fill("Beta release IPs", "10.0.0.5")
	p.click("Publish")
	p.waitForText("The gray release is published.")
	p.waitForText("Gray release target")
	clientsRead("pool: 40\nttl: 30")

	// A fix does not reach the beta's clients, and promoting the beta would undo it.
	p.setEditor("pool: 50")
	p.click("Publish…")
	p.waitForText("These clients keep their gray release")
	p.checkFits("publish-during-beta")
	p.click("Publish")
	p.waitForText("configuration changed since")
	p.click("Promote…")
	p.waitForText("Promoting it undoes that publication.")
	p.checkFits("promote-conflict")
	p.click("Overwrite")
	clientsRead("pool: 60")
	p.waitUntil("the beta has ended", "!document.body.innerText.includes('Gray release target')")

	// Invalid YAML is published only after confirmation, here as a gray release by tag.
	p.setEditor("pool: 60\nttl: 1: 2")
	p.waitForText("Invalid YAML at line 2")
	p.click("Publish…")
	p.choose("Method", "gray")
	p.fill("Gray release tag", "green")
	p.click("Publish anyway")
	p.waitForText("clients with tag green")
	clientsRead("pool: 60")

	// Changing the target in the dialog leads to a review against that target.
	p.click("Edit")
	p.click("Publish…")
	p.waitForText("Gray release tag")
	p.choose("Method", "all")
	p.waitForText("These clients keep their gray release")
	p.click("Publish anyway")
	p.waitUntil("there is a diff", inEditors(".cm-mergeView")+".length")
	clientsRead("pool: 60")
	p.waitForOneDialog()
	p.click("Cancel")
	p.click("Discard changes")

	p.click("Edit details")
	p.fill("Tags", "shop,red")
	p.click("Save")
	p.waitForText("shop, red")
	p.click("Stop…")
	p.click("Stop")
	p.waitUntil("the gray release has ended", "!document.body.innerText.includes('Gray release target')")
	clientsRead("pool: 60")

	// An import changes nothing before its preview is confirmed.
	p.click("Configurations")
	p.eval(`URL.createObjectURL = file => { window.archive = file; return '#/configs' }`)
	p.click("Export")
	p.waitUntil("there is an archive", "window.archive")
	previewImport := func(data string) {
		p.waitForNoDialog()
		p.click("Import…")
		p.eval(`(() => {
			const files = new DataTransfer()
			files.items.add(new File([` + data + `], 'a.zip'))
			document.querySelector('dialog [type=file]').files = files.files
		})()`)
		p.click("Preview")
	}
	previewImport("window.archive")
	p.choose("If a configuration already exists", "OVERWRITE")
	p.waitForText("1 unchanged")
	p.click("Close")

	mustSend(t, s.Addr, "POST", ordersConfig+"&content=pool:+70")
	mustSend(t, s.Addr, "POST", ordersConfig+"&content=pool:+80&tag=green")
	previewImport("window.archive.slice(0, -30)")
	p.waitForText("the file is damaged")
	p.click("Cancel")
	previewImport("window.archive")
	p.waitForText("skipped exists with different content")
	p.choose("If a configuration already exists", "OVERWRITE")
	p.waitForText("These configurations have a gray release.")
	p.eval("document.querySelector('dialog summary').click()")
	p.waitForDiff("pool: 70", "pool: 60")
	clientsRead("pool: 70")
	mustSend(t, s.Addr, "POST", ordersConfig+"&content=pool:+75")
	p.click("Import")
	p.waitForText("so nothing was written")
	p.waitForOneDialog()
	clientsRead("pool: 75")
	p.eval("document.querySelector('dialog summary').click()")
	p.waitForDiff("pool: 75", "pool: 60")
	p.click("Import")
	p.waitForText("1 imported")
	p.waitForText("1 changed")
	clientsRead("pool: 60")
}

// Several configs are cloned into another namespace, after a review of the conflicts, and then
// deleted.
func TestCloneAndDeleteConfigs(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	for _, config := range []string{
		"a.yaml&config_tags=red&content=a:+1", "b.yaml&config_tags=red&desc=second&content=b:+1", "c.yaml&content=c:+1", "b.yaml&content=b:+0&tenant=prod",
		"b.yaml&content=b:+2&tenant=prod&tag=green", "a.yaml&content=a:+2&tag=green",
	} {
		mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=SHOP&type=yaml&dataId=%s", config)
	}
	p := b.open(s.Addr, "#/configs")
	p.waitForText("c.yaml")
	p.fill("Tag", "red")
	p.waitUntil("only those with the tag are listed", "!document.body.innerText.includes('c.yaml')")
	p.eval("document.querySelector('th input').click()")
	p.waitForText("2 selected")
	p.click("Clone…")
	p.choose("Target namespace", "prod")
	p.click("Preview")
	p.choose("If a configuration already exists", "OVERWRITE")
	p.waitForText("1 changed")
	p.waitForText("These configurations have a gray release.")
	p.eval("document.querySelector('dialog summary').click()")
	p.waitForDiff("b: 0", "b: 1")
	p.waitForText("Description: – → second")
	p.checkFits("clone")
	p.click("Clone")
	p.waitForText("2 cloned")
	p.click("Close")
	if text := mustSend(t, s.Addr, "GET", "/v1/cs/configs?group=SHOP&dataId=b.yaml&tenant=prod"); text != "b: 1" {
		t.Errorf("the copy is %q", text)
	}
	p.eval("document.querySelector('th input').click()")
	p.click("Delete…")
	p.waitForText("SHOP / a.yaml")
	p.waitForText("also deletes the gray releases, and stops any rollout, of: a.yaml")
	p.click("Delete")
	p.waitForText("No matching configurations.")
	if left := mustSend(t, s.Addr, "GET", "/v1/cs/configs/releases?group=SHOP&dataId=a.yaml"); strings.Contains(left, "green") {
		t.Errorf("a gray release is left: %s", left)
	}
	p.fill("Tag", "")
	p.waitForText("Total: 1")

	// Within its namespace, a copy needs another name.
	p.eval("document.querySelector('th input').click()")
	p.click("Clone…")
	p.click("Preview")
	p.waitForText("Give the copy of c.yaml another Data ID or group")
	p.eval(`document.querySelector('[aria-label="Target Data ID: c.yaml"]').value = 'd.yaml'`)
	p.eval(`document.querySelector('[aria-label="Target group: c.yaml"]').value = 'BANK'`)
	p.click("Preview")
	p.waitForText("1 new")

	// A source that changes after the preview is previewed again, also without a conflict in the target.
	mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=SHOP&type=yaml&dataId=c.yaml&content=c:+[")
	p.click("Clone")
	p.waitForText("so nothing was written")
	p.waitForText("Invalid YAML")
	p.click("Clone anyway")
	p.waitForText("1 cloned")
	if text := mustSend(t, s.Addr, "GET", "/v1/cs/configs?group=BANK&dataId=d.yaml"); text != "c: [" {
		t.Errorf("the renamed copy is %q", text)
	}
	p.click("Close")

	p.waitForText("Total: 2")
	p.eval("document.querySelector('th input').click()")
	p.click("Clone…")
	mustSend(t, s.Addr, "DELETE", "/v1/cs/configs?group=SHOP&dataId=c.yaml")
	p.choose("Target namespace", "prod")
	p.click("Preview")
	p.click("Clone anyway")
	p.waitForText("1 cloned")
	p.waitForText("skipped was deleted in the meantime")
}

// A publication says which gray release or newer version it ends, and reports no conflict that is none.
func TestGrayConflicts(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	p := b.open(s.Addr, "#/config?group=SHOP&name=orders.yaml")
	reviewBeta := func(content, ips string) {
		t.Helper()
		p.setEditor(content)
		p.click("Publish…")
		p.choose("Method", "gray")
		p.fill("Beta release IPs", ips)
	}
	reviewBeta("pool: 1", "127.0.0.999，测试机 ::1")
	p.click("Publish")
	p.waitForText("These are not IP addresses: 127.0.0.999, 测试机\n")
	p.fill("Beta release IPs", "127.0.0.5")
	p.click("Publish")
	p.waitForNoDialog()
	p.waitForText("only published as a gray release")
	p.eval("document.querySelector('button.search').click()")
	p.waitUntil("the search has the focus", "document.activeElement.closest('dialog')")
	p.insert("orders")
	p.waitForText("Results: 1")
	p.press("Escape")
	p.click("Configurations")
	p.fill("Data ID", " orders ")
	p.click("orders.yaml")

	reviewBeta("pool: 2", "127.0.0.6")
	p.waitForText("revert to the regular content: 127.0.0.5")
	p.checkFits("second-beta")
	p.click("Publish")
	p.waitForDiff("pool: 1", "pool: 2")
	p.click("Overwrite")
	p.waitForNoDialog()

	p.click("Edit")
	publishAs(t, s.Addr, "eve", "pool: 99")
	p.click("Publish…")
	p.choose("Method", "all")
	p.waitForText("eve published another version")
	p.click("Overwrite")
	p.waitForDiff("pool: 99", "pool: 2")
	p.waitForOneDialog()
	p.waitForText("eve published another version")
	p.click("Cancel")
	awaitContent(t, s.Addr, "pool: 99")

	mustSend(t, s.Addr, "DELETE", ordersConfig+"&beta=true")
	p.click("Publish…")
	p.waitForText("This gray release has ended in the meantime.")
	p.waitForNoText("published another version")
}

// All pages of a filter are cloned, although they are too large for one request.
func TestSelectAllConfigs(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	for i := range 22 {
		form := fmt.Sprintf("group=G%d&dataId=c%d&content=%s", min(i, 1), i, strings.Repeat("x", 300<<10))
		if err := proctest.OK(proctest.Send(s.Addr, "", "POST", "/nacos/v1/cs/configs", form)); err != nil {
			t.Fatal(err)
		}
	}
	p := b.open(s.Addr, "#/configs?group=G1")
	p.waitForText("Total: 21")
	p.eval("document.querySelector('th input').click()")
	p.click("Select all 21")
	p.waitForText("21 selected")
	p.click("Clone…")
	p.choose("Target namespace", "prod")
	p.click("Preview")
	p.click("Clone")
	p.waitForText("21 cloned")
}

// hasConfigs reports whether a server has the config API.
func hasConfigs(t *testing.T, addr string) bool {
	t.Helper()
	a, err := proctest.Send(addr, "", "GET", "/nacos/v1/cs/configs?search=accurate&dataId=&group=&pageNo=1&pageSize=1", "")
	if err != nil {
		t.Fatal(err)
	}
	return a.Code != http.StatusNotFound
}
