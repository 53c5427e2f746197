//go:build (ci || full) && linux

package cutover

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// TestCutover has all tests as subtests, because they share a database server.
func TestCutover(t *testing.T) {
	l := newLab(t)
	for _, test := range []struct {
		name  string
		nodes int
		run   func(*cluster)
	}{
		{"first machine fails after the decision", 3, func(c *cluster) { testLateFailures(c, first) }},
		{"last machine fails after the decision", 3, func(c *cluster) { testLateFailures(c, last) }},
		{"first machine fails before the decision", 3, func(c *cluster) { testEarlyFailures(c, first) }},
		{"last machine fails before the decision", 3, func(c *cluster) { testEarlyFailures(c, last) }},
		{"cluster", 3, testCycle},
		{"standalone", 1, testCycle},
		{"public token key", 3, testPublicKey},
		{"token key of Nacos 2.2", 1, testVerbatimKey},
		{"login of Nacos 3", 1, testManagementLogin},
		{"inferred overrides", 1, testInferredOverrides},
		{"own values of applications", 1, testOwnValues},
		{"old rows of Nacos 3", 1, testOldRows},
		{"fingerprints of Nacos 3.3", 1, testFingerprints},
		{"refusals", 1, testRefusals},
		{"disagreements", 3, testDisagreements},
		{"Java does not start", 1, testJavaDoesNotStart},
		{"the terminal is lost", 1, testLostTerminal},
		{"Java does not stop", 1, testJavaDoesNotStop},
		{"outdated store", 3, testOutdatedStore},
		{"manual rollback", 3, testManualRollback},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			test.run(l.newCluster(t, test.nodes))
		})
	}
	t.Run("pause", func(t *testing.T) { testPause(t, l) }) // alone, before the others
}

// edits are what an operator does in Nactor.
var edits = []string{
	`PUT /instance serviceName=orders&ip=127.0.0.1&port=1&enabled=false&metadata={"zone":"a"}`,
	`PUT /instance serviceName=orders&ip=127.0.0.1&port=2&enabled=true`,
	`PUT /service serviceName=orders&protectThreshold=0.75`,
	`DELETE /service serviceName=empty`,
	`POST /service serviceName=new&protectThreshold=0.5`,
	`POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=9&weight=4`,
	`PUT /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=8&weight=5`,
	`DELETE /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=8`,
	`DELETE /instance serviceName=redis&ephemeral=false&ip=127.0.0.1&port=10`,
	`PUT /operator/switches entry=defaultCacheMillis&value=3000`,
	`PUT /operator/switches entry=pushCacheMillis&value=20000`,
}

func testCycle(c *cluster) {
	c.configure(clusterKey)
	c.start()
	n := c.nodes[0]
	var commands []*command
	for i := len(c.nodes) - 1; i >= 0; i-- { // by hand, the coordinator last
		commands = append(commands, c.launch(c.nodes[i], "replace"))
		if i > 0 {
			commands[len(commands)-1].await("waiting for " + n.Addr)
		}
	}
	copied, resume := c.holdJava(n, secondListing())
	commands[0].answer("y")
	copied()
	c.send(n, `POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=11`,
		`DELETE /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=6`,
		`PUT /instance serviceName=PAY@@cards&namespaceId=dev&ip=127.0.0.1&port=5&enabled=false`)
	c.database.Exec(c.t, "UPDATE config_info SET content = 'late', md5 = MD5('late'), gmt_modified = NOW() WHERE data_id = 'other'",
		"INSERT INTO his_config_info (id, data_id, group_id, content, op_type, encrypted_data_key) VALUES (3, 'other', 'DEFAULT_GROUP', 'main', 'U', '')")
	want := c.data(n)
	pause := c.watch()
	resume()
	succeed(commands...)
	pause()
	for _, n := range c.nodes {
		got, err := proctest.Send(n.Addr, "", http.MethodGet, "/nacos/v1/cs/configs?dataId=other&group=DEFAULT_GROUP", "")
		if got.Body != "late" {
			c.t.Errorf("%s lacks the config that was published during the copy: %v, %v", n.Addr, got, err)
		}
	}

	c.send(n, registrations...) // they lack the operator's values
	c.checkData(want, n)
	c.send(n, edits...)
	c.awaitData(c.data(n), c.nodes...)
	c.goBack()
	c.replace()
}

func testPublicKey(c *cluster) {
	c.java.TokenKey = auth.DecodeSecret(auth.DefaultNacosSecret)
	c.java.Identity = [2]string{javatest.IdentityKey, javatest.IdentityValue}
	c.token = c.java.TokenKey.Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Hour)})
	c.configure(clusterKey, "nacos.core.auth.enabled=true", "nacos.core.auth.plugin.nacos.token.secret.key="+auth.DefaultNacosSecret,
		"nacos.core.auth.server.identity.key="+javatest.IdentityKey, "nacos.core.auth.server.identity.value="+javatest.IdentityValue)
	c.start()
	n := c.nodes[0]
	check := c.unchanged(n)
	fail("nactor.auth.token-key", c.launch(n, "replace", "--yes"))
	check()

	const newKey = "YSBuZXcga2V5IHRoYXQgb25seSB0aGlzIHRlc3QgZXZlciB1c2Vz"
	c.configure("nactor.auth.token-key=" + newKey)
	c.replace() // with the applications' old token
	if report := c.doctor(n); !strings.Contains(report, "default token key is accepted") {
		c.t.Errorf("doctor does not warn of the old key: %s", report)
	}
	c.checkStatus(n, "", http.StatusForbidden)
	newToken := auth.DecodeSecret(newKey).Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Hour)})
	c.checkStatus(n, newToken, http.StatusOK)
	c.goBack()

	c.configure("nacos.core.auth.plugin.nacos.token.expire.seconds=10")
	succeed(c.launchAll("replace", "--yes")...)
	c.checkStatus(n, newToken, http.StatusOK)
	c.checkStatus(n, c.token, http.StatusForbidden)
}

// checkStatus waits until a query with a token gets a status.
func (c *cluster) checkStatus(n *javatest.Node, token string, want int) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, fmt.Sprint("a query gets status ", want), func() bool {
		got, _ := proctest.Send(n.Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?serviceName=orders&accessToken="+token, "")
		return got.Code == want
	})
}

const bulkNamespace = "bulk"

// testPause compares the pause at 20,000 services with that at a few.
func testPause(t *testing.T, l *lab) {
	const services = 20_000
	const maxRatio = 3
	c := l.newCluster(t, 3).start()
	small := c.replace()
	c.goBack()
	for i := range services {
		params := url.Values{"namespaceId": {bulkNamespace}, "serviceName": {fmt.Sprint("s", i)}, "ip": {"127.0.0.1"}, "port": {fmt.Sprint(1 + i)}}
		c.java.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/nacos/v1/ns/instance?"+params.Encode(), nil))
	}
	// Without the raft log of the service settings, each batch would read all services.
	log := filepath.Join(c.nodes[0].Home, "data/protocol/raft/naming_service_metadata/log")
	must(t, errors.Join(os.MkdirAll(log, 0o755), os.WriteFile(filepath.Join(log, "000004.log"), nil, 0o644)))
	began := time.Now()
	large := c.replace()
	t.Logf("the pause is %.1f s with a few services, and %.1f s with %d, of the commands' %.1f s", small.Seconds(), large.Seconds(), services, time.Since(began).Seconds())
	if large > maxRatio*small {
		t.Errorf("the pause has grown by a factor of more than %d", maxRatio)
	}
}
