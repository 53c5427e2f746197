package http

import (
	"fmt"
	"io"
	"net"
	nethttp "net/http"
	"strings"
	"testing"

	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
)

// With authentication off, Nacos 3's switches close their own API and no other.
func TestV3Switches(t *testing.T) {
	const query = "?serviceName=orders"
	for closed, set := range map[string]func(*Config){
		"/v3/admin/ns/service/subscribers":   func(c *Config) { c.AdminAPIAuth = true },
		"/v3/console/ns/service/subscribers": func(c *Config) { c.ConsoleAPIAuth = true },
	} {
		r, token := authRig(t, func(c *access.Config) { c.Required = false })
		r.from = remoteAddr
		set(&r.server.cfg)
		for _, path := range []string{"/v3/admin/ns/service/subscribers", "/v3/console/ns/service/subscribers", "/v3/client/ns/instance/list", inst + "/list"} {
			for user, allowed := range map[string]bool{"": path != closed, accesstest.Plain: path != closed, accesstest.Reader: true} {
				if a := r.send("GET", path+query, "", caller{user: user}.withToken(token)...); (a.code == 200) != allowed {
					t.Errorf("%s closed: %q at %s: %v", closed, user, path, a)
				}
			}
		}
	}
}

// Programs fall back to the v1 API only if all of v3 is absent.
func TestV3IsAbsentFrom1X(t *testing.T) {
	old := handlerRig(t, func(c *Config) { c.Version = "1.4.2" })
	led := handlerRig(t, func(c *Config) { c.JavaNodes = leadingJava{} })
	for _, rt := range v3Routes() {
		if a := old.send(rt.method, rt.path, ""); a.code != 404 {
			t.Errorf("as 1.4.2: %s %s: %v", rt.method, rt.path, a)
		}
		if a := led.send(rt.method, rt.path, ""); (a.code == 404) == (strings.HasSuffix(rt.path, "/liveness") || strings.HasSuffix(rt.path, "/readiness")) {
			t.Errorf("while Java nodes lead: %s %s: %v", rt.method, rt.path, a)
		}
	}
}

type leadingJava struct{ JavaNodes }

func (leadingJava) Lead() bool { return true }

func TestV3GrayReleasesAndMetadata(t *testing.T) {
	const config, key = "/v3/admin/cs/config", "?dataId=a&groupName=G"
	r := handlerRig(t)
	for _, tt := range []struct{ method, target, want string }{
		{"POST", config + key + "&content=main&desc=one&configTags=t", `"data":true`},
		{"POST", config + key + "&content=gray&tag=blue", `"data":true`},
		{"GET", config + "/gray" + key + "&grayName=tag_blue", `"grayName":"tag_blue","grayRule":"{\"type\":\"tag\",\"version\":\"1.0.0\",\"expr\":\"blue\"`},
		{"GET", config + "/gray" + key + "&grayName=tag_", `"code":20004`},
		{"DELETE", config + "/gray" + key + "&grayName=tag_blue", `"data":true`},
		{"GET", config + "/gray" + key + "&grayName=tag_blue", `"code":20004`},
		{"PUT", config + "/metadata" + key + "&desc=two", `"data":true`},
		{"GET", config + key, `"desc":"two","configTags":"t","content":"main","encryptedDataKey":"","createUser":null,"createIp":"127.0.0.1"`},
		{"GET", config + "/list", `"desc":"two","configTags":"t"`},
		{"PUT", config + "/metadata?dataId=none&groupName=G&desc=two", `"code":30000`},
	} {
		if a := r.send(tt.method, tt.target, ""); !strings.Contains(a.body, tt.want) {
			t.Errorf("%s %s: %v, want %s", tt.method, tt.target, a, tt.want)
		}
	}
}

func TestV3DetailsHaveTheSchema(t *testing.T) {
	const key = "?dataId=a&groupName=G"
	r := handlerRig(t)
	for _, schema := range []string{"", "first", "second"} {
		r.publish(t, "dataId=a&group=G&content=x&schema="+schema)
	}
	history, _, _ := r.server.cfg.Configs.History(configs.NewKey("", "G", "a"), 0, 2)
	for target, want := range map[string]string{
		"/cs/config" + key: `"schema":"second"`,
		fmt.Sprint("/cs/history", key, "&nid=", history[0].ID): `"schema":"first"`,
		fmt.Sprint("/cs/history", key, "&nid=", history[1].ID): `"schema":null`,
	} {
		if a := r.send(get, "/v3/admin"+target, ""); !strings.Contains(a.body, want) {
			t.Errorf("%s: %v, want %s", target, a, want)
		}
	}
}

