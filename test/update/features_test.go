//go:build ci || full

package update

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth/oidc/oidctest"
	"nactor/internal/rollout"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

const rolledOut = "rolled-out" // the data ID

// Each release takes over the open rollouts, the events and the OIDC accounts that the other has stored.
func TestFeaturesSurviveUpgradeAndRollback(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	old := lastReleaseBinary(t)
	proctest.Binary(t)
	_, err := clienttest.Named(goSDK).Prepare()
	proctest.Require(t, err)
	c := start(t, scenario{upgrade: "upgraded = true", auth: true, args: slices.Concat(securedArgs, []string{
		"--set", "nacos.core.auth.system.type=oidc",
		"--set", "nacos.core.auth.plugin.oidc.issuer-uri=" + oidctest.Start(t),
		"--set", "nacos.core.auth.plugin.oidc.client-id=" + oidctest.ClientID,
	})}, old)
	c.startLoad()
	canary := c.connect(goSDK)
	canary.ListenConfig(rolledOut, canary)
	account := c.loginWithOIDC()
	awaitAccount := func() {
		c.awaitResponse(c.addrs[1], "/auth/users", url.Values{"pageNo": {"1"}, "pageSize": {"10"}}, account)
		if again := c.loginWithOIDC(); again != account {
			t.Errorf("the OIDC user logs in as %s, want %s", again, account)
		}
	}

	first := c.startRollout(canary, "first")
	c.replaceAndAwait(0, "")
	c.endRollout(first, "finish", rollout.Finished) // in a mixed cluster
	c.awaitContent("first")
	c.awaitEvent("rollout.finished")

	c.replaceAll("")
	awaitAccount()
	c.awaitEvent("rollout.started") // recorded by the last release
	second := c.startRollout(canary, "second")

	c.replaceAll(old)
	awaitAccount()
	c.awaitContent("first")
	c.awaitEvent("rollout.finished")
	c.endRollout(second, "abort", rollout.Aborted)
	canary.MustReceive("first", proctest.Timeout)
	c.check()
}

func rolledOutConfig() url.Values {
	return url.Values{"dataId": {rolledOut}, "group": {clienttest.Group}}
}

// startRollout starts a rollout at node 0, and returns its ID once the canary has the content.
func (c *cluster) startRollout(canary *clienttest.Client, content string) string {
	c.t.Helper()
	var started struct{ Data rollout.Status }
	// It is rejected while the canary reconnects. The tolerance outlasts the restarts.
	proctest.Eventually(c.t, proctest.Timeout, "the rollout of "+content+" starts", func() error {
		p := rolledOutConfig()
		p.Set("content", content)
		p.Set("steps", "1:manual")
		p.Set("tolerance", "10m")
		status, body := c.call(c.addrs[0], http.MethodPost, "/cs/rollouts", p)
		if status != http.StatusOK {
			return fmt.Errorf("%d %s", status, body)
		}
		return json.Unmarshal([]byte(body), &started)
	})
	canary.MustReceive(content, proctest.Timeout)
	return started.Data.ID
}

func (c *cluster) endRollout(id, command string, want rollout.State) {
	c.t.Helper()
	p := rolledOutConfig()
	p.Set("id", id)
	if status, body := c.call(c.addrs[0], http.MethodPost, "/cs/rollouts/"+command, p); status != http.StatusOK {
		c.t.Fatalf("%s the rollout: %d %s", command, status, body)
	}
	c.awaitResponse(c.addrs[0], "/cs/rollouts/detail", p, fmt.Sprintf(`"state":%q`, want))
}

// awaitContent waits until all nodes have published the content for the clients that are not canaries.
func (c *cluster) awaitContent(content string) {
	c.t.Helper()
	p := rolledOutConfig()
	p.Set("show", "all")
	for _, addr := range c.addrs {
		c.awaitResponse(addr, "/cs/configs", p, fmt.Sprintf(`"content":%q`, content))
	}
}

func (c *cluster) awaitEvent(kind string) {
	c.t.Helper()
	c.awaitResponse(c.addrs[0], "/console/events", url.Values{"kind": {kind}}, fmt.Sprintf(`"kind":%q`, kind))
}

// awaitResponse waits until the response to a GET request contains a substring.
func (c *cluster) awaitResponse(addr, path string, params url.Values, text string) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, addr+path+" has "+text, func() error {
		if status, body := c.call(addr, http.MethodGet, path, params); status != http.StatusOK || !strings.Contains(body, text) {
			return fmt.Errorf("%d %s", status, body)
		}
		return nil
	})
}

// loginWithOIDC returns the name of the account that the login creates.
func (c *cluster) loginWithOIDC() string {
	c.t.Helper()
	form := url.Values{"baseUrl": {"http://" + c.addrs[0] + "/nacos/"}, "code": {oidctest.Code}, "verifier": {"v"}}
	a, err := proctest.Send(c.addrs[0], "", http.MethodPost, "/nacos/v1/auth/oidc/token", form.Encode())
	var session struct{ Username string }
	if err != nil || json.Unmarshal([]byte(a.Body), &session) != nil || session.Username == "" {
		c.t.Fatalf("log in with OIDC: %v, %v", a, err)
	}
	return session.Username
}
