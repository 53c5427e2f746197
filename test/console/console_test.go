package console

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"

	"nactor/test/proctest"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

// An operator finds a service, changes an instance and takes it offline: clients lose it.
func TestServices(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	disableHealthChecks(t, s.Addr)
	p := b.open(s.Addr, "index.html#/serviceManagement") // a bookmark from Nacos
	p.sees("No services registered yet")
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&ephemeral=false&metadata=zone=<b>a</b>")
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=payments&ip=127.0.0.6&port=8080&ephemeral=false")
	p.sees("payments") // by itself
	p.fill("Name", "ord")
	p.until("the search narrows the list", "!document.body.innerText.includes('payments')")
	if at := p.eval("location.hash"); at != "#/services?q=ord" {
		t.Errorf("the address of the search is %v", at)
	}
	p.click("orders")
	p.sees("<b>a</b>") // a text, no markup

	p.click("Edit")
	p.fill("Weight", "2.5")
	p.fill("Metadata", `{"zone": 1}`)
	p.click("Save")
	p.sees("with string values")
	p.fill("Metadata", `{"zone": "b"}`)
	p.click("Save")
	p.until("the dialog is closed", "!document.querySelector('dialog')")
	hosts := func() string { return must(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=orders") }
	if list := hosts(); !strings.Contains(list, `"weight":2.5`) || !strings.Contains(list, `"zone":"b"`) {
		t.Errorf("clients see %s", list)
	}
	pushed := subscribe(t, s.Addr, "orders")
	p.sees(subscriberAgent)
	p.click("Take offline")
	proctest.Eventually(t, proctest.Timeout, "a subscriber is told that there is no instance", func() bool { return strings.Contains(pushed(), `"hosts":[]`) })
	p.click("Bring online")
	proctest.Eventually(t, proctest.Timeout, "a subscriber is told that the instance is back", func() bool { return strings.Contains(pushed(), "127.0.0.5") })
}

// Where sign-in is on, the first administrator is made with the code of the server, signs in, and
// comes to the page whose link was opened.
func TestSignIn(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key="+tokenKey)
	p := b.open(s.Addr, "#/services")
	p.sees("Create the first administrator")
	var code string
	proctest.Eventually(t, proctest.Timeout, "the server offers a code", func() bool {
		text, err := os.ReadFile(s.Home + "/data/first-admin.code")
		code = strings.TrimSpace(string(text))
		return err == nil && code != ""
	})
	p.fill("Password", "correct horse")
	p.fill("Setup code", "wrong")
	p.click("Create")
	p.sees("the code is wrong")
	p.fill("Setup code", code)
	p.click("Create")
	p.sees("No services registered yet")
	p.click("Log out")
	p.fill("Username", "nacos")
	p.press("Tab")
	p.insert("wrong")
	p.press("Enter")
	p.sees("Invalid username or password.")
	p.fill("Password", "correct horse")
	p.press("Enter")
	p.sees("No services registered yet")
}

// One form makes a user who may read one namespace; what it may not do the page says.
func TestAdministration(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key="+tokenKey,
		"--set", "nactor.auth.admin-password=correct horse")
	p := b.open(s.Addr, "#/namespaces")
	signIn := func(user, password string) {
		p.fill("Username", user)
		p.fill("Password", password)
		p.press("Enter")
	}
	signIn("nacos", "correct horse")
	p.click("Create namespace")
	p.fill("Name", "Testing")
	p.fill("Namespace ID", "test")
	p.click("Create")
	p.click("Users")
	p.click("Create user")
	p.fill("Username", "ann")
	p.fill("Password", "battery staple")
	p.eval(`document.querySelector('dialog [name=may]').value = 'r'`)
	p.eval(`document.querySelector('dialog [name=namespace]').value = 'test'`)
	p.click("Create")
	p.sees("test:*:*")
	if strings.Contains(p.eval("document.documentElement.outerHTML").(string), "battery staple") {
		t.Error("the page shows a password")
	}
	p.click("Switches")
	p.sees("Push changes to subscribers")
	p.click("Actors")
	p.sees("No actors found.")
	p.click("Log out")
	signIn("ann", "battery staple")
	p.sees("You are logged in as ann, who does not have permission to do this.")
	p.click("Services") // those of the one namespace that ann may see
	p.until("the namespace is the one of ann", "location.hash === '#/services?ns=test'")
	p.sees("No services registered yet")
}

// disableHealthChecks keeps the server from probing persistent instances. Nothing listens at the
// addresses that the tests register, so the instances would turn unhealthy.
func disableHealthChecks(t *testing.T, addr string) {
	t.Helper()
	must(t, addr, "PUT", "/v1/ns/operator/switches?entry=check&value=false")
}

const tokenKey = "dGhpcyBpcyBhIHRlc3Qga2V5IG9mIG1vcmUgdGhhbiAzMiBieXRlcw=="

// Browsers do not vouch for pages at plain addresses of a network. The console works there, and
// says what to do where an administrator is needed.
func TestPlainAddress(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	p := b.open(strings.Replace(s.Addr, "127.0.0.1", "nactor.test", 1), "#/services")
	p.click("Create service")
	p.fill("Name", "orders")
	p.click("Create")
	p.sees("Total: 1")
	p.click("Switches")
	turnOff := func() {
		p.click("Change")
		p.eval(`document.querySelector('dialog [name=value]').value = 'false'`)
		p.click("Save")
	}
	turnOff()
	p.sees("Administrator access is required.")
	p.sees("nactor user create nacos --admin")
	must(t, s.Addr, "POST", "/v1/auth/users?username=nacos&password=correct+horse&admin=true")
	p.click("Log in")
	p.fill("Username", "nacos")
	p.fill("Password", "correct horse")
	p.press("Enter")
	turnOff()
	proctest.Eventually(t, proctest.Timeout, "the switch is off", func() bool {
		return strings.Contains(must(t, s.Addr, "GET", "/v1/ns/operator/switches"), `"pushEnabled":false`)
	})
}

// The server takes whoever comes through a published port of a container for a stranger, also on localhost.
func TestPublishedPort(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	port := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr}))
	defer port.Close()
	p := b.open(port.Listener.Addr().String(), "#/")
	p.sees("No services registered yet")
	p.click("Nodes")
	p.sees("Nactor 0.")
	p.sees("compatible with Nacos")
}

