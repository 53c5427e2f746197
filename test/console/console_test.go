//go:build ci || full

package console

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

// An operator finds a service, edits an instance and takes it offline, and clients stop seeing it.
func TestServices(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	disableHealthChecks(t, s.Addr)
	p := b.open(s.Addr, "index.html#/serviceManagement") // a bookmark from Nacos
	p.waitForText("No services registered yet")
	mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&ephemeral=false&metadata=zone=<b>a</b>")
	mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=payments&ip=127.0.0.6&port=8080&ephemeral=false")
	p.waitForText("payments") // without a reload
	p.fill("Name", " ord")
	p.waitUntil("the search narrows the list", "!document.body.innerText.includes('payments')")
	if at := p.eval("location.hash"); at != "#/services?q=+ord" {
		t.Errorf("the URL of the search is %v", at)
	}
	p.click("orders")
	p.waitForText("<b>a</b>") // escaped, not parsed as markup

	p.click("Edit")
	p.fill("Weight", "2.5")
	p.fill("Metadata", `{"zone": 1}`)
	p.click("Save")
	p.waitForText("with string values")
	p.fill("Metadata", `{}`)
	p.click("Save")
	p.waitForText("cannot be deleted here: zone.")
	p.fill("Metadata", `{"zone": "b"}`)
	mustSend(t, s.Addr, "PATCH", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&weight=7")
	p.click("Save")
	p.waitForDiff(`"weight": 1`, `"weight": 7`)
	p.click("Save")
	p.waitForNoDialog()
	hosts := func() string { return mustSend(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=orders") }
	if list := hosts(); !strings.Contains(list, `"weight":2.5`) || !strings.Contains(list, `"zone":"b"`) {
		t.Errorf("clients see %s", list)
	}
	pushed := subscribe(t, s.Addr, "orders")
	p.waitForText(subscriberAgent)
	p.click("Take offline")
	p.waitForText("orders will have no available instance, and calls to it will fail.")
	p.waitForText("Subscribers: 1")
	p.checkFits("last-instance")
	p.click("Take offline")
	p.waitForText("orders has no available instance")
	proctest.Eventually(t, proctest.Timeout, "a subscriber is pushed an empty list", func() bool { return strings.Contains(pushed(), `"hosts":[]`) })
	p.click("Bring online")
	proctest.Eventually(t, proctest.Timeout, "a subscriber is pushed the instance again", func() bool { return strings.Contains(pushed(), "127.0.0.5") })

	p.click("Edit")
	p.eval(`window.realFetch = fetch, window.fetch = (url, options) =>
		options.method === 'PATCH' ? Promise.reject(new Error()) : realFetch(url, options), true`)
	p.click("Save")
	p.waitForText("may or may not have been executed")
	p.waitForNoText("retries automatically")
	mustSend(t, s.Addr, "DELETE", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&ephemeral=false")
	p.click("Save")
	p.waitForText("This no longer exists")
	p.click("Cancel")

	p.click("Services")
	p.click("Create service")
	p.fill("Name", "x@@y")
	p.click("Create")
	p.waitForText("may contain @@")
	p.click("Cancel")

	p.click("Switches")
	p.waitUntil("the dialog of the status override opens", "[...document.querySelectorAll('td button')].at(-1)?.click() ?? document.querySelector('dialog')")
	p.choose("Value", "DOWN")
	p.click("Save anyway")
	p.click("Overview")
	p.waitForText("The server status is overridden to DOWN")
	p.click("Nodes")
	p.waitUntil("the node is shown as DOWN", "document.querySelector('td .badge.bad')?.innerText === 'DOWN'")
}

// With authentication on, the first administrator is created with the server's setup code, logs in,
// and lands on the page that was requested.
func TestLogin(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key="+tokenKey)
	p := b.open(s.Addr, "#/services")
	p.waitForText("Create the first administrator")
	var code string
	proctest.Eventually(t, proctest.Timeout, "the server offers a code", func() bool {
		text, err := os.ReadFile(s.Home + "/data/first-admin.code")
		code = strings.TrimSpace(string(text))
		return err == nil && code != ""
	})
	p.fill("Password", "correct horse")
	p.fill("Setup code", "wrong")
	p.click("Create")
	p.waitForText("the code is wrong")
	p.fill("Setup code", code)
	p.click("Create")
	p.waitForText("No services registered yet")
	p.click("Log out")
	p.fill("Username", "nacos")
	p.press("Tab")
	p.insert("wrong")
	p.press("Enter")
	p.waitForText("Invalid username or password.")
	p.fill("Password", "correct horse")
	p.press("Enter")
	p.waitForText("No services registered yet")
}

// One form creates a user with read permission on one namespace. The page reports what that user is
// denied.
func TestAdministration(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key="+tokenKey,
		"--set", "nactor.auth.admin-password=correct horse")
	p := b.open(s.Addr, "#/namespaces")
	login := func(user, password string) {
		p.fill("Username", user)
		p.fill("Password", password)
		p.press("Enter")
	}
	login("nacos", "correct horse")
	p.click("Create namespace")
	p.fill("Name", "Testing")
	for id, problem := range map[string]string{"public": "already exists", "prod.cn": "may contain only"} {
		p.fill("Namespace ID", id)
		p.click("Create")
		p.waitForText(problem)
	}
	p.fill("Namespace ID", "test")
	p.click("Create")
	p.click("Users")
	p.click("Create user")
	p.fill("Username", "ann ")
	p.fill("Password", "battery staple")
	p.choose("Namespace", "test")
	p.checkFits("create-user")
	p.click("Create")
	p.waitForText("test:*:config/*")
	p.click("Add permission")
	p.choose("Role", p.eval("document.querySelector('table[aria-label=Permissions] td').innerText").(string))
	p.fill("Group", "SHOP")
	p.choose("Namespace", "test")
	p.click("Save")
	p.waitForText("test:SHOP:naming/*")
	if text := p.eval("document.querySelector('table[aria-label=Permissions]').innerText").(string); strings.Contains(text, "delete") {
		t.Errorf("the defaults grant write access:\n%s", text)
	}
	if strings.Contains(p.eval("document.documentElement.outerHTML").(string), "battery staple") {
		t.Error("the page shows a password")
	}
	p.click("Create user")
	p.fill("Username", strings.Repeat("dubbo", 10))
	p.fill("Password", "battery staple")
	p.choose("Configurations", "dubbo")
	p.checkFits("create-dubbo-user")
	p.click("Create")
	p.waitForText(":mapping:config/*")
	p.checkFits("users")
	p.click("Revoke tokens") // the first row is the administrator's
	p.checkFits("revoke-tokens")
	p.click("Revoke")
	login("nacos", "correct horse")
	p.click("Switches")
	p.waitForText("Push changes to subscribers")
	p.click("Actors")
	p.waitForText("No actors found.")
	p.click("Log out")
	login("ann", "battery staple")
	p.waitForText("You are logged in as ann, who does not have permission to do this.")
	p.click("Services") // of the only namespace that ann may read
	p.waitUntil("the namespace of ann is selected", "location.hash === '#/services?ns=test'")
	p.waitForText("No services registered yet")
	if text := p.eval("document.body.innerText").(string); strings.Contains(text, "Create service") || strings.Contains(text, "Users") {
		t.Errorf("the page offers what ann may not do:\n%s", text)
	}
	p.eval("location.hash = '#/config?ns=test&group=G&name=a'")
	p.waitForText("No history yet.")
	if text := p.eval("document.body.innerText").(string); strings.Contains(text, "Publish") {
		t.Errorf("the page offers what ann may not do:\n%s", text)
	}

	p.click("Change password")
	p.waitForText("New password for ann")
	logIn(t, s.Addr, "nacos").send("DELETE", "/v1/auth/users?username=ann")
	p.waitForText("Your session has expired.")
	p.waitForNoDialog()
	p.waitForNoText("No history yet.")
}

// disableHealthChecks keeps the server from probing persistent instances. Nothing listens at the
// addresses that the tests register, so the instances would turn unhealthy.
func disableHealthChecks(t *testing.T, addr string) {
	t.Helper()
	mustSend(t, addr, "PUT", "/v1/ns/operator/switches?entry=check&value=false")
}

const tokenKey = "dGhpcyBpcyBhIHRlc3Qga2V5IG9mIG1vcmUgdGhhbiAzMiBieXRlcw=="

// Browsers do not treat a plain HTTP address on a network as a secure context. The console works
// there, and explains what to do when an action needs an administrator.
func TestPlainAddress(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nactor.auth.trusted-hosts=nactor.test") // the browser is on the server's machine
	p := b.open(strings.Replace(s.Addr, "127.0.0.1", "nactor.test", 1), "#/services")
	p.click("Create service")
	p.fill("Name", "orders")
	p.click("Create")
	p.waitForText("Total: 1")
	p.click("Switches")
	p.waitForText("Administrator access is required.")
	p.waitForText("nactor user create nacos --admin")
	mustSend(t, s.Addr, "POST", "/v1/auth/users?username=nacos&password=correct+horse&admin=true")
	p.click("Log in")
	p.fill("Username", "nacos")
	p.fill("Password", "correct horse")
	p.press("Enter")
	p.click("Change")
	p.choose("Value", "false")
	p.click("Save")
	proctest.Eventually(t, proctest.Timeout, "the switch is off", func() bool {
		return strings.Contains(mustSend(t, s.Addr, "GET", "/v1/ns/operator/switches"), `"pushEnabled":false`)
	})
}

// The server treats a request through a container's published port as remote, even from localhost.
func TestPublishedPort(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	port := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr}))
	defer port.Close()
	p := b.open(port.Listener.Addr().String(), "#/")
	p.waitForText("No services registered yet")
	p.click("Nodes")
	p.waitForText("Nactor 0.")
	p.waitForText("compatible with Nacos")
}

