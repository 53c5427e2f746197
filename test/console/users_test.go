//go:build ci || full

package console

import (
	"testing"

	"nactor/test/harness/proctest"
)

// Forms reject what would mislead, and a user is offered only what the server allows.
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
