package http

import (
	"context"
	"errors"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// accounts returns the routes of users, roles and permissions. Nacos has those of users under
// /v1/auth too, see [aliasOf].
func accounts() []route {
	const (
		get, post, put, deleteAny = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut, fasthttp.MethodDelete
		users, roles, permissions = usersPath, "/v1/auth/roles", "/v1/auth/permissions"
	)
	return []route{
		{post, users + "/login", public, (*request).signIn},
		{post, firstAdminPath, public, (*request).firstAdmin},
		{get, users, admin, (*request).listUsers},
		{get, users + "/search", admin, (*request).searchUsers},
		{post, users, admin, (*request).createUser},
		{put, users, account, (*request).updateUser},
		{deleteAny, users, admin, (*request).removeUser},
		{get, roles, admin, (*request).listRoles},
		{get, roles + "/search", admin, (*request).searchRoles},
		{post, roles, admin, (*request).addRole},
		{deleteAny, roles, admin, (*request).removeRole},
		{get, permissions, admin, (*request).listPermissions},
		{post, permissions, admin, (*request).addPermission},
		{deleteAny, permissions, admin, (*request).removePermission},
		{get, "/v1/auth/refusals", admin, (*request).listRefusals},
	}
}

const (
	usersPath      = "/v1/auth/users"
	firstAdminPath = usersPath + "/admin"
)

// aliasOf returns the other path that Nacos serves a route under; "": there is none.
func aliasOf(path string) string {
	if rest, ok := strings.CutPrefix(path, usersPath); ok {
		return "/v1/auth" + rest
	}
	return ""
}

// signIn issues a token for a name and a password. A token that the request has besides counts
// for nothing: who signs in as somebody else would get that one again, as from Nacos.
func (r *request) signIn() error {
	cred := access.Credentials{From: r.from(), User: r.spring("username"), Password: r.spring("password")}
	if r.err != nil {
		return r.err
	}
	if err := r.staleAccounts(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
	defer cancel()
	s, err := r.s.cfg.Access.SignIn(ctx, cred)
	if errors.Is(err, auth.ErrUnknownUser) || errors.As(err, new(access.TooMany)) {
		r.SetStatusCode(fasthttp.StatusForbidden)
		r.text(err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	r.Response.Header.Set(fasthttp.HeaderAuthorization, "Bearer "+s.Token)
	r.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	b := wire.AppendString(append(r.begin(), `{"accessToken":`...), s.Token)
	b = append(b, `,"tokenTtl":`+itoa(int(s.TTL.Seconds()))+`,"globalAdmin":`...)
	if s.Admin {
		b = append(b, "true"...)
	} else {
		b = append(b, "false"...)
	}
	r.json(append(wire.AppendString(append(b, `,"username":`...), s.User), '}'))
	return nil
}

// firstAdmin makes the first administrator for who knows the code in this node's log.
func (r *request) firstAdmin() error {
	cred := access.Credentials{From: r.from(), User: r.springOr("username", "nacos"), Password: r.spring("password")}
	code := r.spring("code")
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
	defer cancel()
	if err := r.s.cfg.Access.FirstAdmin(ctx, cred, code); err != nil {
		return err
	}
	return r.said("create user ok!")
}

// said answers with a text in the envelope of the core API, which 1.4.2 fills the other way.
func (r *request) said(text string) error {
	if r.s.is142 {
		r.json(append(wire.AppendString(append(r.begin(), `{"code":200,"message":`...), text), `,"data":null}`...))
		return nil
	}
	return r.result(text)
}

// change changes the accounts and answers with a text.
func (r *request) change(c auth.Change, done string) error {
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
	defer cancel()
	if err := r.s.cfg.Access.Change(ctx, c); err != nil {
		return err
	}
	return r.said(done)
}

// listed answers with a page of a list.
func listed[T any](r *request, all func() []T) error {
	no, size := r.springInt("pageNo"), r.springInt("pageSize")
	if r.err != nil {
		return r.err
	}
	if no <= 0 || size <= 0 {
		return naming.Invalid("pageNo and pageSize must be greater than zero")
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

// matching returns what f makes of all, without those for which it is "".
func matching[T any](all []T, f func(T) string) []string {
	out := []string{}
	for _, x := range all {
		if s := f(x); s != "" {
			out = append(out, s)
		}
	}
	return out
}

func (r *request) listUsers() error {
	type shown struct {
		Name     string `json:"username"`
		Password string `json:"password"` // the console demands a text; Nacos shows the hash
	}
	return listed(r, func() (out []shown) {
		for _, u := range r.s.cfg.Access.Accounts().Tables().Users {
			out = append(out, shown{u.Name, "******"})
		}
		return out
	})
}

func (r *request) searchUsers() error {
	part := r.spring("username")
	if r.err != nil {
		return r.err
	}
	return r.marshal(matching(r.s.cfg.Access.Accounts().Tables().Users, func(u auth.User) string {
		if strings.Contains(u.Name, part) {
			return u.Name
		}
		return ""
	}))
}

func (r *request) createUser() error {
	name, password, isAdmin := r.spring("username"), r.spring("password"), r.springBool("admin", false)
	if r.err != nil {
		return r.err
	}
	user, err := r.s.cfg.Access.NewUser(name, password, isAdmin)
	if err != nil {
		return err
	}
	return r.change(auth.CreateUser{User: user, Admin: isAdmin}, "create user ok!")
}

// updateUser changes a password: everybody's own, an administrator's anybody's.
func (r *request) updateUser() error {
	name, password := r.spring("username"), r.spring("newPassword")
	if r.err != nil {
		return r.err
	}
	if r.caller.Name != name && !r.caller.Admin() {
		r.deny(auth.ErrNotAllowed)
		return nil
	}
	user, err := r.s.cfg.Access.NewUser(name, password, r.s.cfg.Access.Accounts().Admin(name))
	if err != nil {
		return err
	}
	return r.change(auth.SetPassword{User: user}, "update user ok!")
}

func (r *request) removeUser() error {
	return r.change(auth.RemoveUser{Name: r.spring("username")}, "delete user ok!")
}

func (r *request) listRoles() error {
	user := r.springOr("username", "")
	return listed(r, func() (out []auth.Role) {
		for _, role := range r.s.cfg.Access.Accounts().Tables().Roles {
			if user == "" || role.User == user {
				out = append(out, role)
			}
		}
		return out
	})
}

func (r *request) searchRoles() error {
	part := r.spring("role")
	if r.err != nil {
		return r.err
	}
	return r.marshal(matching(r.s.cfg.Access.Accounts().Tables().Roles, func(role auth.Role) string {
		if strings.Contains(role.Name, part) {
			return role.Name
		}
		return ""
	}))
}

func (r *request) addRole() error {
	return r.change(auth.AddRole{Role: auth.Role{Name: r.spring("role"), User: r.spring("username")}}, "add role ok!")
}

func (r *request) removeRole() error {
	role := auth.Role{Name: r.spring("role"), User: r.springOr("username", "")}
	return r.change(auth.RemoveRole{Role: role}, "delete role of user "+role.User+" ok!")
}

func (r *request) listPermissions() error {
	role := r.springOr("role", "")
	return listed(r, func() (out []auth.Permission) {
		for _, p := range r.s.cfg.Access.Accounts().Tables().Permissions {
			if role == "" || p.Role == role {
				out = append(out, p)
			}
		}
		return out
	})
}

func (r *request) permission() auth.Permission {
	return auth.Permission{Role: r.spring("role"), Resource: r.spring("resource"), Action: r.spring("action")}
}

func (r *request) addPermission() error {
	return r.change(auth.AddPermission{Permission: r.permission()}, "add permission ok!")
}

func (r *request) removePermission() error {
	return r.change(auth.RemovePermission{Permission: r.permission()}, "delete permission ok!")
}

// listRefusals tells who was refused something in the last ten minutes, and why.
func (r *request) listRefusals() error {
	type refusal struct {
		User    string `json:"username"`
		Address string `json:"address"`
		What    string `json:"request"`
		Reason  string `json:"reason"`
		Count   int    `json:"count"`
		Last    int64  `json:"last"`
	}
	out := []refusal{}
	for _, x := range r.s.cfg.Access.Refusals() {
		out = append(out, refusal{x.User, x.From.String(), x.What, x.Reason, x.Count, x.Last.UnixMilli()})
	}
	return r.result(out)
}
