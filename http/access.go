package http

import (
	"bytes"
	"context"
	"crypto/subtle"
	"errors"
	"iter"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming"
)

// admit decides whether a request may pass to its handler: after its route is found and its
// parameters are read, so that nobody is asked about one thing and does another. A refusal is
// answered.
func (r *request) admit(rt *route) bool {
	if !r.usual && changes(r, rt) && r.crossSite() {
		return r.deny(errCrossSite)
	}
	return r.permit(rt)
}

// permit decides by who the caller is, and answers a refusal.
func (r *request) permit(rt *route) bool {
	err := r.authorize(rt)
	if err == nil {
		return true
	}
	if naming.KindOf(err) != naming.KindInternal {
		r.fail(err) // the request itself is wrong, or the server cannot say yet
		return false
	}
	return r.deny(err)
}

var (
	errCrossSite = errors.New("this request was made by a page of another site")
	errGuarded   = errors.New("this needs an administrator: sign in as one, or ask from the machine of the server")
)

func (r *request) authorize(rt *route) error {
	if rt.path == statusesPath && r.fromNode() {
		return nil // Java nodes ask each other without signing in
	}
	if rt.access == clientWrite && r.admittedByJava() {
		return nil
	}
	control := r.s.cfg.Access
	open := !control.Required()
	switch rt.access {
	case public, refused:
		return nil
	case clusterOnly:
		if r.fromServer() {
			return nil
		}
	case signedIn, clientRead, clientList, clientWrite, configRead, configWrite:
		if open {
			return nil
		}
	}
	if caller, ok := control.Trusted(r.from()); ok && r.direct() {
		r.caller = caller
		return nil
	}
	cred := r.credentials()
	if open && len(cred.Token) == 0 && cred.Password == "" {
		return errGuarded
	}
	caller, err := control.Who(context.Background(), cred) // waits a moment at most
	if err != nil || caller.Name != "" {                   // the cluster key needs no account
		if stale := r.staleAccounts(); stale != nil && !servedWhenIsolated(rt) {
			return stale
		}
	}
	if err != nil {
		return err
	}
	r.caller = caller
	if caller.Admin() || rt.access == signedIn || rt.access == account {
		return nil
	}
	return r.permitted(rt)
}

// staleAccounts rejects authentication on an isolated node: the user may have been deleted, and
// other nodes would know.
func (r *request) staleAccounts() error {
	if st := r.s.cfg.Members.Status(); st.Isolated {
		return naming.Unavailable("this server cannot verify users now, use another one: %s", st.Reason)
	}
	return nil
}

// servedWhenIsolated reports whether the last known accounts are good enough for a route. Heartbeats
// keep the instances of valid clients alive, and the list of nodes says what is wrong.
func servedWhenIsolated(rt *route) bool {
	return strings.HasSuffix(rt.path, "/instance/beat") || rt.path == "/v1/core/cluster/nodes"
}

// permitted decides by the object of the request: the very service that the handler will read
// or change, found by the same functions.
func (r *request) permitted(rt *route) error {
	do, key := auth.Read, naming.Key{}
	switch {
	case rt.access == admin, rt.access == clusterOnly:
		return auth.ErrNotAllowed
	case rt.access == configRead:
		return r.permittedConfig(auth.Read, rt)
	case rt.access == configWrite:
		return r.permittedConfig(auth.Write, rt)
	case rt.access == clientList:
		key = naming.Key{Namespace: r.name("namespaceId", naming.DefaultNamespace), Group: r.name("groupName", "*"), Name: "*"}
	case strings.Contains(rt.path, "/instance/statuses"):
		key = r.statusesKey()
	default:
		key = r.key()
	}
	if r.err != nil {
		return r.err
	}
	if rt.access == clientWrite {
		do = auth.Write
	}
	if !r.caller.Allows(do, resource(key)) {
		return auth.ErrNotAllowed
	}
	return nil
}

// fromServer reports whether another server of the cluster sends the request: it is at a listed address, or
// shows the identity that the servers share.
func (r *request) fromServer() bool { return r.identified() || r.fromNode() }

// identified reports whether a request shows the identity that the servers share.
func (r *request) identified() bool {
	id := r.s.cfg.Identity
	return id.Value != "" && subtle.ConstantTimeCompare(r.Request.Header.Peek(id.Header), []byte(id.Value)) == 1
}

func resource(k naming.Key) auth.Resource {
	return auth.Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name}
}

// reads reports whether the caller may read a service: lists show no others.
func (r *request) reads(k naming.Key) bool {
	return !r.s.cfg.Access.Required() || r.caller.Allows(auth.Read, resource(k))
}

// readsAll reports whether the caller may read every service.
func (r *request) readsAll() bool { return !r.s.cfg.Access.Required() || r.caller.Admin() }

// readsGroup reports whether the caller may read every service of a group, or of all groups for "*". In what
// somebody may do a * stands for any text, so that only who may read all of them may read "*".
func (r *request) readsGroup(namespace, group string) bool {
	return r.reads(naming.Key{Namespace: namespace, Group: group, Name: "*"})
}

