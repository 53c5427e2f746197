package http

import (
	"errors"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
)

// explainDenial returns the message of a denial. With authentication off, where Nacos would have
// allowed the request, it goes on to name the settings that allow it. None does for a browser on
// another machine, so the console offers a login instead.
func (r *request) explainDenial(err error) string {
	text := err.Error()
	if r.reliesOnServerIdentity() {
		text = asSentence(text) + " The server identity header does not count here, unlike in Nacos: " +
			"log in with POST /nacos/v1/auth/login, and send its accessToken"
	}
	if r.s.cfg.Access.Required() || err == errCrossSite || r.fromConsole() {
		return text
	}
	text = asSentence(text)
	if r.authRequired() {
		return text + " This API needs a login because nactor.auth.protect-management, nacos.core.auth.admin.enabled " +
			"or nacos.core.auth.console.enabled is true, explicitly or as a default of Nacos 3."
	}
	if r.proxied() || r.fromUnknownPage() {
		return text + " nactor.auth.trusted-networks waives the login only for direct requests, not for this proxy or browser"
	}
	var steps []string
	caution := ""
	switch {
	case !r.s.cfg.Access.Trusts(r.remoteIP()):
		caution = ". That trusts all who share an address of the list, as behind NAT or a proxy. Keep its other entries, by default 127.0.0.1,::1"
		steps = append(steps, r.remoteIP().String()+" to nactor.auth.trusted-networks")
	case !r.s.cfg.TrustAllUsers && !r.fromServerUser():
		return text + " On this machine, only root and the server's user need no login: use sudo. To trust all its users, " +
			"and so the clients of a local proxy, set nactor.auth.trusted-networks=" + r.remoteIP().String()
	}
	if !r.hostTrusted() {
		steps = append(steps, errdefs.Excerpt(r.hostName())+" to nactor.auth.trusted-hosts")
	}
	if len(steps) == 0 {
		return text
	}
	return text + " To allow this request without a login, add " + strings.Join(steps, ", and ") + caution
}

func asSentence(text string) string {
	if strings.HasSuffix(text, "!") {
		return text
	}
	return text + "."
}

// reliesOnServerIdentity reports whether a script sends the server identity instead of logging in:
// this server's, or the one that Nacos used to ship. It ignores the value, so as to confirm no guess.
func (r *request) reliesOnServerIdentity() bool {
	sends := func(header string) bool { return len(r.Request.Header.Peek(header)) > 0 }
	return r.op.access != clusterOnly && r.caller.Name == "" && (sends("serverIdentity") || sends(r.s.cfg.Identity.Header))
}

// maxGrant keeps the header within the buffers of proxies.
const maxGrant = 512

// setDenialHeader tells a user who has logged in what the request needs.
func (r *request) setDenialHeader(err error) {
	if r.caller.Name == "" || r.caller.Admin() {
		return
	}
	d := auth.Denial{User: r.caller.Name}
	if missing, ok := errors.AsType[*auth.MissingPermission](err); ok {
		d = missing.Denial(r.caller.Name, r.permissions())
		d.Needs = errdefs.Truncate(d.Needs, maxGrant)
	} else if err == auth.ErrNotAllowed || err == errFiltered { // no permission would do
		d.Needs = auth.AdminRole
	}
	r.Response.Header.Set(auth.DenialHeader, d.Encode())
}
