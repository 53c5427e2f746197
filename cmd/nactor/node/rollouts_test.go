package node

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

// A rollout writes in its owner's name, so the node must give it the accounts.
func TestRolloutPausesWhenItsOwnerIsDeleted(t *testing.T) {
	const password = "correct-horse"
	cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Mode: "standalone", Storage: "embedded", Environ: []string{}, Set: []string{
		"server.address=127.0.0.1", "nacos.inetutils.ip-address=127.0.0.1", "server.port=" + strconv.Itoa(proctest.FreePort(t)),
		"nacos.core.auth.enabled=true", "nactor.auth.admin-password=" + password,
		"nacos.core.auth.plugin.nacos.token.secret.key=" + base64.StdEncoding.EncodeToString([]byte("only for this test: 0123456789 abcdefghij")),
	}})
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), Options{Config: cfg, Logs: logging.Discard()})
	if err != nil {
		t.Fatal(err)
	}
	var client sync.WaitGroup
	defer client.Wait()
	defer n.Stop(t.Context())
	send := func(method, target string) (body string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, target, func() error {
			a, err := proctest.Send(n.Addr(), "", method, "/nacos/v1"+target, "")
			body = a.Body
			return proctest.OK(a, err)
		})
		return body
	}
	logIn := func(user string) string {
		var session struct{ AccessToken string }
		if err := json.Unmarshal([]byte(send("POST", "/auth/login?username="+user+"&password="+password)), &session); err != nil {
			t.Fatal(err)
		}
		return "&accessToken=" + session.AccessToken
	}
	admin := logIn("nacos")
	send("POST", "/auth/users?username=ann&password="+password+admin)
	send("POST", "/auth/roles?username=ann&role=W"+admin)
	send("POST", "/auth/permissions?role=W&resource=:*:*&action=rw"+admin)
	send("POST", "/cs/configs?dataId=a&group=G&content=old"+admin)
	client.Go(func() {
		url := "http://" + n.Addr() + "/nacos/v1/cs/configs/listener?Listening-Configs=a%02G%02" + configs.MD5("old") + "%01" + admin
		req, _ := http.NewRequest("POST", url, nil)
		req.Header.Set("Long-Pulling-Timeout", "120000")
		if resp, err := http.DefaultClient.Do(req); err == nil {
			resp.Body.Close()
		}
	})
	send("POST", "/cs/rollouts?dataId=a&group=G&content=new&tolerance=1h"+logIn("ann"))
	send("DELETE", "/auth/users?username=ann"+admin)
	proctest.Eventually(t, proctest.Timeout, "it pauses", func() bool {
		return strings.Contains(send("GET", "/cs/rollouts?open=true"+admin), `"code":"access-revoked"`)
	})
}