// The overview lists problems and links to them, and the service list can be filtered by them.
func TestOverviewWarnings(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	if err := connect(t, s.Addr).Register(t.Context(), "orders", "127.0.0.5", 8080, "zone", "a"); err != nil {
		t.Fatal(err)
	}
	p := b.open(s.Addr, "#/")
	p.waitForText("All nodes are up and all instances are healthy.")
	mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=payments&ip=127.0.0.6&port=8080&ephemeral=false&healthy=false")
	if a, err := proctest.Send(s.Addr, "", "POST", "/nacos/v1/auth/users/login?username=nacos&password=wrong", ""); err != nil || a.Code != 403 {
		t.Fatal(a, err)
	}
	p.waitForText("Services with no available instances: 1")
	p.waitForText("Rejected requests from nacos, 127.0.0.1 (1×)")
	p.click("Details")
	p.waitForText("1 unhealthy")
	p.waitUntil("the others are hidden", "!document.querySelector('main').innerText.includes('orders')")
	p.click("payments")
	p.waitForText("127.0.0.6:8080")

	// States that take long to bring about.
	texts := p.eval(`import('./console/alerts.js').then(async m => m.alertsOf({
		...await m.loadAlerts(), pausedRollouts: { count: 1, configs: [{ tenant: '', group: 'G', dataId: 'a' }] },
		nodeConditions: [{ node: 'a:1', kind: 'database-restoring' }, { node: 'b:1', kind: 'database-restoring' }, { node: 'b:1', kind: 'memory', since: 0 },
			...[['a:1', '2000'], ['b:1', '2999'], ['c:1', '2999']].map(([node, expires]) => ({ node, kind: 'certificate', expires }))],
	}).map(alert => alert.text).join())`).(string)
	for _, want := range []string{"The database is being restored", "b:1 has been overloaded since", "Paused rollouts: 1", "of a:1 expired on", "of b:1, c:1 expires on"} {
		if strings.Count(texts, want) != 1 {
			t.Errorf("the alerts are %q, want %q once", texts, want)
		}
	}
}

