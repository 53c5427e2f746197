//go:build ci || full

package console

import (
	"net/url"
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

// clickWithKeyboard presses Enter on the button with the given text.
func (p *page) clickWithKeyboard(text string) {
	p.t.Helper()
	p.waitUntil("there is the button "+text, `[...(document.querySelector('dialog') ?? document).querySelectorAll('button:enabled')]
		.some(e => e.innerText.trim() === `+quoted(text)+` && !e.focus())`)
	p.press("Enter")
}

func (p *page) waitForFocus(text string) {
	p.t.Helper()
	p.waitUntil(text+" has the focus", "!document.querySelector('dialog') && document.activeElement.innerText.trim() === "+quoted(text))
}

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

func TestNamesAndPermissions(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	admin.send("POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	admin.send("POST", prodOrders+"&type=yaml&content=pool:+10")
	admin.createUser("ann", "r")
	admin.send("POST", "/v1/auth/roles?username=ann&role=billing")
	p := b.open(s.Addr, "#/namespaces")
	p.logIn("nacos")
	p.click("Create namespace")
	for name, problem := range map[string]string{"  ": "Name must not be blank.", "Production ": "Another namespace is named Production."} {
		p.fill("Name", name)
		p.click("Create")
		p.waitForText(problem)
	}
	p.click("Cancel")
	p.click("Edit")
	p.fill("Name", "public")
	p.click("Save")
	p.waitForText("Another namespace is named public.")
	p.click("Cancel")

	p.click("Switches")
	p.waitUntil("the dialog of a number opens", "document.querySelectorAll('td button')[2]?.click() ?? document.querySelector('dialog')")
	p.fill("Value", "1e1")
	p.click("Save")
	p.waitForNoDialog()

	p.click("Users")
	p.click("Add permission")
	p.choose("Role", "billing")
	p.choose("Namespace", "prod")
	p.fill("Group", "BILLING")
	p.choose("Configurations", "rw")
	p.checkFits("add-permission")
	p.click("Save")
	p.waitForNoDialog()
	p.waitUntil("the permission is to be removed", `[...document.querySelectorAll('tr')]
		.find(row => row.innerText.includes('prod:BILLING:config'))?.querySelector('button').click() ?? document.querySelector('dialog')`)
	p.waitUntil("the dialog names the action", "document.querySelector('dialog').innerText.includes('Configurations: read, publish and delete')")
	p.checkFits("remove-permission")
	p.click("Cancel")

	p.click("Log out")
	p.eval("location.hash = '#/configs?ns=prod'")
	p.logIn("ann")
	p.waitUntil("a config is selected", "document.querySelector('td input')?.click() ?? document.querySelector('.selected')")
	p.waitForText("Create configuration")
	if p.eval("/Import…|Clone…/.test(document.body.innerText)") == true {
		t.Error("a user who may write one group is offered what needs the whole namespace")
	}
	p.click("Create configuration")
	p.fill("Data ID", "a")
	p.click("Continue")
	p.waitForText("You may not write a configuration with this Data ID and group.")

	p.eval("location.hash = " + quoted(prodOrdersPage))
	p.propose("pool: 20", "For the sale")
	p.click("Withdraw…")
	p.click("Withdraw")
	p.waitUntil("the proposal is withdrawn", "document.querySelector('.rollout .badge')?.innerText === 'withdrawn'")
}
