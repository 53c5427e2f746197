package settings

import (
	"slices"

	"nactor/internal/auth"
)

// ManagementAuthAdvice says how to get the protection that Nacos 3 has by default.
const ManagementAuthAdvice = "set " + KeyManagementAuth + "=true on all nodes. Applications then need a login only for " +
	"maintenance calls and config searches; see docs/authentication.md#protect-only-management"

// Nacos 3 serves the management routes of its v1 and v2 APIs only with these switches, and then without a login.
const (
	keyLegacyAdminAPI   = "nacos.core.api.compatibility.admin.enabled"
	keyLegacyConsoleAPI = "nacos.core.api.compatibility.console.enabled"
)

// nacos3Keys are set by the files and the startup script of Nacos 3, and by no earlier version.
var nacos3Keys = []string{keyMainPort, keyContextPath3, keyDeployment, keyNacosConsolePort}

// ProtectsManagement reports whether these properties turn [Access.Management] on.
func (p *Properties) ProtectsManagement() bool { return p.isOn(p.Value(KeyManagementAuth)) }

// management reads what requires a login although applications may need none.
func (r *reader) management(a *Access) {
	a.Management = r.bool(KeyManagementAuth)
	a.AdminAPI = r.v3Auth(keyAdminAuth, "/v3/admin", a)
	a.ConsoleAPI = r.v3Auth(keyConsoleAuth, "/v3/console", a)
	if !a.Management {
		return
	}
	a.LegacyAdminAPI = r.p.isOn(r.p.Value(keyLegacyAdminAPI))
	a.LegacyConsoleAPI = r.p.isOn(r.p.Value(keyLegacyConsoleAPI))
	if !r.isSet(keyTrusted) { // Nacos 3 trusts no address, and may be behind a local proxy
		a.Trusted = nil
	}
}

// v3Auth reads a switch that requires authentication on a part of the v3 API. It cannot open what
// keyAuth closes. Nacos 3 ships with these switches on and keyAuth off, so that only gets a warning.
func (r *reader) v3Auth(key, path string, a *Access) bool {
	on := r.boolOr(key, a.NeedsAccounts())
	switch {
	case on && !a.NeedsAccounts():
		r.warn(key, "protects only "+path+": anyone can read and change services and configs through the other APIs "+
			"and the web console until "+keyAuth+" is true. For the protection of Nacos 3, "+ManagementAuthAdvice)
	case !on && a.Required:
		r.warn(key, "is ignored: "+keyAuth+" covers all APIs and the console")
	}
	return on || a.Required
}

// implyManagementAuth gives a Nacos 3 that protects only its admin API or console the setting that does
// so here, which is then carried over like its own.
func (j *javaSettings) implyManagementAuth() {
	isNacos3 := slices.ContainsFunc(nacos3Keys, func(key string) bool {
		return slices.ContainsFunc(j.sources, func(s source) bool { return s.values[key] != "" })
	})
	protects := func(key string) bool { return isTrue(j.value(key)) || (isNacos3 && j.value(key) == "") }
	if !isTrue(j.value(keyAuth)) && (protects(keyAdminAuth) || protects(keyConsoleAuth)) {
		j.sources = append(j.sources, source{"the login that Nacos 3 requires", map[string]string{KeyManagementAuth: "true"}})
	}
}

// ManagementProblems names who must log in after the takeover of a Nacos 3 that protects only management.
func (t *Takeover) ManagementProblems() (all []Problem) {
	p := t.properties()
	if !p.ProtectsManagement() || p.AuthEnabled() {
		return nil
	}
	key := t.java.value(keyTokenSecret)
	_, weak := auth.ParseSecret(key)
	if key != "" && (weak != nil || p.Value(keyOwnTokenSecret) != "") {
		all = append(all, Problem{
			Found:  "Java's tokens will be rejected, because their key is public, weak, or superseded by " + keyOwnTokenSecret,
			Advice: "afterwards log in again, and restart the tools that use the admin API. Applications need no token",
		})
	}
	if isTrue(t.java.value(keyLegacyAdminAPI)) || isTrue(t.java.value(keyLegacyConsoleAPI)) {
		all = append(all, Problem{
			Found:  "Java serves management routes of v1 and v2 without a login, and Nactor will do so only for those that SDKs call",
			Advice: "give credentials to the scripts that use the others; see docs/authentication.md#protect-only-management",
		})
	}
	return all
}
