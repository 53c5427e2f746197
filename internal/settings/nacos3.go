package settings

import (
	"fmt"
	"maps"
	"slices"
)

// Nacos 3 requires a login for management by default, and from 3.3 on for applications too. Settings
// that were written for it may therefore ask for a login without saying so. Nothing tells them from
// those of an open Nacos 2.2, so the operator has to decide.

// nacos3Keys are set by the files and the startup script of Nacos 3, and by no earlier version.
var nacos3Keys = []string{keyMainPort, keyContextPath3, keyDeployment, keyNacosConsolePort}

const imageLoginVariables = "NACOS_AUTH_TOKEN, NACOS_AUTH_IDENTITY_KEY and NACOS_AUTH_IDENTITY_VALUE"

// hasImageLogins reports whether the variables are set without which the image of Nacos 3 does not start.
func (env environment) hasImageLogins() bool {
	return env["NACOS_AUTH_TOKEN"] != "" && env["NACOS_AUTH_IDENTITY_KEY"] != "" && env["NACOS_AUTH_IDENTITY_VALUE"] != ""
}

// nacos3Sign names what suggests a Nacos 3 that requires a login, or returns "".
func (p *Properties) nacos3Sign() string {
	if p.env.hasImageLogins() {
		return imageLoginVariables
	}
	unmarked := *p // a name that only this function reads still gets its warning
	unmarked.read = nil
	return nacos3Setting(unmarked.Value)
}

// nacos3Setting is like [Properties.nacos3Sign], for the settings that a function returns.
func nacos3Setting(value func(key string) string) string {
	isSet := func(key string) bool { return value(key) != "" }
	if !isSet(keyIdentityHeader) { // such a Nacos does not start without it
		return ""
	}
	signs := slices.Concat(nacos3Keys, slices.Sorted(maps.Values(newNames)))
	if i := slices.IndexFunc(signs, isSet); i >= 0 {
		return keyIdentityHeader + " and " + signs[i]
	}
	return ""
}

// managedAsNacos3 reports whether a default of Nacos 3 may protect management, and no setting overrules it.
func (p *Properties) managedAsNacos3() bool {
	isSet := func(key string) bool { return p.Value(key) != "" }
	decided := p.AuthEnabled() || isSet(KeyManagementAuth) || (isSet(keyAdminAuth) && isSet(keyConsoleAuth))
	return !decided && p.nacos3Sign() != ""
}

// checkLoginsDecided records an error if Nacos may have required a login, and no source says whether it did.
func (r *reader) checkLoginsDecided(java *javaSettings) {
	_, from := java.lookup(keyAuth)
	decided := r.p.Value(keyAuth) != "" || (from != DefaultSource && java.value(keyAuth) != "")
	sign, unreadSign := r.p.nacos3Sign(), nacos3Setting(java.value)
	setting := keyAuth
	if sign == imageLoginVariables {
		setting = "NACOS_AUTH_ENABLE"
	}
	advice := fmt.Sprintf("set %s to true if your applications log in, and otherwise to false. "+
		"With false, also set %s=none to go on rejecting public addresses", setting, KeyAllowedNetworks)
	switch {
	case decided:
	case sign != "":
		r.addError(fmt.Errorf("%s are set as for Nacos 3, which from 3.3 on requires a login by default, but %s is unset: %s. "+
			"See docs/authentication.md#settings-of-nacos-3", sign, keyAuth, advice))
	case unreadSign != "":
		r.addError(fmt.Errorf("%s are set as for Nacos 3, which requires a login by default, in a source that this server does not read: "+
			"move them to %s", unreadSign, mainFile))
	case len(java.unread) > 0 && len(java.invalid) == 0:
		r.addError(fmt.Errorf("a source of settings that Nacos would read may ask for a login, but %s: %s", java.unread[0], advice))
	}
}
