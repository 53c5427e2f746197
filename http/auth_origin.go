package http

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth/access"
	"nactor/internal/errdefs"
)

// This file decides what the origin of a request proves: its address, its user on this machine, and
// the page for which a browser has sent it.

// checkOrigin returns an error if a server without authentication must not serve a request at all.
func (r *request) checkOrigin() error {
	if r.s.cfg.Access.Required() || r.op.is(probe) {
		return nil
	}
	if r.fromThisMachine() && r.fromBrowser() && !r.hostTrusted() {
		return fmt.Errorf("a browser on the server's machine has used the name %s, as a web page does in a DNS rebinding attack. "+
			"Use localhost, or add the name to nactor.auth.trusted-hosts", errdefs.Excerpt(r.hostName()))
	}
	control := r.s.cfg.Access
	if !control.Protected() {
		return nil
	}
	for name, value := range r.Request.Header.All() {
		if access.NamesClient(name) {
			if err := control.CheckForwarded(string(value)); err != nil {
				return err
			}
		}
	}
	return control.CheckPeer(r.remoteIP())
}

// fromThisMachine reports whether the peer is on the server's machine. A connection to one of the
// machine's own addresses comes from that address.
func (r *request) fromThisMachine() bool {
	peer := r.remoteIP()
	return peer.IsLoopback() || peer == addrPort(r.LocalAddr()).Addr().Unmap()
}

func addrPort(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	return tcp.AddrPort() // the zero value for nil
}

// fromBrowser reports whether a browser may have sent the request. In Firefox, a page can replace the
// User-Agent, but cannot remove Accept-Language. The fetch of Node.js sends that header too, but with
// Sec-Fetch-Mode, which a browser sends only where no name can be rebound: to localhost, and over TLS.
func (r *request) fromBrowser() bool {
	hasLanguage := len(r.Request.Header.PeekAll(fasthttp.HeaderAcceptLanguage)) > 0
	return r.hasBrowserAgent() || (hasLanguage && len(r.header("Sec-Fetch-Mode")) == 0)
}

func (r *request) hasBrowserAgent() bool { return bytes.HasPrefix(r.UserAgent(), []byte("Mozilla/")) }

// trusted reports whether the origin of a request makes its sender an administrator.
func (r *request) trusted() bool {
	return r.s.cfg.Access.Trusts(r.remoteIP()) && r.direct() && (r.s.cfg.TrustAllUsers || r.fromServerUser())
}

// fromServerUser reports whether a peer on this machine runs as root or as the server's user. A
// proxy that adds no header can be told from an operator's curl only by that.
func (r *request) fromServerUser() bool {
	c, ok := r.Conn().(*clientConn)
	if ok && c.sameUser != nil {
		return *c.sameUser
	}
	same := r.s.cfg.SameUser(addrPort(r.LocalAddr()), addrPort(r.RemoteAddr()))
	if ok {
		c.sameUser = &same
	}
	return same
}

// HealthCheckHeader marks the server's own health check requests, so that they are not trusted as
// local: anyone can register an instance at this server's address and choose the path to probe.
const HealthCheckHeader = "Nactor-Health-Check"

// proxyHeaders mark a request that is sent on someone else's behalf.
var proxyHeaders = []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via", HealthCheckHeader}

// proxied reports whether the request is sent on someone else's behalf.
func (r *request) proxied() bool {
	return slices.ContainsFunc(proxyHeaders, func(h string) bool { return len(r.Request.Header.Peek(h)) > 0 })
}

// direct reports whether the request really originates at the peer address.
func (r *request) direct() bool { return !r.fromUnknownPage() && !r.proxied() && r.hostTrusted() }

// fromUnknownPage reports whether a browser may have sent the request for another site. Browsers send
// Sec-Fetch-Site only to localhost or over TLS. Without it, the request may come from an image whose
// URL is a command.
func (r *request) fromUnknownPage() bool {
	return r.hasBrowserAgent() && !r.sameOrigin()
}

// hostTrusted prevents DNS rebinding: another site could point its name at this server and send
// requests through a trusted user's browser.
func (r *request) hostTrusted() bool {
	host := r.hostName()
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	listed := func(name string) bool { return strings.EqualFold(name, host) }
	return err == nil || host == "localhost" || slices.ContainsFunc(r.s.cfg.TrustedHosts, listed)
}

// hostName returns the Host header without its port.
func (r *request) hostName() string {
	host := string(r.Host())
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return host
}

// mayMutate reports whether a request may change state.
func mayMutate(r *request, rt *route) bool {
	if r.op.access == unsupported {
		return false
	}
	read := rt.method == fasthttp.MethodGet || rt.method == ""
	return !read || r.op.access == admin || len(r.raw("reset")) > 0
}

// crossSite reports whether a browser sent the request for a page of another site. Browsers
// indicate that in Sec-Fetch-Site, older ones in Origin. Other clients send neither.
func (r *request) crossSite() bool {
	if len(r.header(fetchSite)) > 0 {
		return !r.sameOrigin()
	}
	origin := r.header(fasthttp.HeaderOrigin)
	if len(origin) == 0 {
		return false
	}
	_, host, _ := strings.Cut(string(origin), "://")
	return !strings.EqualFold(host, string(r.Host())) && !r.fromConsole()
}

const fetchSite = "Sec-Fetch-Site"

// pageHeader is sent by this server's own pages, because behind a proxy the Host may differ from
// the Origin. Another site cannot send it: that needs a CORS preflight, which this server does not
// allow.
const pageHeader = "Nactor-Page"

// sameOrigin reports whether the browser says that the request comes from a page of this server or
// directly from the user.
func (r *request) sameOrigin() bool {
	site := string(r.header(fetchSite))
	return site == "same-origin" || site == "none"
}
