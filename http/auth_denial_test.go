package http

import (
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
)

// With authentication off, a denial names the settings that allow the request, and they do.
func TestDenialNamesSettings(t *testing.T) {
	control, token := accesstest.Control(t, func(c *access.Config) { c.Required = false })
	r := handlerRig(t, func(c *Config) { c.Access, c.AdminAPIAuth, c.TrustedHosts = control, true, []string{"Nacos"} })
	const users, networks = "/v1/auth/users?pageNo=1&pageSize=9", "add 10.0.0.9 to nactor.auth.trusted-networks"
	for _, tt := range []struct {
		local                bool
		target, header, want string
	}{
		{false, users, "Host: 10.0.0.1", "from the server's host. To allow this request without a login, " + networks + ". That"},
		{false, users, "Host: registry:8848", networks + ", and registry to nactor.auth.trusted-hosts"},
		{false, users, "Host: nacos:8848", networks + ". That"},
		{false, users, "accessToken: " + auth.AnonymousToken, "administrator required"},
		{false, users, "accessToken: " + token(accesstest.Plain), "authorization failed! To allow"},
		{false, users, "accessToken: null", "token invalid! To allow"},
		{false, "/v3/admin/ns/service/list", "accessToken: " + auth.AnonymousToken, "nacos.core.auth.admin.enabled or"},
		{true, users, "X-Forwarded-For: 10.0.0.9", "only for direct requests"},
		{true, users, "Host: registry", "login, add registry to nactor.auth.trusted-hosts"},
		{true, users, "Host: nacos:8848", ""},
	} {
		if r.from = remoteAddr; tt.local {
			r.from = localAddr
		}
		if a := r.send("GET", tt.target, "", tt.header); (a.code == 403) != (tt.want != "") || !strings.Contains(a.body, tt.want) {
			t.Errorf("%s with %s: %v", tt.target, tt.header, a)
		}
	}
}

// Applications get a token for Nacos's initial account. People are told that it is none.
func TestAnonymousLogin(t *testing.T) {
	r := handlerRig(t, func(c *Config) { c.Access = openControl(t) })
	for _, path := range []string{"/v1/auth/login", "/v1/auth/users/login", "/v3/auth/user/login"} {
		for header, want := range map[string]string{
			"User-Agent: Nacos-Python-Client": `"accessToken":"anonymous","tokenTtl":18000,"globalAdmin":false`,
			pageHeader + ": true":             "no administrator yet",
			auth.AccountHeader + ": true":     "no administrator yet",
		} {
			if a := r.send("POST", path, "username=nacos&password=nacos", header); !strings.Contains(a.body, want) {
				t.Errorf("%s with %s: %v", path, header, a)
			}
		}
	}
}

func TestUnsupportedFeaturesNeedAdministrator(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := handlerRig(t, func(c *Config) { c.Access, c.Unsupported = control, func() any { return []string{"a.jar"} } })
	r.from = remoteAddr
	for user, want := range map[string]bool{accesstest.Admin: true, accesstest.Reader: false} {
		a := r.send("GET", "/v1/console/server/state?checks=true&unsupported=true", "", "Authorization: Bearer "+token(user))
		if strings.Contains(a.body, "a.jar") != want {
			t.Errorf("%s: %v", user, a)
		}
	}
}

func TestDenialSaysWhatIsMissing(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := handlerRig(t, func(c *Config) { c.Access, c.Identity = control, Identity{"Who", "we"} })
	for target, want := range map[string]string{
		"/v1/ns/instance/list?namespaceId=x&serviceName=s": "x:DEFAULT_GROUP:naming/s=r",
		"/v1/cs/configs?tenant=x&group=G&dataId=d":         "x:G:config/d=r",
		"/v1/auth/users?pageNo=1&pageSize=9":               auth.AdminRole,
	} {
		a := r.send("GET", target, "", "accessToken: "+token(accesstest.Plain))
		if got := auth.DecodeDenial(string(a.head.Peek(auth.DenialHeader))); got.Needs != want {
			t.Errorf("%s: got %+v, want %s", target, got, want)
		}
		for _, identity := range []string{"Who: we", "Who: a guess", "serverIdentity: security"} {
			if a := r.send("GET", target, "", identity); a.code != 403 || !strings.Contains(a.body, "identity header does not count") {
				t.Errorf("%s with %s: %v", target, identity, a)
			}
		}
	}
}

func TestDenialNamesOnlyWhatWasRequested(t *testing.T) {
	r, token := secretRig(t)
	writer := auth.AddPermission{Permission: auth.Permission{Role: "DEV", Resource: "dev:*:*", Action: "w"}}
	if err := r.server.cfg.Access.Change(t.Context(), writer); err != nil {
		t.Fatal(err)
	}
	const someConfig = "<namespace>:<group>:config/<name>"
	id := r.secretID()
	dev := []string{"dev"}
	for _, tt := range []struct {
		method, target, body, needs string
		namespaces                  []string
	}{
		{"GET", configsPath + "?export=true&ids=" + id, "", someConfig + "=r", nil},
		{"DELETE", configsPath + "?delType=ids&ids=" + id, "", someConfig + "=w", nil},
		{"POST", configsPath + "?clone=true&tenant=dev", `[{"cfgId":` + id + `}]`, someConfig + "=r", nil},
		{"GET", "/v3/admin/ai/mcp?mcpId=x", "", "<namespace>:<group>:ai/<name>=r", nil},
		{"GET", "/v3/admin/ai/mcp?mcpName=x", "", "public:DEFAULT_GROUP:ai/x=r", dev},
		{"GET", "/v3/admin/ai/mcp/list?pageNo=1&pageSize=9", "", "public:DEFAULT_GROUP:ai/*=r", dev},
		{"GET", targetsPath, "", "*:*:naming/*=r", dev},
		{"GET", targetsPath + "/namespaceId/public/service/orders", "", "public:*:naming/orders=r", dev},
		{"GET", "/v1/ns/operator/push/state?reset=true", "", auth.AdminRole, nil},
		{"PUT", "/v1/auth/users?username=other&newPassword=x", "", auth.AdminRole, nil},
	} {
		a := r.send(tt.method, tt.target, tt.body, "Authorization: Bearer "+token(accesstest.Plain))
		got := auth.DecodeDenial(string(a.head.Peek(auth.DenialHeader)))
		if got.Needs != tt.needs || !slices.Equal(got.Namespaces, tt.namespaces) {
			t.Errorf("%s %s: %v with %+v, want %s in %v", tt.method, tt.target, a, got, tt.needs, tt.namespaces)
		}
	}
}
