//go:build (ci || full) && linux

package cutover

import (
	"encoding/json"
	"net/http"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
	"nactor/internal/nacosclient"
	"nactor/test/harness/javatest"
	"nactor/test/harness/nacostest"
)

// A provider that uses gRPC is offline while it warms up, and gets ready during the pause.
func testOwnValues(c *cluster) {
	n := c.start().nodes[0]
	register := func(enabled bool) {
		conn, err := c.client(n).Dial(c.t.Context(), nacosclient.DialOptions{ClientVersion: "Nacos-Java-Client:v2.5.1"})
		must(c.t, err)
		c.t.Cleanup(conn.Close)
		in := nacostest.Instance{IP: "127.0.0.1", Port: 7001, Cluster: "DEFAULT", Weight: 1, Healthy: true, Ephemeral: true, Enabled: enabled}
		must(c.t, conn.Request("BatchInstanceRequest", map[string]any{
			"namespace": "public", "groupName": "DEFAULT_GROUP", "serviceName": "shop",
			"type": "batchRegisterInstance", "instances": []nacostest.Instance{in},
		}, nil))
	}
	register(false)
	succeed(c.launchAll("replace", "--yes")...)
	register(true)
	c.expect(http.MethodGet, "/v1/ns/instance/list?serviceName=shop", http.StatusOK, `"port":7001`)
}

func testFingerprints(c *cluster) {
	const key, password = "YSBuZXcga2V5IHRoYXQgb25seSB0aGlzIHRlc3QgZXZlciB1c2Vz", "a-made-up-one"
	c.database.Exec(c.t, "UPDATE users SET password = '"+authtest.User(c.t, "nacos", password).Hash+"'")
	fingerprint := c.database.QueryString(c.t, "SELECT REPLACE(REPLACE(REPLACE("+
		"TO_BASE64(LEFT(UNHEX(SHA2(password, 256)), 16)), '=', ''), '+', '-'), '/', '_') FROM users LIMIT 1")
	c.java.TokenKey = auth.DecodeSecret(key)
	c.java.Fingerprints = map[string]string{"nacos": fingerprint}
	c.java.Identity = [2]string{javatest.IdentityKey, javatest.IdentityValue} // the home lacks it, so the commands need tokens
	c.token = c.java.TokenKey.Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Hour), Fingerprint: fingerprint})
	c.configure("nacos.core.auth.enabled=true", "nacos.core.auth.plugin.nacos.token.secret.key="+key,
		"nacos.plugin.auth.nacos.token.fingerprint.required=true")
	c.start().replace()
	var login struct{ AccessToken string }
	must(c.t, json.Unmarshal([]byte(c.expect(http.MethodPost, "/v1/auth/login?username=nacos&password="+password, http.StatusOK, "")), &login))
	c.goBack()
	c.checkStatus(c.nodes[0], login.AccessToken, http.StatusOK)
}