// readable yields those of list that the caller may read.
func (r *request) readable(list iter.Seq[naming.Key]) iter.Seq[naming.Key] {
	if r.readsAll() {
		return list
	}
	return only(list, r.reads)
}

// credentials are found in Nacos's order: a bearer token, whatever it is worth; a token among
// the parameters, in the API v2 also in a header of that name; name and password, which clients for
// Node send each time.
func (r *request) credentials() access.Credentials {
	if c, ok := r.basic(); ok {
		return c
	}
	c := access.Credentials{From: r.from()}
	if token, ok := bytes.CutPrefix(r.Request.Header.Peek(fasthttp.HeaderAuthorization), []byte("Bearer ")); ok {
		c.Token = bytes.TrimSpace(token)
		return c
	}
	if c.Token = r.optional("accessToken"); len(c.Token) == 0 && r.v2 {
		c.Token = bytes.TrimSpace(r.Request.Header.Peek("accessToken"))
	}
	if len(c.Token) == 0 {
		c.User, c.Password = string(r.raw("username")), string(r.raw("password"))
	}
	return c
}

// from returns the address at the other end of the connection.
func (r *request) from() netip.Addr {
	if tcp, ok := r.RemoteAddr().(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// HealthCheckHeader marks the server's own checks of instances. Anybody can register an instance
// at this server's own address and choose the path that is asked there.
const HealthCheckHeader = "Nactor-Health-Check"

// What a proxy adds to a request of somebody else.
var forwarded = []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via", HealthCheckHeader}

// proxied reports whether the request is that of somebody else than who has sent it.
func (r *request) proxied() bool {
	return slices.ContainsFunc(forwarded, func(h string) bool { return len(r.Request.Header.Peek(h)) > 0 })
}

// direct reports whether who sent the request is at the address that it comes from. The Host must
// be an address or localhost: a page of another site can give its own name the address of this
// server, and so have the browser of somebody who is trusted ask here.
func (r *request) direct() bool {
	// Browsers tell of pages of other sites only where the server is on their machine, or speaks
	// TLS. What they do not vouch for may be a picture in such a page, whose address is a command.
	if bytes.HasPrefix(r.UserAgent(), []byte("Mozilla/")) && !r.vouched() {
		return false
	}
	if r.proxied() {
		return false
	}
	host := string(r.Host())
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || host == "localhost"
}

// changes reports whether a request may change something.
func changes(r *request, rt *route) bool {
	if rt.access == refused {
		return false
	}
	read := rt.method == fasthttp.MethodGet || rt.method == ""
	return !read || rt.access == admin || len(r.raw("reset")) > 0
}

// crossSite reports whether a browser sends the request for a page of another site. Browsers say
// so in Sec-Fetch-Site, older ones in Origin; clients that are none send neither.
func (r *request) crossSite() bool {
	if len(r.Request.Header.Peek(fetchSite)) > 0 {
		return !r.vouched()
	}
	origin := r.Request.Header.Peek(fasthttp.HeaderOrigin)
	_, host, _ := strings.Cut(string(origin), "://")
	return len(origin) > 0 && !strings.EqualFold(host, string(r.Host())) && len(r.Request.Header.Peek(pageHeader)) == 0
}

const fetchSite = "Sec-Fetch-Site"

// pageHeader is what the pages of this server send. Behind a proxy the Host may be any. A browser asks a server before
// it sends such a header for a page of another site, and this one does not allow it.
const pageHeader = "Nactor-Page"

// vouched reports whether a browser says that its user, or a page of this server, sends the request.
func (r *request) vouched() bool {
	site := string(r.Request.Header.Peek(fetchSite))
	return site == "same-origin" || site == "none"
}

// deny refuses a request as Nacos's filter does, and writes it down.
func (r *request) deny(err error) bool {
	r.s.cfg.Access.Refused(r.caller.Name, r.from(), string(r.Method())+" "+cut(string(r.Path())), err)
	r.refuse(fasthttp.StatusForbidden, err.Error())
	return false
}

// Parameters that the audit log must not repeat.
var secrets = []string{"password", "newPassword", "accessToken", "code"}

// audit writes down what an administrator, or a user of its own account, changed.
func (r *request) audit(rt *route) {
	if rt.access != admin && rt.access != account || rt.method == fasthttp.MethodGet && rt.path != contentsPath && !strings.HasPrefix(rt.path, "/v2/core/loader/reload") && !strings.HasPrefix(rt.path, "/v2/core/loader/smart") {
		return
	}
	what := []byte(rt.method + " " + rt.path)
	note := func(k, v []byte) {
		if !slices.Contains(secrets, string(k)) {
			what = append(append(append(append(what, ' '), k...), '='), v...)
		}
	}
	for k, v := range r.QueryArgs().All() {
		note(k, v)
	}
	if r.about != "" {
		what = append(append(what, ' '), r.about...)
	} else if r.form != nil {
		for k, v := range r.form.All() {
			note(k, v)
		}
	} else if body := r.Request.Body(); len(body) > 0 {
		what = append(append(what, ' '), body...)
	}
	r.s.cfg.Access.Done(r.caller, r.from(), printable(string(what[:min(len(what), maxAudit)])), r.Response.StatusCode())
}

const maxAudit = 1000 // bytes of a request in the audit log
