package http

import (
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
		{false, "/v3/admin/ns/service/list", "accessToken: " + auth.AnonymousToken, "nacos.core.auth.admin.enabled is true"},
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
		for _, identity := range []string{"Who: we", "serverIdentity: security"} {
			if a := r.send("GET", target, "", identity); a.code != 403 || !strings.Contains(a.body, "identity header does not count") {
				t.Errorf("%s with %s: %v", target, identity, a)
			}
		}
	}
}
