//go:build ci || full

package console

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

const password = "correct horse"

var withAuth = []string{
	"--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key=" + tokenKey,
	"--set", "nactor.auth.admin-password=" + password,
}

// account sends API requests as a user.
type account struct {
	t           *testing.T
	addr, token string
}

func logIn(t *testing.T, addr, user string) account {
	t.Helper()
	var session struct{ AccessToken string }
	proctest.Eventually(t, proctest.Timeout, user+" logs in", func() error {
		a, err := proctest.Send(addr, "", "POST", "/nacos/v1/auth/users/login", url.Values{"username": {user}, "password": {password}}.Encode())
		if err := proctest.OK(a, err); err != nil {
			return err
		}
		return json.Unmarshal([]byte(a.Body), &session)
	})
	return account{t, addr, session.AccessToken}
}

func (a account) send(method, format string, args ...any) string {
	a.t.Helper()
	return mustSend(a.t, a.addr, method, format+"&accessToken="+a.token, args...)
}

// createUser creates a user who may read ("r") or also write ("rw") the namespace prod.
func (a account) createUser(name, action string) account {
	a.t.Helper()
	permissions := `[{"resource":"prod:*:*","action":"` + action + `"}]`
	a.send("POST", "/v1/auth/accounts?%s", url.Values{"username": {name}, "password": {password}, "permissions": {permissions}}.Encode())
	return logIn(a.t, a.addr, name)
}

func (p *page) logIn(user string) {
	p.t.Helper()
	p.fill("Username", user)
	p.fill("Password", password)
	p.press("Enter")
}

func (p *page) waitForNoText(text string) {
	p.t.Helper()
	p.waitUntil("the page no longer says "+text, "!document.body.innerText.includes("+quoted(text)+")")
}

// A user who may only read finds out why a service is gone, and which change came just before.
func TestTimeline(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	admin.send("POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	admin.createUser("oncall", "r")
	bob := admin.createUser("bob", "rw")
	const service = "namespaceId=prod&groupName=SHOP&serviceName=<b>orders"
	const instance = "/v1/ns/instance?" + service + "&ip=127.0.0.5&port=8080&ephemeral=false"
	bob.send("POST", instance)
	admin.send("POST", "/v1/cs/configs?group=SHOP&dataId=secret.yaml&content=a")
	for _, pool := range []string{"20", "2", "3"} {
		bob.send("POST", ordersConfig+"&tenant=prod&content=pool:+%s", pool)
	}
	bob.send("DELETE", instance)
	bob.send("DELETE", "/v1/ns/service?"+service)

	p := b.open(s.Addr, "#/service?ns=prod&group=SHOP&name=<b>orders")
	p.logIn("oncall")
	p.waitForText("This service does not exist")
	p.waitForText("Instance 127.0.0.5:8080 of <b>orders was removed. Requested by bob from 127.0.0.1. no instance available")
	p.click("Just before")
	p.waitForText("Configuration orders.yaml was published. Requested by bob")
	p.waitForText("Namespace Production")
	p.checkFits("timeline")
	if strings.Contains(p.eval("document.body.innerText").(string), "secret.yaml") {
		t.Error("the timeline shows a config that the user may not read")
	}
	p.click("Show diff")
	p.waitForDiff("pool: 2", "pool: 3")
	p.click("Close")
	p.waitForNoDialog()

	p.fill("IP", "127.0.0.5:8080")
	p.waitForNoText("orders.yaml")
	p.waitForText("<b>orders was removed")
	p.fill("IP", "127.0.")
	p.waitForText("orders.yaml")

	p.fill("Around", p.eval("new Date(Date.now() - 3600_000).toTimeString().slice(0, 5)").(string))
	p.press("Enter")
	p.waitForText("No events that you may read match.")
	p.fill("Around", p.eval("new Date().toTimeString().slice(0, 5)").(string))
	p.press("Enter")
	p.waitForText("<b>orders")
	p.setViewport(viewports["phone"][0], viewports["phone"][1], false)
	p.waitForNoText("Pause updates")
	p.eval("document.querySelector('summary').click()")
	p.fill("Data ID", "ders.ya")
	p.waitForNoText("<b>orders")
	bob.send("DELETE", ordersConfig+"&tenant=prod")
	p.waitForText("Configuration orders.yaml was deleted.") // without a reload
	p.click("orders.yaml")
	p.waitForText("Open in the timeline")
}
