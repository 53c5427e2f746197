package settings

import (
	"strings"
	"testing"
)

func TestOIDC(t *testing.T) {
	dir := home(t, nil)
	load := func(lines string) (*Config, error) {
		const base = "nacos.core.auth.system.type=oidc\n~client-id=nactor\n~client-secret=hunter2\n" +
			"~issuer-uri=${ISSUER:https://sso.example.org}\n"
		return loadLines(t, dir, strings.ReplaceAll(base+lines, "~", oidcPrefix))
	}
	const required = "\nnacos.core.auth.enabled=true\n" +
		"nacos.core.auth.plugin.nacos.token.secret.key=MDEyMzQ1Njc4OWFiY2RlZmdoaWprbG1ub3BxcnN0dXZ3eHl6"
	c, err := load("~authorization-endpoint=\n~authorization-timeout-ms=5000\n" +
		"~strict-nonce-validation=true\n~token-validation-method=jwt" + required)
	if err != nil || c.Access.OIDC == nil || len(c.Warnings) > 0 {
		t.Fatalf("Nacos's defaults: %v, %+v", err, c)
	}
	if c, err := load("$ISSUER=http://sso.example.org" + required); err != nil || c.Access.OIDC == nil || len(c.Warnings) != 1 {
		t.Errorf("an issuer without TLS: %v, %+v", err, c)
	}
	for line, name := range map[string]string{
		"~authorization-endpoint=https://a.example.org": "authorization-endpoint",
		"~token-validation-method=introspection":        "validation-method",
		"~strict-audience-validation=false":             "strict-audience", "~auto-create-user=false": "auto-create-user", "~future=1": "future",
		"$NACOS_CORE_AUTH_PLUGIN_OIDC_FUTURE=1": "FUTURE", "~scope=email": keyOIDCScope, "$ISSUER=sso.example.org": keyOIDCIssuer,
		keyOIDCExternalURL + "=https://a.example.org/#/": keyOIDCExternalURL,
	} {
		if _, err := load(line + required); err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", line, err)
		}
		if c, err := load(line); err != nil || c.Access.OIDC != nil || len(c.Warnings) == 0 {
			t.Errorf("%s with authentication off: %v", line, err)
		}
	}
}
