package auth

import (
	"slices"
	"sync/atomic"
	"weak"
)

// Bearer is an application that presents an OpenID Connect provider's token. It has the roles in
// that token, and no account: if tokens updated one, an old token could restore a revoked role.
type Bearer struct {
	Name string // no account has it
	user ExternalUser
	view atomic.Pointer[bearerView]
}

// bearerView caches [Accounts.For] until the accounts change.
type bearerView struct {
	of       weak.Pointer[Accounts]
	accounts *Accounts
}

// NewBearer returns the bearer of a token that describes u.
func NewBearer(u ExternalUser) *Bearer { return &Bearer{Name: u.username("bearer"), user: u} }

// For returns the accounts that decide about a caller: a, or for a bearer, accounts that have only
// that user, with the claimed roles. b may be nil.
func (a *Accounts) For(b *Bearer) *Accounts {
	if b == nil {
		return a
	}
	if v := b.view.Load(); v != nil && v.of.Value() == a {
		return v.accounts
	}
	t := Tables{Users: []User{{Name: b.Name}}, Roles: a.tables.rolesOf(b.user, b.Name)}
	for _, p := range a.tables.Permissions {
		if slices.Contains(t.Roles, Role{p.Role, b.Name}) {
			t.Permissions = append(t.Permissions, p)
		}
	}
	v := &bearerView{weak.Make(a), NewAccounts(t)}
	b.view.Store(v)
	return v.accounts
}
