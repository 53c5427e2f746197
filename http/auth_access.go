package http

import (
	"bytes"
	"context"
	"crypto/subtle"
	"errors"
	"iter"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// admit reports whether a request may proceed to its handler, and writes the error response if not.
// It runs after routing and parameter parsing, so that the resource that is authorized is the one
// that the handler acts on.
func (r *request) admit(rt *route) bool {
	if mayMutate(r, rt) && r.crossSite() {
		return r.deny(errCrossSite)
	}
	return r.checkAccess()
}

// checkAccess authorizes the caller. If that fails it writes the error response and returns false.
func (r *request) checkAccess() bool {
	err := r.authorize()
	if err == nil {
		return true
	}
	if cred := r.credentials(); len(cred.Token) > 0 || cred.Password != "" || r.forwardedByJava() {
		err = r.provisional(err)
	}
	if errdefs.KindOf(err) != errdefs.KindInternal {
		r.fail(err) // the request is invalid, or the server cannot decide yet
		return false
	}
	return r.deny(err)
}

// provisional turns a denial into a request to retry while this node starts in a cluster, or is
// isolated. It may not have all users, nor know yet that it must accept the tokens of Java nodes.
func (r *request) provisional(err error) error {
	switch {
	case err == nil || errdefs.KindOf(err) != errdefs.KindInternal:
		return err
	case r.s.cfg.JavaNodes != nil && r.starting():
		return errdefs.Unavailable("this server is starting and may not know the caller yet (%v); use another one or retry", err)
	case r.s.cfg.Members.Status().Isolated:
		return errdefs.Unavailable("this server has stale data and may not know the caller (%v); use another one", err)
	}
	return err
}

func (r *request) starting() bool { return r.s.cfg.Members.Status().State == nodestate.Starting }

var (
	errCrossSite = errors.New("cross-site request rejected")
	errFiltered  = errors.New("this user may not read all services and configs, so its lists would be incomplete: use an administrator")
	errAdminOnly = errors.New("administrator required: log in as one, or send the request from the server's host")
)

// authRequired reports whether authentication is on for the request's API.
func (r *request) authRequired() bool {
	c := &r.s.cfg
	switch {
	case c.Access.Required():
		return true
	case r.api.group == adminGroup:
		return c.AdminAPIAuth
	case r.api.group == consoleGroup:
		return c.ConsoleAPIAuth
	}
	return c.Access.ProtectsManagement() && r.manages()
}

// manages reports whether a request is an operator's rather than an application's. The console uses
// routes of applications too, and its users' permissions must apply there.
func (r *request) manages() bool {
	c := &r.s.cfg
	exempt := (c.OpenSDKAdmin && r.op.is(sdkAdmin)) || (c.OpenSDKConsole && r.op.is(sdkConsole))
	forApplications := r.op.is(clientAPI) || (exempt && !r.sinceV2())
	return !forApplications || r.fromConsole()
}

func (r *request) authorize() error {
	if r.op.is(calledByNodes) && r.fromNode() {
		return nil // Java nodes call each other without logging in
	}
	if r.op.access == clientWrite && r.authorizedByJava() {
		return nil
	}
	control := r.s.cfg.Access
	open := !r.authRequired()
	switch r.op.access {
	case public, unsupported:
		return nil
	case clusterOnly:
		if r.fromServer() {
			return nil
		}
	case authenticated, clientRead, clientList, clientWrite, configRead, configWrite:
		if open {
			return nil
		}
	}
	if r.trusted() {
		r.caller = access.TrustedCaller()
		return nil
	}
	cred := r.credentials()
	if open && (len(cred.Token) == 0 && cred.Password == "" || string(cred.Token) == auth.AnonymousToken) {
		return errAdminOnly
	}
	caller, err := control.Authenticate(context.Background(), cred) // blocks only briefly
	if err != nil || caller.Name != "" {                            // the cluster key needs no account
		if stale := r.staleAccounts(); stale != nil && !r.op.is(servedIsolated) {
			return stale
		}
	}
	if err != nil {
		return err
	}
	r.caller = caller
	if !open && r.IsGet() && len(r.Request.Header.Peek(auth.UnfilteredHeader)) > 0 && !caller.ReadsAll() {
		return errFiltered
	}
	if caller.Admin() || r.op.access == authenticated || r.op.access == account {
		return nil
	}
	return r.checkPermission()
}

// authenticateOptionally identifies the caller of a public operation that shows more to some users.
// Only a token counts, because a failed login here would not be audited.
func (r *request) authenticateOptionally() {
	control := r.s.cfg.Access
	if r.trusted() {
		r.caller = access.TrustedCaller()
	} else if cred := r.credentials(); len(cred.Token) > 0 && r.staleAccounts() == nil {
		if caller, err := control.Authenticate(context.Background(), cred); err == nil {
			r.caller = caller
		}
	}
}

// staleAccounts rejects authentication on an isolated node: the user may have been deleted, and
// other nodes would know. A node that still serves discovery does so for the users that it knows.
func (r *request) staleAccounts() error {
	discovery := r.op.area == namingArea && r.op.access != admin
	if st := r.s.cfg.Members.Status(); st.Isolated && !(discovery && st.ServesDiscovery()) {
		return errdefs.Unavailable("this server cannot verify users now, use another one: %s", st.Reason)
	}
	return nil
}

// checkPermission checks the caller's permission on the resource that the handler will read or
// change. It identifies the resource with the same functions as the handler.
func (r *request) checkPermission() error {
	action, key := auth.Read, naming.Key{}
	switch {
	case r.op.access == admin, r.op.access == clusterOnly:
		return auth.ErrNotAllowed
	case r.op.access == configRead:
		return r.checkConfigPermission(auth.Read)
	case r.op.access == configWrite:
		return r.checkConfigPermission(auth.Write)
	case r.op.access == clientList:
		key = naming.Key{Namespace: r.name("namespaceId", naming.DefaultNamespace), Group: r.name("groupName", "*"), Name: "*"}
	case r.op.service != nil:
		key = r.op.service(r)
	default:
		if key = r.key(); r.err == nil {
			r.service = key
		}
	}
	if r.err != nil {
		return r.err
	}
	if r.op.access == clientWrite {
		action = auth.Write
	}
	listable := r.op.access == clientList && r.caller.CanList(auth.ServiceResource(key))
	if !listable && !r.caller.Allows(action, auth.ServiceResource(key)) {
		return &auth.MissingPermission{Action: action, Resource: auth.ServiceResource(key)}
	}
	return nil
}

// fromServer reports whether the request comes from another server of the cluster: from a listed
// address, or with the shared server identity.
func (r *request) fromServer() bool { return r.hasServerIdentity() || r.fromNode() }

// hasServerIdentity reports whether the request carries the shared server identity header.
func (r *request) hasServerIdentity() bool {
	id := r.s.cfg.Identity
	return id.Value != "" && subtle.ConstantTimeCompare(r.Request.Header.Peek(id.Header), []byte(id.Value)) == 1
}

// canRead reports whether the caller may read a service. Lists omit all others.
func (r *request) canRead(k naming.Key) bool {
	return !r.authRequired() || r.caller.Allows(auth.Read, auth.ServiceResource(k))
}

// canReadAll reports whether the caller may read every service.
func (r *request) canReadAll() bool { return !r.authRequired() || r.caller.Admin() }

// canReadGroup reports whether the caller may read every service of a group. "*" stands for all
// namespaces or all groups. In a permission * is a wildcard, so only a caller who may read all of them
// matches the literal name "*".
func (r *request) canReadGroup(namespace, group string) bool {
	return r.canRead(naming.Key{Namespace: namespace, Group: group, Name: "*"})
}

// readable filters list to the services that the caller may read.
func (r *request) readable(list iter.Seq[naming.Key]) iter.Seq[naming.Key] {
	if r.canReadAll() {
		return list
	}
	return filterSeq(list, r.canRead)
}

// credentials returns the caller's credentials: a bearer token, valid or not; else accessToken, or
// username and password, which Node.js clients send with every request. These may be parameters or
// headers.
func (r *request) credentials() access.Credentials {
	if c, ok := r.basicAuth(); ok {
		return c
	}
	c := access.Credentials{From: r.remoteIP()}
	if token, ok := bytes.CutPrefix(r.header(fasthttp.HeaderAuthorization), []byte("Bearer ")); ok {
		c.Token = bytes.TrimSpace(token)
		return c
	}
	header := &r.Request.Header
	if c.Token = r.optional("accessToken"); len(c.Token) > 0 {
		return c
	}
	c.User, c.Password = string(r.raw("username")), string(r.raw("password"))
	if r.emulates142() || c.Password != "" && !r.sinceV2() { // in the v1 API, parameters win over headers
		return c
	}
	if c.Token = bytes.TrimSpace(header.Peek("accessToken")); c.Password == "" && len(header.Peek("password")) > 0 {
		c.User, c.Password = string(header.Peek("username")), string(header.Peek("password"))
	}
	return c
}

// deny responds with 403 as Nacos's auth filter does, records the denial, and returns false.
func (r *request) deny(err error) bool {
	r.s.cfg.Access.AuditDenial(r.caller.Name, r.remoteIP(), string(r.Method())+" "+errdefs.Excerpt(string(r.Path())), err)
	r.forbid(r.explainDenial(err))
	r.setDenialHeader(err)
	return false
}
