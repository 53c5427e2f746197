//go:build ci || full

package console

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// startProvider installs oidc-provider from npm, and runs it at addr for the console at a URL.
func startProvider(t *testing.T, addr, console string) {
	t.Helper()
	_, err := exec.LookPath("npm")
	proctest.Require(t, err)
	dir := t.TempDir()
	for _, name := range []string{"package.json", "package-lock.json", "provider.js"} {
		content, err := os.ReadFile(filepath.Join("provider", name))
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	install := exec.Command("npm", "ci", "--prefix", dir, "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	if out, err := install.CombinedOutput(); err != nil {
		proctest.Require(t, fmt.Errorf("install oidc-provider: %w: %s", err, out))
	}
	_, port, _ := strings.Cut(addr, ":")
	cmd := exec.Command("node", filepath.Join(dir, "provider.js"), port, console)
	cmd.Stderr = t.Output()
	if err := proctest.StartChild(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	proctest.Eventually(t, proctest.Timeout, "the provider listens", func() error {
		return proctest.OK(proctest.Send(addr, "", "GET", "/jwks", ""))
	})
}

// sso is a cluster behind a proxy that alternates between the nodes, and its provider.
type sso struct {
	t               *testing.T
	nodes           []*proctest.Server
	proxy, provider string                 // addresses
	callback        atomic.Pointer[string] // the last one, as the proxy saw it
	redemption      atomic.Pointer[string] // the body of the last request for a token
}

// startSSO starts all but the provider.
func startSSO(t *testing.T) *sso {
	s := &sso{t: t, provider: fmt.Sprint("127.0.0.1:", proctest.FreePort(t))}
	var requests atomic.Int64
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		node := s.nodes[0]
		if strings.Contains(r.In.URL.Path, "/oidc/") { // the others stay with one node, to read their own writes
			node = s.nodes[requests.Add(1)%int64(len(s.nodes))]
		}
		r.SetURL(&url.URL{Scheme: "http", Host: node.Addr})
		switch filepath.Base(r.In.URL.Path) {
		case "callback":
			s.callback.Store(new(r.In.URL.RequestURI()))
		case "token":
			body, _ := io.ReadAll(r.In.Body)
			s.redemption.Store(new(string(body)))
			r.Out.Body = io.NopCloser(strings.NewReader(string(body)))
		}
	}})
	s.proxy = proxy.Listener.Addr().String()
	var args []string
	for _, setting := range []string{
		proctest.ClusterKey, "nacos.core.auth.enabled=true", "nacos.core.auth.plugin.nacos.token.secret.key=" + tokenKey,
		"nactor.auth.admin-password=correct horse",
		"nacos.core.auth.system.type=oidc", "nacos.core.auth.plugin.oidc.issuer-uri=http://" + s.provider,
		"nacos.core.auth.plugin.oidc.client-id=nactor", "nacos.core.auth.plugin.oidc.client-secret=se:cr+et",
		"nactor.auth.oidc.external-url=http://" + s.proxy + "/nacos",
	} {
		args = append(args, "--set", setting)
	}
	s.nodes = proctest.StartCluster(t, 2, args...)
	proxy.Start()
	t.Cleanup(proxy.Close)
	return s
}

// control calls a /test route of the provider.
func (s *sso) control(target string) {
	s.t.Helper()
	if err := proctest.OK(proctest.Send(s.provider, "", "POST", "/test/"+target, "")); err != nil {
		s.t.Fatal(err)
	}
}

// clientToken gets a token by the client credentials grant, as Nacos's Java client does.
func (s *sso) clientToken(audience string, seconds int) string {
	s.t.Helper()
	r, _ := http.NewRequest("POST", "http://"+s.provider+"/token",
		strings.NewReader("grant_type=client_credentials&resource=urn:"+audience))
	r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Test-Ttl": {fmt.Sprint(seconds)}}
	r.SetBasicAuth("orders", "secret")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	var out map[string]any
	if err := json.NewDecoder(response.Body).Decode(&out); err != nil || out["access_token"] == nil {
		s.t.Fatalf("get a token: %v %v", out, err)
	}
	return out["access_token"].(string)
}

// expect waits until a node responds to a request with a text.
func (s *sso) expect(node int, method, target, body, want string) {
	s.t.Helper()
	proctest.Eventually(s.t, proctest.Timeout, "the response has "+want, func() error {
		a, err := proctest.Send(s.nodes[node].Addr, "", method, "/nacos"+target, body)
		if err == nil && !strings.Contains(a.String(), want) {
			err = errors.New(a.String())
		}
		return err
	})
}

// follow clicks something that loads another document, and waits until that contains text. Nothing
// can be evaluated in between.
func (p *page) follow(label, text string) {
	p.t.Helper()
	p.eval("window.left = true")
	p.click(label)
	proctest.Eventually(p.t, proctest.Timeout, "the next page says "+text, func() error {
		got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string]("window.left ? '' : document.body.innerText"))
		if err == nil && !strings.Contains(got, text) {
			err = errors.New(got)
		}
		return err
	})
}

