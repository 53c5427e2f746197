package settings

import (
	"fmt"
	"slices"
	"strings"
)

// EnableAuthAdvice says how to turn authentication on. The switch alone stops a server that has no
// token key, and locks out applications that have no credentials.
const EnableAuthAdvice = "follow docs/authentication.md#enable-authentication: " +
	"set a token key, create users, give applications their credentials, and turn it on last"

// ifPrepared precedes advice that turns authentication on.
const ifPrepared = "once the token key, the users and the clients' credentials are in place (docs/authentication.md#enable-authentication), "

// Unapplied is a reason why Nacos would require a login where this server does not.
type Unapplied struct{ Found, Advice string }

// UnappliedAuth returns what may turn authentication on in Nacos, but not with these properties. It reads
// the files again, because Nacos applies a change to them at once.
func (p *Properties) UnappliedAuth() (out []Unapplied) {
	if p.AuthEnabled() {
		return nil
	}
	now := *p
	now.file = nil
	if file, err := readProperties(p.File(), p.fileName); err == nil { // an invalid file turns nothing on
		now.file = withChanges(file, p.pending)
	}
	now.keepLoginsOn()
	sources := p.foreignSources()
	for _, s := range []struct{ key, off string }{
		{keyAuth, "authentication is OFF"},
		{keyAdminAuth, "authentication is OFF for /v3/admin"},
		{keyConsoleAuth, "authentication is OFF for /v3/console"},
	} {
		if p.isOn(p.Value(s.key)) || p.isImplied(s.key) {
			continue
		}
		if now.isOn(now.Value(s.key)) {
			out = append(out, Unapplied{fmt.Sprintf("%s, although %s now sets %s", s.off, p.fileName, s.key),
				ifPrepared + "restart the server: unlike Nacos, it reads that file only at startup"})
			continue
		}
		advice := "set it in " + p.fileName + " and restart the server"
		if _, winner, set := p.Lookup(s.key); set && winner != p.fileName {
			advice = "change it in " + winner + ", which takes precedence, and restart the server"
		}
		for _, source := range sources {
			if value, _ := findKey(source.values, s.key); p.isOn(value) {
				out = append(out, Unapplied{fmt.Sprintf("%s, although %s sets %s", s.off, source.name, s.key), ifPrepared + advice})
			}
		}
	}
	return slices.Compact(out)
}

// AuthEnabled reports whether these properties turn authentication on.
func (p *Properties) AuthEnabled() bool { return p.isOn(p.Value(keyAuth)) }

// isOn reports whether any version of Nacos reads a value as true.
func (p *Properties) isOn(value string) bool {
	value, _ = (&expander{p: p}).expand(value, nil)
	return isTrue(value)
}

// isImplied reports whether a switch of the v3 API is on without being set.
func (p *Properties) isImplied(key string) bool {
	return key != keyAuth && p.Value(key) == "" && p.ProtectsManagement()
}

func isTrue(value string) bool {
	return slices.Contains([]string{"true", "on", "yes", "1", "y", "t"}, strings.ToLower(strings.TrimSpace(value)))
}
