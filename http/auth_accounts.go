package http

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/timeouts"
)

const (
	usersPath      = "/v1/auth/users"
	firstAdminPath = usersPath + "/admin"
)

var (
	opLogin            = op(accountArea, public, (*request).login).with(critical)
	opListUsers        = op(accountArea, admin, (*request).listUsers)
	opSearchUsers      = op(accountArea, admin, (*request).searchUsers)
	opCreateUser       = op(accountArea, admin, (*request).createUser)
	opUpdateUser       = op(accountArea, account, (*request).updateUser)
	opRemoveUser       = op(accountArea, admin, (*request).removeUser)
	opListRoles        = op(accountArea, admin, (*request).listRoles)
	opSearchRoles      = op(accountArea, admin, (*request).searchRoles)
	opAddRole          = op(accountArea, admin, (*request).addRole)
	opRemoveRole       = op(accountArea, admin, (*request).removeRole)
	opListPermissions  = op(accountArea, admin, (*request).listPermissions)
	opAddPermission    = op(accountArea, admin, (*request).addPermission)
	opRemovePermission = op(accountArea, admin, (*request).removePermission)
	opCreateFirstAdmin = op(coreArea, public, (*request).createFirstAdmin)
)

// accountRows returns the routes for users, roles and permissions. Nacos also serves the user
// routes directly under /v1/auth; see [aliasOf].
func accountRows() []row {
	const users, roles, permissions = usersPath, "/v1/auth/roles", "/v1/auth/permissions"
	return []row{
		{post, users + "/login", opLogin},
		{post, firstAdminPath, opCreateFirstAdmin},
		{get, users, opListUsers},
		{get, users + "/search", opSearchUsers},
		{post, users, opCreateUser},
		{put, users, opUpdateUser},
		{deleteAny, users, opRemoveUser},
		{post, "/v1/auth/accounts", op(accountArea, admin, (*request).createAccount).with(unknownToJava | nactorOnly)},
		{deleteAny, "/v1/auth/tokens", op(accountArea, admin, (*request).revokeTokens).with(unknownToJava | nactorOnly)},
		{get, roles, opListRoles},
		{get, roles + "/search", opSearchRoles},
		{post, roles, opAddRole},
		{deleteAny, roles, opRemoveRole},
		{get, permissions, opListPermissions},
		{post, permissions, opAddPermission},
		{deleteAny, permissions, opRemovePermission},
		{get, "/v1/auth/refusals", op(coreArea, admin, (*request).listDenials)},
	}
}

// aliasOf returns the second path under which Nacos serves a route, or "" if there is none.
func aliasOf(path string) string {
	if rest, ok := strings.CutPrefix(path, usersPath); ok {
		return "/v1/auth" + rest
	}
	return ""
}

