package http

import (
	"context"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming/switchover"
)

func accessRows() []row {
	return []row{
		{get, "/v1/console/access", op(coreArea, authenticated, (*request).showAccess)},
	}
}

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

// isAdmin reports whether the caller is an administrator, on a route that does not require one.
func (r *request) isAdmin() bool { return r.identify().Admin() || r.trusted() }

// permissions returns the caller's permissions on services and configs.
func (r *request) permissions() []auth.Permission {
	if r.isAdmin() || !r.authRequired() {
		return []auth.Permission{{Resource: "*:*:*", Action: "rw"}}
	}
	return r.s.cfg.Access.Accounts().For(r.caller.Identity().Bearer).Permissions(r.caller.Name)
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
		MCP         bool         `json:"mcp,omitempty"`
		HTTPS       bool         `json:"https,omitempty"`
		GRPCTLS     bool         `json:"grpcTls,omitempty"`

		Installations map[string]switchover.Installation `json:"installations,omitempty"`
	}{Permissions: []permission{}, Database: r.s.cfg.ReloadConfigs != nil, MCP: len(r.mcpNamespaces()) > 0}
	out.Admin = r.isAdmin()
	out.HTTPS, out.GRPCTLS = r.s.cfg.HTTPS, r.s.cfg.GRPCTLS
	if out.Admin {
		out.Home, out.Installations = r.s.cfg.Home, r.s.cfg.Upgrade.Installations()
	}
	for _, p := range r.permissions() {
		out.Permissions = append(out.Permissions, permission{p.Resource, p.Action})
	}
	return r.result(out)
}