func TestOIDC(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := startSSO(t)
	const button = "Log in with SSO"

	// The server runs without its provider, and passwords work beside it.
	admin := b.open(s.proxy, "#/users")
	admin.click(button)
	admin.waitForText("cannot reach the OpenID Connect provider")
	startProvider(t, s.provider, "http://"+s.proxy+"/nacos/")
	admin.fill("Username", "nacos")
	admin.fill("Password", "correct horse")
	admin.press("Enter")
	admin.click("Bind role")
	admin.fill("Role", "dev")
	admin.click("Save")
	admin.waitForNoDialog()
	admin.click("Add permission")
	admin.choose("Role", "dev")
	admin.click("Save")
	admin.waitForNoDialog()
	for node := range s.nodes {
		s.expect(node, "POST", "/v1/auth/oidc/login", "", "200")
	}

	// A login that begins at a node's own address moves to the external URL, and grants nothing.
	p := b.open(s.nodes[1].Addr, "#/users")
	p.waitForText(button)
	p.checkFits("login-sso")
	p.follow(button, "Account")
	p.follow("Continue", "The provider rejected the login: access_denied")
	p.checkFits("login-sso-rejected")
	logIn := func(text string) {
		t.Helper()
		p.follow(button, "Account") // so the provider's session has ended
		p.fill("Account", "nacos")
		p.follow("Continue", text)
	}
	logOut := func() {
		t.Helper()
		p.follow("Log out", "End session")
		p.follow("End session", button)
	}
	token := func() string { return p.eval("JSON.parse(localStorage.getItem('nactor-session')).token").(string) }
	logIn("You are logged in as OIDC_nacos_")
	p.checkFits("sso-no-permission")
	if at := p.eval("location.href"); at != "http://"+s.proxy+"/nacos/#/users" {
		t.Errorf("the login ends at %v", at)
	}
	const users, services = "/v1/auth/users?pageNo=1&pageSize=9&accessToken=", "/v1/ns/service/list?pageNo=1&pageSize=9&accessToken="
	first := token()
	s.expect(1, "GET", services+first, "", "authorization failed!")

	// Neither the callback nor the code works twice, at any node.
	for node := range s.nodes {
		s.expect(node, "POST", "/v1/auth/oidc/token", *s.redemption.Load(), "already used")
		b.open(s.nodes[node].Addr, strings.TrimPrefix(*s.callback.Load(), "/nacos/")).waitForText("This login has already been used")
	}
	logOut()

	// Roles follow the claim, for earlier tokens too. The provider has a new key meanwhile.
	s.control("roles?of=orders&role=dev")
	oldKey := s.clientToken("nactor", 600)
	s.expect(0, "GET", services+oldKey, "", "200")
	s.control("rotate")
	s.control("roles?of=nacos&role=nacos-admin")
	logIn("Nactor")
	s.expect(1, "GET", users+first, "", "200")
	logOut()
	s.control("roles?of=nacos&role=dev")
	logIn("Nactor")
	s.expect(1, "GET", users+first, "", "authorization failed!")
	s.expect(1, "GET", services+token(), "", "200")

	// Applications present the provider's tokens.
	s.expect(1, "GET", services+s.clientToken("nactor", 600), "", "200")
	s.expect(1, "GET", users+s.clientToken("nactor", 600), "", "authorization failed!")
	s.expect(1, "GET", services+oldKey, "", "token invalid!")
	s.expect(1, "GET", services+s.clientToken("billing", 600), "", "token invalid!")
	s.expect(1, "GET", services+s.clientToken("nactor", 1), "", "token expired!")

	// An administrator promotes an existing user.
	admin.waitUntil("the account is listed", `[...document.querySelectorAll('tr')].some(row =>
		row.innerText.includes('OIDC_nacos_') && ![...row.querySelectorAll('button')].find(b => b.innerText === 'Bind role').click())`)
	admin.fill("Role", "ROLE_ADMIN")
	admin.click("Save")
	s.expect(1, "GET", users+first, "", "200")

	for _, paste := range []bool{false, true} {
		s.logInFromTerminal(b, paste)
	}
	for _, node := range s.nodes {
		form, _ := url.ParseQuery(*s.redemption.Load())
		for _, secret := range []string{"se:cr+et", first, oldKey, form.Get("code"), form.Get("verifier")} {
			if strings.Contains(node.Log("nacos.log")+node.Log("audit.log"), secret) {
				t.Errorf("a log has the secret %s", secret)
			}
		}
	}
}

// logInFromTerminal runs nactor login. With paste, the browser cannot reach the command, as if it
// ran on another machine.
func (s *sso) logInFromTerminal(b *browser, paste bool) {
	t := s.t
	home := t.TempDir()
	nactor := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), proctest.Binary(t), append(args, "--server", s.nodes[1].Addr)...)
		cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+home)
		return cmd
	}
	cmd, out := nactor("login", "--oidc"), new(strings.Builder)
	cmd.Stdout = out
	stdin, _ := cmd.StdinPipe()
	stderr, _ := cmd.StderrPipe()
	if err := proctest.StartChild(cmd); err != nil {
		t.Fatal(err)
	}
	address := ""
	for lines := bufio.NewScanner(stderr); !strings.HasPrefix(address, "http") && lines.Scan(); {
		address = strings.TrimSpace(lines.Text())
	}
	p := b.open(s.proxy, "")
	if paste { // without the port in its state, the callback does not lead to the command
		u, _ := url.Parse(address)
		state := u.Query().Get("state")
		run(p, "open the login", chromedp.Navigate(strings.Replace(address, state, "elsewhere", 1)))
		p.fill("Account", "nacos")
		p.follow("Continue", "Log in")
		fmt.Fprintf(stdin, "%s\n%s\n", *s.callback.Load(), strings.Replace(*s.callback.Load(), "elsewhere", state, 1))
	} else {
		run(p, "open the login", chromedp.Navigate(address))
		p.fill("Account", "nacos")
		p.follow("Continue", "You can close this page")
	}
	if err := cmd.Wait(); err != nil || !strings.HasPrefix(out.String(), "Logged in as OIDC_nacos_") {
		t.Fatalf("nactor login: %v: %s", err, out)
	}
	if out, err := nactor("service", "list").CombinedOutput(); err != nil {
		t.Errorf("nactor service list: %v: %s", err, out)
	}
}
