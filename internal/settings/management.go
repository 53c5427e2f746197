package settings

import (
	"slices"
	"strconv"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// ManagementAuthAdvice says how to get the protection that Nacos 3 has by default.
const ManagementAuthAdvice = "set " + KeyManagementAuth + "=true on all nodes. Applications then need a login only for " +
	"maintenance calls and config searches; see docs/authentication.md#protect-only-management"

// Nacos 3 serves the management routes of its v1 and v2 APIs only with these switches, and then without a login.
const (
	keyLegacyAdminAPI   = "nacos.core.api.compatibility.admin.enabled"
	keyLegacyConsoleAPI = "nacos.core.api.compatibility.console.enabled"
)

// ProtectsManagement reports whether these properties turn [Access.Management] on.
// Either switch of Nacos 3 does, because the v1 and v2 APIs offer all that the v3 API does.
func (p *Properties) ProtectsManagement() bool {
	isOn := func(key string) bool { return p.isOn(p.Value(key)) }
	return isOn(KeyManagementAuth) || isOn(keyAdminAuth) || isOn(keyConsoleAuth) || p.managedAsNacos3()
}

// management reads what requires a login although applications may need none.
func (r *reader) management(a *Access) {
	a.Management = r.bool(KeyManagementAuth) || r.p.ProtectsManagement()
	a.AdminAPI = r.v3Auth(keyAdminAuth, a)
	a.ConsoleAPI = r.v3Auth(keyConsoleAuth, a)
	if !a.Management {
		return
	}
	if r.p.managedAsNacos3() && !r.p.isOn(r.p.Value(keyAdminAuth)) && !r.p.isOn(r.p.Value(keyConsoleAuth)) {
		r.warnings = append(r.warnings, "the console and the management APIs need a login, as in Nacos 3, because "+r.p.nacos3Sign()+
			" are set: to open them, set "+keyAdminAuth+" and "+keyConsoleAuth+" to false, or else set them to true")
	}
	a.LegacyAdminAPI = r.p.isOn(r.p.Value(keyLegacyAdminAPI))
	a.LegacyConsoleAPI = r.p.isOn(r.p.Value(keyLegacyConsoleAPI))
	if !r.isSet(keyTrusted) { // Nacos 3 trusts no address, and may be behind a local proxy
		a.Trusted = nil
	}
}

// v3Auth reads the switch of a part of the v3 API. It cannot open what keyAuth closes.
func (r *reader) v3Auth(key string, a *Access) bool {
	on := r.boolOr(key, a.NeedsAccounts())
	if !on && a.Required {
		r.warn(key, "is ignored: "+keyAuth+" covers all APIs and the console")
	}
	return on || a.Required
}

// securityDefaults returns the switches of a Java server that sets none, where they differ from this
// server's. Nacos 3 requires a login for management by default, and from 3.3 on for applications too.
// Its gRPC port, which 1.x lacks, accepts plaintext beside TLS.
func (j *javaSettings) securityDefaults() source {
	version := naming.ParseNacosVersion(j.command.Version)
	values := map[string]string{keyAuth: strconv.FormatBool(version.AtLeast(3, 3))}
	hasKey := func(key string) bool {
		return slices.ContainsFunc(j.sources, func(s source) bool { return s.values[key] != "" })
	}
	if version.AtLeast(3, 0) || slices.ContainsFunc(nacos3Keys, hasKey) {
		values[keyAdminAuth] = "true"
		values[keyConsoleAuth] = "true"
	}
	hasGRPC := j.command.Version == "" || version.AtLeast(2, 0)
	if hasGRPC && (isTrue(j.value(keyTLS)) || needsCertificate(j.value(keySSLClientAuth))) {
		values[keyTLSPlain] = "true"
	}
	return source{DefaultSource, values}
}

// ManagementProblems names who must log in after the replacement of a Nacos 3 that protects only management.
func (t *Carryover) ManagementProblems() (all []Problem) {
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
