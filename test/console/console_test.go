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
	p := b.open(s.Addr, "index.html#/serviceManagement") // a bookmark from Nacos
	p.sees("No service is registered here yet")
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=10.0.0.5&port=8080&ephemeral=false&metadata=zone=<b>a</b>")
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=payments&ip=10.0.0.6&port=8080&ephemeral=false")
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
	p.sees("whose values are texts")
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
	p.click("Put online")
	proctest.Eventually(t, proctest.Timeout, "a subscriber is told that the instance is back", func() bool { return strings.Contains(pushed(), "10.0.0.5") })
}

// Where sign-in is on, the first administrator is made with the code of the server, signs in, and
// comes to the page whose link was opened.
func TestSignIn(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key="+tokenKey)
	p := b.open(s.Addr, "#/services")
	p.sees("The first administrator")
	var code string
	proctest.Eventually(t, proctest.Timeout, "the server offers a code", func() bool {
		text, err := os.ReadFile(s.Home + "/data/first-admin.code")
		code = strings.TrimSpace(string(text))
		return err == nil && code != ""
	})
	p.fill("Password", "correct horse")
	p.fill("Code", "wrong")
	p.click("Create")
	p.sees("the code is wrong")
	p.fill("Code", code)
	p.click("Create")
	p.sees("No service is registered here yet")
	p.click("Sign out")
	p.fill("User", "nacos")
	p.press("Tab")
	p.insert("wrong")
	p.press("Enter")
	p.sees("The user or the password is wrong.")
	p.fill("Password", "correct horse")
	p.press("Enter")
	p.sees("No service is registered here yet")
}

// One form makes a user who may read one namespace; what it may not do the page says.
func TestAdministration(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nacos.core.auth.plugin.nacos.token.secret.key="+tokenKey,
		"--set", "nactor.auth.admin-password=correct horse")
	p := b.open(s.Addr, "#/namespaces")
	signIn := func(user, password string) {
		p.fill("User", user)
		p.fill("Password", password)
		p.press("Enter")
	}
	signIn("nacos", "correct horse")
	p.click("Create a namespace")
	p.fill("Name", "Testing")
	p.fill("Id, for clients", "test")
	p.click("Create")
	p.click("Users")
	p.click("Create a user")
	p.fill("Name", "ann")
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
	p.click("Sign out")
	signIn("ann", "battery staple")
	p.sees("You are signed in as ann, who may not do this.")
	p.click("Services") // those of the one namespace that ann may see
	p.until("the namespace is the one of ann", "location.hash === '#/services?ns=test'")
	p.sees("No service is registered here yet")
}

const tokenKey = "dGhpcyBpcyBhIHRlc3Qga2V5IG9mIG1vcmUgdGhhbiAzMiBieXRlcw=="

// Browsers do not vouch for pages at plain addresses of a network. The console works there, and
// says what to do where an administrator is needed.
func TestPlainAddress(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	p := b.open(strings.Replace(s.Addr, "127.0.0.1", "nactor.test", 1), "#/services")
	p.click("Create a service")
	p.fill("Name", "orders")
	p.click("Create")
	p.sees("1 in all")
	p.click("Switches")
	turnOff := func() {
		p.click("Change")
		p.eval(`document.querySelector('dialog [name=value]').value = 'false'`)
		p.click("Save")
	}
	turnOff()
	p.sees("This needs an administrator.")
	p.sees("nactor user create nacos --admin")
	must(t, s.Addr, "POST", "/v1/auth/users?username=nacos&password=correct+horse&admin=true")
	p.click("Sign in")
	p.fill("User", "nacos")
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
	p.sees("No service is registered here yet")
	p.click("Nodes")
	p.sees("Nactor 0.")
	p.sees("as Nacos")
}

// The overview names what is wrong and leads there, and the list of services can be narrowed to it.
func TestTroubles(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=10.0.0.5&port=8080&ephemeral=false")
	p := b.open(s.Addr, "#/")
	p.sees("all is well")
	must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=payments&ip=10.0.0.6&port=8080&ephemeral=false&healthy=false")
	if a, err := proctest.Send(s.Addr, "", "POST", "/nacos/v1/auth/users/login?username=nacos&password=wrong", ""); err != nil || a.Code != 403 {
		t.Fatal(a, err)
	}
	p.sees("Services without a healthy instance: 1")
	p.sees("nacos, 127.0.0.1 was refused (1×)")
	p.click("Show")
	p.sees("1 unhealthy")
	p.until("the others are hidden", "!document.querySelector('main').innerText.includes('orders')")
	p.click("payments")
	p.sees("10.0.0.6:8080")
}

// A service with two clusters shows the instances of both. Several go offline at once, the check of a cluster is changed, and
// its page tells how a client uses it.
func TestClusters(t *testing.T) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	for _, instance := range []string{"10.0.0.5&clusterName=HZ", "10.0.0.6&clusterName=SH", "10.0.0.7&clusterName=SH"} {
		must(t, s.Addr, "POST", "/v1/ns/instance?serviceName=orders&port=8080&ephemeral=false&ip=%s", instance)
	}
	p := b.open(s.Addr, "#/service?group=DEFAULT_GROUP&name=orders")
	p.sees("10.0.0.5:8080")
	p.sees("10.0.0.7:8080")
	p.click("SH")
	p.until("the other cluster is hidden", "!document.querySelector('main').innerText.includes('10.0.0.5')")
	p.eval("document.querySelector('th input').click()")
	p.sees("2 chosen")
	p.until("the button for all is there", "[...document.querySelectorAll('.chosen button')].find(b => b.innerText === 'Take offline')?.click() ?? true")
	proctest.Eventually(t, proctest.Timeout, "clients are given the rest", func() bool {
		list := must(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=orders")
		return strings.Contains(list, "10.0.0.5") && !strings.Contains(list, "10.0.0.6") && !strings.Contains(list, "10.0.0.7")
	})
	p.until("there is the check of the last cluster", "[...document.querySelectorAll('table[aria-label=Clusters] button')].at(-1)?.click() ?? document.querySelector('dialog')")
	p.eval(`(() => {
		const type = document.querySelector('dialog [name=type]')
		type.value = 'HTTP'
		type.dispatchEvent(new Event('change', { bubbles: true }))
	})()`)
	p.fill("Path", "/health")
	p.click("Save")
	p.sees("asks the port of the instance for /health")
	p.eval("document.querySelector('details.examples summary').click()")
	p.sees("server-addr: \"" + s.Addr)
	p.click("10.0.0.6:8080")
	p.sees("Configurations it listens to")
	p.sees("orders")
}
