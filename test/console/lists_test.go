//go:build ci || full

package console

import (
	"net/url"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

func TestPageSizeAndJump(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	for i := range 65 {
		mustSend(t, s.Addr, "POST", "/v1/cs/configs?group=G&content=a&dataId=c%02d", i)
	}
	rowsAre := func(p *page, n, first string) {
		t.Helper()
		p.waitUntil(n+" rows from "+first, `(rows => rows.length === `+n+` && rows[0].innerText.includes(`+quoted(first)+`))(document.querySelectorAll('tbody tr'))`)
	}
	p := b.open(s.Addr, "#/configs")
	p.fill("Go to page", "4")
	p.click("Go")
	rowsAre(p, "5", "c60")
	p.checkFits("pages")
	p.choose("Per page", "50")
	rowsAre(p, "15", "c50")
	p.choose("Per page", "100")
	rowsAre(p, "65", "c00")
	p.choose("Per page", "10")
	rowsAre(p, "10", "c00")
	p.eval("location.hash = '#/configs?page=99&size=-1', true") // an outdated bookmark
	rowsAre(p, "5", "c60")
	p.waitForText("Page 4 of 4")
	p.eval("location.hash = '#/configs?page=abc', true")
	p.waitForText("Page 1 of 4")
	rowsAre(p, "20", "c00")
	p.setViewport(viewports["phone"][0], viewports["phone"][1], false)
	p.fill("Go to page", "2") // scrolls to the bottom
	p.click("Go")
	rowsAre(p, "20", "c20")
	p.waitUntil("the first row is in view", "document.querySelector('tbody tr').getBoundingClientRect().top >= 0")

	for i := range 11 {
		mustSend(t, s.Addr, "POST", "/v1/console/namespaces?customNamespaceId=n%02d&namespaceName=n%02[1]d", i)
	}
	p.eval("location.hash = '#/namespaces?size=10', true") // the server sends this list whole
	rowsAre(p, "10", "public")
	p.click("Next")
	rowsAre(p, "2", "n09")
}

// The menu leads to a namespace that the user may read, without a request that administrators would be warned of.
func TestMenuCausesNoDenial(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	for _, ns := range []string{"dev", "prod"} {
		admin.send("POST", "/v1/console/namespaces?customNamespaceId=%s&namespaceName=%[1]s", ns)
	}
	admin.send("POST", "/v1/cs/configs?tenant=dev&group=G&dataId=cart.yaml&content=a")
	admin.send("POST", "/v1/ns/service?namespaceId=prod&serviceName=orders")
	const permissions = `[{"resource":"dev:*:config/*","action":"r"},{"resource":"prod:*:naming/*","action":"r"}]`
	admin.send("POST", "/v1/auth/accounts?%s", url.Values{"username": {"team"}, "password": {password}, "permissions": {permissions}}.Encode())
	p := b.open(s.Addr, "#/users")
	p.logIn("team")
	p.waitForText("Administrator access is required.")
	p.eval("location.hash = '#/services', true")
	p.waitForText("orders")
	p.click("Configurations")
	p.waitForText("cart.yaml")
	p.click("Services")
	p.waitForText("orders")
	if got := admin.send("GET", "/v1/console/events?kind=request.denied"); strings.Contains(got, "team") {
		t.Errorf("requests were denied: %s", got)
	}
}