// The page of a service with two clusters lists the instances of both. It takes several offline at
// once, edits a cluster's health check, and shows client examples.
func TestClusters(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	disableHealthChecks(t, s.Addr)
	for _, instance := range []string{"127.0.0.5&clusterName=HZ", "127.0.0.6&clusterName=SH", "127.0.0.7&clusterName=SH"} {
		mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&port=8080&ephemeral=false&ip=%s", instance)
	}
	p := b.open(s.Addr, "#/service?group=DEFAULT_GROUP&name=orders")
	p.waitForText("127.0.0.5:8080")
	p.waitForText("127.0.0.7:8080")
	p.click("SH")
	p.waitUntil("the other cluster is hidden", "document.querySelector('table[aria-label=Instances]')?.innerText.includes('127.0.0.5') === false")
	p.eval("document.querySelector('th input').click()")
	p.waitForText("2 selected")
	p.waitUntil("the bulk action appears", "[...document.querySelectorAll('.selected button')].find(b => b.innerText === 'Take offline')?.click() ?? true")
	proctest.Eventually(t, proctest.Timeout, "clients get only the remaining instance", func() bool {
		list := mustSend(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=orders")
		return strings.Contains(list, "127.0.0.5") && !strings.Contains(list, "127.0.0.6") && !strings.Contains(list, "127.0.0.7")
	})
	p.waitUntil("the health check dialog of the last cluster opens", "[...document.querySelectorAll('table[aria-label=Clusters] button')].at(-1)?.click() ?? document.querySelector('dialog')")
	p.eval(`(() => {
		const type = document.querySelector('dialog [name=type]')
		type.value = 'HTTP'
		type.dispatchEvent(new Event('change', { bubbles: true }))
	})()`)
	p.fill("Path", "/health")
	p.click("Save")
	p.waitForText("requests /health on the instance port")
	p.eval("document.querySelector('details.examples summary').click()")
	p.waitForText("server-addr: \"" + s.Addr)
	p.click("127.0.0.6:8080")
	p.waitForText("Watched configurations")
	p.waitForText("orders")
}
