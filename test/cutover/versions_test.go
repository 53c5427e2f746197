//go:build (ci || full) && linux

package cutover

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// expect sends a request to the first node, and returns the response, which must have a status and a text.
func (c *cluster) expect(method, target string, status int, text string) string {
	c.t.Helper()
	got, err := proctest.Send(c.nodes[0].Addr, "", method, "/nacos"+target, "")
	if err != nil || got.Code != status || !strings.Contains(got.Body, text) {
		c.t.Fatalf("%s %s: got %v, %v, want %d with %q", method, target, got, err, status, text)
	}
	return got.Body
}

func testVerbatimKey(c *cluster) {
	const key = "YSBuZXcga2V5IHRoYXQgb25seSB0aGlzIHRlc3QgZXZlciB1c2Vzx" // one character too many for base64
	c.java.TokenKey = auth.Secret(key)
	c.java.Identity = [2]string{javatest.IdentityKey, javatest.IdentityValue} // the home lacks it, so the commands need tokens
	c.token = c.java.TokenKey.Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Hour)})
	c.configure("nacos.core.auth.enabled=true", "nacos.core.auth.plugin.nacos.token.secret.key="+key)
	c.start().replace()
	const account = "username=shop&password=a-made-up-one"
	c.expect(http.MethodPost, "/v1/auth/users?"+account+"&accessToken="+c.token, http.StatusOK, "")
	var login struct{ AccessToken string }
	must(c.t, json.Unmarshal([]byte(c.expect(http.MethodPost, "/v1/auth/login?"+account, http.StatusOK, "")), &login))
	c.goBack()
	c.checkStatus(c.nodes[0], login.AccessToken, http.StatusOK)
}

func testManagementLogin(c *cluster) {
	c.configure("nacos.core.auth.admin.enabled=true", "nacos.core.auth.console.enabled=true")
	c.java.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		denied := strings.HasPrefix(r.URL.Path, "/nacos/v3/admin/")
		if denied {
			w.WriteHeader(http.StatusForbidden)
		}
		return denied
	})
	succeed(c.start().launchAll("replace", "--yes")...)
	c.checkStatus(c.nodes[0], "", http.StatusOK)
	c.expect(http.MethodGet, "/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=1", http.StatusForbidden, "protect-management")
	c.expect(http.MethodGet, "/v1/console/server/state", http.StatusOK, `"login_page_enabled":"true"`)
	succeed(c.launchAll("return", "--yes")...)
}

func testInferredOverrides(c *cluster) {
	c.java.NoDistro = true // so all values may be an operator's
	n := c.start().nodes[0]
	deploy := func(service, version, want string) {
		c.t.Helper()
		c.send(n, `POST /instance serviceName=`+service+`&ip=127.0.0.1&port=1&metadata={"version":"`+version+`"}`)
		c.expect(http.MethodGet, "/v1/ns/instance/list?serviceName="+service, http.StatusOK, `"version":"`+want+`"`)
	}
	deploy("early", "1", "1")
	deploy("late", "1", "1")
	cmd := c.launch(n, "replace", "--yes")
	cmd.await("will count as an operator's")
	succeed(cmd)
	deploy("early", "2", "1")
	for _, script := range []string{"bin/shutdown.sh", "bin/startup.sh -m standalone"} {
		if out, err := exec.CommandContext(c.t.Context(), "sh", strings.Fields(n.Home+"/"+script)...).CombinedOutput(); err != nil {
			c.t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	c.expect(http.MethodGet, "/v1/console/events?kind=instance.override-inferred", http.StatusOK, "metadata.version")
	deploy("late", "2", "2")
	deploy("early", "2", "1")
	deploy("early", "3", "3")
}