// The overview names what is wrong and leads there, and the list of services can be narrowed to it.
func TestTroubles(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	disableHealthChecks(t, s.Addr)
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=127.0.0.5&port=8080&ephemeral=false")
	p := b.open(s.Addr, "#/")
	p.sees("All nodes are up and all instances are healthy.")
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=payments&ip=127.0.0.6&port=8080&ephemeral=false&healthy=false")
	if a, err := proctest.Send(s.Addr, "", "POST", "/nacos/v1/auth/users/login?username=nacos&password=wrong", ""); err != nil || a.Code != 403 {
		t.Fatal(a, err)
	}
	p.sees("Services with no healthy instances: 1")
	p.sees("Rejected requests from nacos, 127.0.0.1 (1×)")
	p.click("Details")
	p.sees("1 unhealthy")
	p.until("the others are hidden", "!document.querySelector('main').innerText.includes('orders')")
	p.click("payments")
	p.sees("127.0.0.6:8080")
}

// A service with two clusters shows the instances of both. Several go offline at once, the check of a cluster is changed, and
// its page tells how a client uses it.
func TestClusters(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	disableHealthChecks(t, s.Addr)
	for _, instance := range []string{"127.0.0.5&clusterName=HZ", "127.0.0.6&clusterName=SH", "127.0.0.7&clusterName=SH"} {
		must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&port=8080&ephemeral=false&ip=%s", instance)
	}
	p := b.open(s.Addr, "#/service?group=DEFAULT_GROUP&name=orders")
	p.sees("127.0.0.5:8080")
	p.sees("127.0.0.7:8080")
	p.click("SH")
	p.until("the other cluster is hidden", "!document.querySelector('main').innerText.includes('127.0.0.5')")
	p.eval("document.querySelector('th input').click()")
	p.sees("2 selected")
	p.until("the button for all is there", "[...document.querySelectorAll('.chosen button')].find(b => b.innerText === 'Take offline')?.click() ?? true")
	proctest.Eventually(t, proctest.Timeout, "clients are given the rest", func() bool {
		list := must(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=orders")
		return strings.Contains(list, "127.0.0.5") && !strings.Contains(list, "127.0.0.6") && !strings.Contains(list, "127.0.0.7")
	})
	p.until("there is the check of the last cluster", "[...document.querySelectorAll('table[aria-label=Clusters] button')].at(-1)?.click() ?? document.querySelector('dialog')")
	p.eval(`(() => {
		const type = document.querySelector('dialog [name=type]')
		type.value = 'HTTP'
		type.dispatchEvent(new Event('change', { bubbles: true }))
	})()`)
	p.fill("Path", "/health")
	p.click("Save")
	p.sees("requests /health on the instance port")
	p.eval("document.querySelector('details.examples summary').click()")
	p.sees("server-addr: \"" + s.Addr)
	p.click("127.0.0.6:8080")
	p.sees("Watched configurations")
	p.sees("orders")
}
