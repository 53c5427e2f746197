package http

import (
	"context"

	"nactor/internal/auth/access"
	"nactor/internal/naming/switchover"
)

// fromConsole reports whether the web console sent the request.
func (r *request) fromConsole() bool { return len(r.Request.Header.Peek(pageHeader)) > 0 }

// identify returns the caller. With authentication off most requests are not authenticated, but
// the console's users may have logged in.
func (r *request) identify() access.Caller {
	if r.caller.Name == "" && r.fromConsole() && !r.authRequired() {
		if token := r.credentials().Token; len(token) > 0 {
			if caller, err := r.s.cfg.Access.Authenticate(context.Background(), access.Credentials{Token: token}); err == nil {
				r.caller = caller
			}
		}
	}
	return r.caller
}

// showAccess reports what the caller may do, so that the console offers nothing else.
func (r *request) showAccess() error {
	type permission struct {
		Resource string `json:"resource"`
		Action   string `json:"action"`
	}
	out := struct {
		Admin       bool         `json:"admin"`
		Permissions []permission `json:"permissions"`
		Home        string       `json:"home,omitempty"`
		Database    bool         `json:"database"`

		Installations map[string]switchover.Installation `json:"installations,omitempty"`
	}{Permissions: []permission{}, Database: r.s.cfg.ReloadConfigs != nil}
	caller := r.identify()
	_, trusted := r.s.cfg.Access.Trusted(r.remoteIP())
	out.Admin = caller.Admin() || trusted && r.direct()
	if out.Admin {
		out.Home, out.Installations = r.s.cfg.Home, r.s.cfg.Upgrade.Installations()
	}
	if out.Admin || !r.authRequired() {
		out.Permissions = append(out.Permissions, permission{"*:*:*", "rw"})
		return r.result(out)
	}
	for _, p := range r.s.cfg.Access.Accounts().For(caller.Identity().Bearer).Permissions(caller.Name) {
		out.Permissions = append(out.Permissions, permission{p.Resource, p.Action})
	}
	return r.result(out)
}
