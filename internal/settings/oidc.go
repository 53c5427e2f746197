package settings

import (
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/auth/oidc"
)

// oidcPrefix starts the settings of Nacos's OIDC plugin.
const oidcPrefix = "nacos.core.auth.plugin.oidc."

// oidcTimeout has no effect without authorization-endpoint.
const oidcTimeout = "authorization-timeout-ms"

// oidcFixed are the plugin's settings that may only have the value that describes this server.
var oidcFixed = []struct{ name, value, reason string }{
	{"authorization-endpoint", "", "permissions come from roles, not from an external service"},
	{"token-validation-method", "jwt", "tokens are verified by their signature"},
	{"strict-nonce-validation", "true", "the nonce is always checked"},
	{"strict-audience-validation", "true", "the audience is always checked"},
	{"auto-create-user", "true", "the first login creates an account, without any permission"},
}

// oidc reads the settings of the provider. It reports those that are unusable or unsupported, and
// then returns nil: ignoring one could admit someone whom it was meant to keep out.
func (r *reader) oidc(report func(key, text string)) *oidc.Config {
	c := &oidc.Config{
		Issuer: r.string(keyOIDCIssuer), ClientID: r.string(keyOIDCClientID), ClientSecret: r.string(keyOIDCSecret),
		Scopes: r.list(keyOIDCScope), UsernameClaim: r.string(keyOIDCUsername),
		RolesClaim: r.string(keyOIDCRoles), AdminRole: r.string(keyOIDCAdminRole),
		KeysTTL: read(r, keyOIDCKeysTTL, seconds(1, maxCount)), ExternalURL: r.string(keyOIDCExternalURL),
	}
	usable := true
	require := func(ok bool, key, text string) {
		if !ok {
			usable = false
			report(key, text)
		}
	}
	_, issuerOK := oidc.ParseBaseURL(c.Issuer)
	_, externalOK := oidc.ParseBaseURL(c.ExternalURL)
	require(issuerOK, keyOIDCIssuer, "must be the provider's issuer, such as https://sso.example.org/realms/main")
	require(externalOK || c.ExternalURL == "", keyOIDCExternalURL,
		"is not the URL of the console, such as https://nacos.example.org/nacos/")
	require(c.ClientID != "", keyOIDCClientID, "is missing: set the ID under which this server is registered with the provider")
	require(slices.Contains(c.Scopes, "openid"), keyOIDCScope, "must include openid")
	for _, f := range oidcFixed {
		require(strings.EqualFold(r.stringOr(oidcPrefix+f.name, f.value), f.value), oidcPrefix+f.name, "is not supported: "+f.reason)
	}
	r.string(oidcPrefix + oidcTimeout)
	unknown := r.p.unread(oidcPrefix)
	if r.p.renamed[keyOIDCIssuer] != "" { // otherwise the new names are unused, and only get a warning
		unknown = append(unknown, r.p.unread(authPrefix33+"oidc.")...)
	}
	for _, name := range unknown {
		require(false, name, "is not supported: remove it")
	}
	if !usable {
		return nil
	}
	if unencrypted(c.Issuer) {
		r.warn(keyOIDCIssuer, "is not https: anyone on the network path to the provider can log in as an administrator")
	}
	return c
}

// unencrypted reports whether requests to a valid URL cross the network without TLS.
func unencrypted(address string) bool {
	u, _ := url.Parse(address)
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "http" && u.Hostname() != "localhost" && !ip.IsLoopback()
}

// unread returns the keys and variables with a prefix that have a value and have not been read.
func (p *Properties) unread(prefix string) (names []string) {
	for _, layer := range []map[string]string{p.file, p.set, p.javaOptions, p.env} {
		for _, name := range slices.Sorted(maps.Keys(layer)) {
			if key := normalizeKey(name); strings.HasPrefix(key, normalizeKey(prefix)) && !p.read[key] && layer[name] != "" {
				names = append(names, name)
			}
		}
	}
	return names
}
