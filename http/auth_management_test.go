package http

import (
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
)

// managedRig returns a server with the protection of a default Nacos 3.
func managedRig(t *testing.T) (*rig, func(string) string) {
	r, token := authRig(t, func(c *access.Config) { c.Required, c.Management = false, true })
	r.server.cfg.AdminAPIAuth, r.server.cfg.ConsoleAPIAuth = true, true
	r.from = remoteAddr
	return r, token
}

// testdata/routes.txt lists the traits.
func TestManagementNeedsLogin(t *testing.T) {
	d := readDocument(t)
	for name, tt := range map[string]struct {
		headers []string
		open    traits
	}{
		"anonymous":                {nil, clientAPI},
		"Nacos's first login":      {[]string{"Authorization: Bearer " + auth.AnonymousToken}, clientAPI},
		"console":                  {[]string{pageHeader + ": 1"}, 0},
		"with the old admin API":   {nil, clientAPI | sdkAdmin},
		"with the old console API": {nil, clientAPI | sdkConsole},
	} {
		r, _ := managedRig(t)
		r.server.cfg.OpenSDKAdmin, r.server.cfg.OpenSDKConsole = tt.open&sdkAdmin != 0, tt.open&sdkConsole != 0
		for _, rt := range routes() {
			check := func(o operation, selector string, got response) {
				exempt := o.is(tt.open) && (o.is(clientAPI) || strings.HasPrefix(rt.path, "/v1/"))
				open := exempt || slices.Contains([]accessLevel{public, unsupported}, o.access)
				if open == (got.code == 403) {
					t.Errorf("%s: %s %s%s: %v", name, rt.method, rt.path, selector, got)
				}
			}
			check(rt.operation, "", r.example(d, rt, tt.headers...))
			for _, v := range rt.variants {
				selector := "?" + v.param + "=" + v.value
				check(v.operation, selector, r.send(rt.method, rt.path+selector, "", tt.headers...))
			}
		}
	}
}

func TestPermissionsApplyToManagement(t *testing.T) {
	r, token := managedRig(t)
	for user, allowed := range map[string]bool{accesstest.Reader: false, accesstest.Writer: true} {
		login := "Authorization: Bearer " + token(user)
		for _, got := range []response{
			r.send(post, "/v1/ns/service?serviceName=orders", "", login),
			r.send(post, "/v1/cs/configs?dataId=a&group=DEFAULT_GROUP&content=b", "", login, pageHeader+": 1"),
		} {
			if allowed == (got.code == 403) {
				t.Errorf("%s: %v", user, got)
			}
		}
	}
}