func TestV3ConsoleRemovesOnlyPersistentInstances(t *testing.T) {
	const instance = "/ns/instance?serviceName=db&ip=127.0.0.9&port=80"
	r := handlerRig(t)
	for _, tt := range []struct{ method, target, want string }{
		{"POST", "/v3/admin" + instance + "&ephemeral=false", `"data":"ok"`},
		{"DELETE", "/v3/console" + instance + "&ephemeral=true", `"code":20002`},
		{"GET", "/v3/client/ns/instance/list?serviceName=db", "127.0.0.9"},
		{"DELETE", "/v3/console" + instance, `"data":"ok"`},
		{"GET", "/v3/client/ns/instance/list?serviceName=db", `"data":[]`},
	} {
		if a := r.send(tt.method, tt.target, ""); !strings.Contains(a.body, tt.want) {
			t.Errorf("%s %s: %v, want %s", tt.method, tt.target, a, tt.want)
		}
	}
}

func TestRefusalsNameTheirRemedy(t *testing.T) {
	r := handlerRig(t)
	for _, tt := range []struct {
		method, path string
		status       int
		want         string
	}{
		{"GET", "/v3/client/ai/prompt", 501, "keep a Nacos 3 server"},
		{"POST", "/v3/client/ai/mcp/endpoints", 501, "use the gRPC transport"},
		{"POST", "/v3/admin/ai/a2a", 501, "keep a Nacos 3 server"},
		{"GET", "/v3/console/ai/mcp/importToolsFromMcp", 501, "toolSpecification"},
		{"GET", "/v3/console/plugin", 501, "Java plugins"},
		{"GET", "/v3/admin/aim", 404, ""},
		{"POST", "/v3/auth/user/admin", 400, "nactor.auth.admin-password"},
		{"POST", firstAdminPath, 400, "nactor.auth.admin-password"},
	} {
		if a := r.send(tt.method, tt.path, ""); a.code != tt.status || !strings.Contains(a.body, tt.want) {
			t.Errorf("%s %s: %v", tt.method, tt.path, a)
		}
	}
	if n := strings.Count(r.logs.String(), "refused a client"); n != 5 {
		t.Errorf("%d lines for five reasons:\n%s", n, r.logs)
	}
	withAdmin, _ := authRig(t, nil)
	if a := withAdmin.send("POST", firstAdminPath+"?password=x", ""); a.code != 200 || !strings.Contains(a.body, `"code":409`) {
		t.Errorf("with an administrator: %v", a)
	}
}

func TestConsolePort(t *testing.T) {
	client := nethttp.Client{Transport: &nethttp.Transport{DisableKeepAlives: true}}
	for _, probesOnly := range []bool{false, true} {
		r := start(t, func(c *Config) { c.Limits.Body, c.ConsoleProbesOnly = 1<<10, probesOnly })
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go r.server.ServeConsolePort(ln) // ends when the rig shuts down
		for _, tt := range []struct {
			method, target, body string
			full, probes         int
		}{
			{"GET", "/", "", 200, 200},
			{"GET", "/index.html", "", 200, 200},
			{"GET", "/actuator/health", "", 200, 200},
			{"GET", "/v3/console/health/readiness", "", 200, 200},
			{"GET", "/nacos/v3/console/health/readiness", "", 200, 200},
			{"POST", "/v3/auth/user/login", "username=a&password=b", 403, 404},
			{"POST", "/v3/console/cs/config?dataId=a&groupName=G", "content=" + strings.Repeat("a", 2*largeBody), 200, 404}, // the limit for content
			{"GET", "/v3/console/health/../core/namespace/list", "", 404, 404},
			{"GET", "/v3/admin/core/state", "", 404, 404},
			{"GET", "/v3/console/../admin/core/state", "", 404, 404},
			{"GET", "/actuator/prometheus", "", 404, 404},
			{"GET", "/nacos/v1/ns/instance/list?serviceName=s", "", 404, 404},
			{"GET", "/nacos/", "", 404, 404},
		} {
			req, _ := nethttp.NewRequest(tt.method, "http://"+ln.Addr().String()+tt.target, strings.NewReader(tt.body))
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode != map[bool]int{false: tt.full, true: tt.probes}[probesOnly] {
				t.Errorf("probes only %t: %s %s: %d %s", probesOnly, tt.method, tt.target, resp.StatusCode, body)
			}
		}
	}
}