// login issues a token for a username and password. It ignores any token in the request. Nacos does
// not, so a caller who logs in as another user gets the old token back there.
func (r *request) login() error {
	cred := access.Credentials{From: r.remoteIP(), User: r.springString("username"), Password: r.springString("password")}
	if r.err != nil {
		return r.err
	}
	if err := r.staleAccounts(); err != nil {
		return err
	}
	if java := r.s.cfg.JavaNodes; java != nil && r.starting() && java.TokenKeyUnknown() {
		return errdefs.Unavailable("this server is still looking for Java nodes, which would reject its tokens; use another one or retry")
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	login := r.s.cfg.Access.LoginClient
	person := r.fromConsole() || len(r.Request.Header.Peek(auth.AccountHeader)) > 0 // who logs in to gain permissions
	if mayLackUsers := r.s.cfg.JavaNodes != nil && r.starting(); person || mayLackUsers {
		login = r.s.cfg.Access.Login
	}
	s, err := login(ctx, cred)
	err = r.provisional(err)
	if errors.Is(err, auth.ErrUnknownUser) || errors.As(err, new(access.ThrottledError)) {
		r.SetStatusCode(fasthttp.StatusForbidden)
		r.text(err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	r.respondSession(s)
	return nil
}

func (r *request) respondSession(s access.Session) { r.respondSessionWithHint(s, "") }

// respondSessionWithHint adds what the logout at an OpenID Connect provider needs.
func (r *request) respondSessionWithHint(s access.Session, idTokenHint string) {
	r.Response.Header.Set(fasthttp.HeaderAuthorization, "Bearer "+s.Token)
	r.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	b := wire.AppendString(append(r.begin(), `{"accessToken":`...), s.Token)
	b = append(b, `,"tokenTtl":`+itoa(int(s.TTL.Seconds()))+`,"globalAdmin":`...)
	if s.Admin {
		b = append(b, "true"...)
	} else {
		b = append(b, "false"...)
	}
	if idTokenHint != "" {
		b = wire.AppendString(append(b, `,"idTokenHint":`...), idTokenHint)
	}
	r.json(append(wire.AppendString(append(b, `,"username":`...), s.User), '}'))
}

// createFirstAdmin creates the first administrator. The caller must know the code in this node's
// log.
func (r *request) createFirstAdmin() error {
	if !r.has("code") {
		return r.refuseFirstAdmin()
	}
	cred := access.Credentials{From: r.remoteIP(), User: r.stringOr("username", "nacos"), Password: r.springString("password")}
	code := r.springString("code")
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	if err := r.s.cfg.Access.FirstAdmin(ctx, cred, code); err != nil {
		return err
	}
	return r.resultMessage("create user ok!")
}

// refuseFirstAdmin answers the request of Nacos's set-up scripts, which has no code.
func (r *request) refuseFirstAdmin() error {
	if r.s.cfg.Access.Accounts().HasAdmin() {
		return r.respondCode(fasthttp.StatusConflict, auth.ErrHasAdmin.Error(), nil)
	}
	const why = "the first administrator is not created on request: start the server with nactor.auth.admin-password, " +
		"or add the parameter 'code' from this node's data/first-admin.code"
	r.logRefusal(why)
	return withCode(codeMissingParameter, errdefs.Invalid(why))
}

// resultMessage responds with text in the core API's envelope. Nacos 1.4.2 puts it in "message",
// later versions in "data".
func (r *request) resultMessage(text string) error {
	if r.s.emulates142 {
		r.json(append(wire.AppendString(append(r.begin(), `{"code":200,"message":`...), text), `,"data":null}`...))
		return nil
	}
	return r.result(text)
}

// changeAccounts applies c and responds with message.
func (r *request) changeAccounts(c auth.Change, message string) error {
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	r.note(audit.Accounts(c))
	err := r.s.cfg.Access.Change(ctx, c)
	if errors.Is(err, auth.ErrTokenExpired) {
		r.deny(auth.ErrTokenExpired)
		return nil
	}
	if err != nil {
		return err
	}
	return r.resultMessage(message)
}

// respondPage responds with the requested page of a list.
func respondPage[T any](r *request, all func() []T) error {
	no, size := r.springInt("pageNo"), r.springInt("pageSize")
	if r.err != nil {
		return r.err
	}
	if no <= 0 || size <= 0 {
		return errdefs.Invalid("pageNo and pageSize must be greater than zero")
	}
	size = min(size, maxPageSize)
	list := all()
	return r.marshal(struct {
		Total int `json:"totalCount"`
		No    int `json:"pageNumber"`
		Pages int `json:"pagesAvailable"`
		Items []T `json:"pageItems"`
	}{len(list), no, (len(list) + size - 1) / size, append([]T{}, pageOf(list, no, size)...)})
}

// mapNonEmpty maps all through f and drops empty results.
func mapNonEmpty[T any](all []T, f func(T) string) []string {
	out := []string{}
	for _, x := range all {
		if s := f(x); s != "" {
			out = append(out, s)
		}
	}
	return out
}

// nameFilter returns a filter for the name in an optional parameter. With search=blur, * in it is a
// wildcard.
func (r *request) nameFilter(param string) func(string) bool {
	want, blur := r.stringOr(param, ""), r.stringOr("search", "") == "blur"
	return func(name string) bool { return want == "" || name == want || blur && naming.Match(want, name) }
}

func (r *request) listUsers() error {
	type userResponse struct {
		Name     string `json:"username"`
		Password string `json:"password"` // the console requires a string; Nacos returns the hash
	}
	user := r.nameFilter("username")
	filtered := r.sinceV2() || r.has("search") // otherwise username can only be the caller's
	return respondPage(r, func() (out []userResponse) {
		for _, u := range r.s.cfg.Access.Accounts().Tables().Users {
			if !filtered || user(u.Name) {
				out = append(out, userResponse{u.Name, "******"})
			}
		}
		return out
	})
}

func (r *request) searchUsers() error {
	substr := r.springString("username")
	if r.err != nil {
		return r.err
	}
	return r.marshal(mapNonEmpty(r.s.cfg.Access.Accounts().Tables().Users, func(u auth.User) string {
		if strings.Contains(u.Name, substr) {
			return u.Name
		}
		return ""
	}))
}

func (r *request) createUser() error {
	name, password, isAdmin := r.springString("username"), r.springString("password"), r.springBool("admin", false)
	if r.err != nil {
		return r.err
	}
	user, err := r.s.cfg.Access.NewUser(name, password, isAdmin)
	if err != nil {
		return err
	}
	return r.changeAccounts(auth.CreateUser{User: user, Admin: isAdmin}, "create user ok!")
}

// createAccount creates a user with permissions, in one change. It has its own route because
// Java nodes would ignore a new parameter, and create the user without them.
func (r *request) createAccount() error {
	name, password, list := r.springString("username"), r.springString("password"), r.springString("permissions")
	if r.err != nil {
		return r.err
	}
	var permissions []auth.Permission
	if json.Unmarshal([]byte(list), &permissions) != nil || len(permissions) > maxNewPermissions {
		return errdefs.Invalid("permissions must be a JSON array of up to %d objects with resource and action", maxNewPermissions)
	}
	user, err := r.s.cfg.Access.NewUser(name, password, false)
	if err != nil {
		return err
	}
	return r.changeAccounts(auth.CreateUser{User: user, Permissions: permissions}, "create user ok!")
}

const maxNewPermissions = 100

func (r *request) revokeTokens() error {
	return r.changeAccounts(auth.RevokeTokens{Name: r.springString("username")}, "revoke tokens ok!")
}

// updateUser changes a password.
func (r *request) updateUser() error {
	name, password := r.springString("username"), r.springString("newPassword")
	if r.err != nil {
		return r.err
	}
	if err := r.caller.MaySetPassword(name); err != nil {
		r.deny(err)
		return nil
	}
	if err := r.s.cfg.Access.CheckOwnPassword(name); err != nil {
		return err
	}
	user, err := r.s.cfg.Access.NewUser(name, password, r.s.cfg.Access.Accounts().Admin(name))
	if err != nil {
		return err
	}
	return r.changeAccounts(r.caller.PasswordChange(user), "update user ok!")
}

func (r *request) removeUser() error {
	return r.changeAccounts(auth.RemoveUser{Name: r.springString("username")}, "delete user ok!")
}

func (r *request) listRoles() error {
	user, name := r.nameFilter("username"), r.nameFilter("role")
	return respondPage(r, func() (out []auth.ListedRole) {
		for _, role := range r.s.cfg.Access.Accounts().Roles() {
			if user(role.User) && name(role.Name) {
				out = append(out, role)
			}
		}
		return out
	})
}

func (r *request) searchRoles() error {
	substr := r.springString("role")
	if r.err != nil {
		return r.err
	}
	return r.marshal(mapNonEmpty(r.s.cfg.Access.Accounts().Roles(), func(role auth.ListedRole) string {
		if strings.Contains(role.Name, substr) {
			return role.Name
		}
		return ""
	}))
}

// addRole binds a role. As in Nacos it refuses the administrator's, unless admin=true confirms it.
func (r *request) addRole() error {
	if r.springBool("admin", false) && r.springString("role") == auth.AdminRole {
		return r.changeAccounts(auth.Promote{User: r.springString("username")}, "add role ok!")
	}
	return r.changeAccounts(auth.BindRole{Role: auth.Role{Name: r.springString("role"), User: r.springString("username")}}, "add role ok!")
}

func (r *request) removeRole() error {
	role := auth.Role{Name: r.springString("role"), User: r.stringOr("username", "")}
	return r.changeAccounts(auth.RemoveRole{Role: role}, "delete role of user "+role.User+" ok!")
}

// listPermissions lists permissions or, given one instead of a page, reports whether it exists.
func (r *request) listPermissions() error {
	if r.has("resource") && !r.has("pageNo") && !r.sinceV2() && !r.emulates142() {
		has := r.hasPermission()
		if r.err != nil {
			return r.err
		}
		return r.respondCode(0, "success", has)
	}
	role := r.nameFilter("role")
	return respondPage(r, func() (out []auth.Permission) {
		for _, p := range r.s.cfg.Access.Accounts().Tables().Permissions {
			if role(p.Role) {
				out = append(out, p)
			}
		}
		return out
	})
}

func (r *request) permission() auth.Permission {
	return auth.Permission{Role: r.springString("role"), Resource: r.springString("resource"), Action: r.springString("action")}
}

// hasPermission reports whether a role already has the permission in the request.
func (r *request) hasPermission() bool {
	want := r.permission()
	return slices.ContainsFunc(r.s.cfg.Access.Accounts().Tables().Permissions, func(p auth.Permission) bool {
		return p.Role == want.Role && p.Resource == want.Resource && (p.Action == want.Action || p.Action == "rw")
	})
}

func (r *request) addPermission() error {
	return r.changeAccounts(auth.AddPermission{Permission: r.permission()}, "add permission ok!")
}

func (r *request) removePermission() error {
	return r.changeAccounts(auth.RemovePermission{Permission: r.permission()}, "delete permission ok!")
}

// listDenials lists the requests denied in the last ten minutes, with the reasons.
func (r *request) listDenials() error {
	type denial struct {
		User    string `json:"username"`
		Address string `json:"address"`
		What    string `json:"request"`
		Reason  string `json:"reason"`
		Count   int    `json:"count"`
		Last    int64  `json:"last"`
	}
	out := []denial{}
	for _, x := range r.s.cfg.Access.Audit().Denials() {
		out = append(out, denial{x.User, x.From.String(), x.What, x.Reason, x.Count, x.Last.UnixMilli()})
	}
	return r.result(out)
}
