package auth

import (
	"context"
	"slices"

	"nactor/internal/naming"
)

// AdminRole is the role of administrators, who have all permissions.
const AdminRole = "ROLE_ADMIN"

// User is an account that can log in.
type User struct {
	Name string `json:"username"`
	Hash string `json:"password"` // bcrypt
	// Since is when the password was set, in Unix seconds, or 0 if unknown.
	Since int64 `json:"since,omitempty"`
}

// Role is the assignment of a role to a user.
type Role struct {
	Name string `json:"role"`
	User string `json:"username"`
}

// Permission allows a role an action on a resource.
type Permission struct {
	Role     string `json:"role"`
	Resource string `json:"resource"` // namespace:group:naming/service, with * as a wildcard
	Action   string `json:"action"`   // r, w or rw
}

// Tables hold all accounts as they are stored, in creation order. The first three correspond to
// Nacos's tables users, roles and permissions.
type Tables struct {
	Users       []User       `json:"users"`
	Roles       []Role       `json:"roles"`
	Permissions []Permission `json:"permissions"`
	Bindings    []Binding    `json:"bindings,omitempty"`
}

// Store persists the accounts of a cluster.
type Store interface {
	// Accounts returns the latest accounts known to this node. It does not block.
	Accounts() *Accounts
	// Change persists a change. When it returns, [Store.Accounts] reflects the change on this node;
	// other nodes see it once it has been replicated. It returns the change's own error, or one of
	// kind errdefs.KindUnavailable if the store rejects the write or ctx is done.
	Change(ctx context.Context, c Change) error
	// Changed returns a channel that is closed when the accounts next change.
	Changed() <-chan struct{}
}

// Accounts is an immutable snapshot of [Tables], indexed for authorization.
type Accounts struct {
	tables  Tables
	members map[string]*member
	admins  int
}

// member is a user with the permissions of all the user's roles.
type member struct {
	User
	binding     Binding
	fingerprint string
	admin       bool
	grants      []grant
}

// NewAccounts indexes tables. The caller must not modify them afterwards.
func NewAccounts(t Tables) *Accounts {
	a := &Accounts{tables: t, members: make(map[string]*member, len(t.Users))}
	bindings := make(map[string]Binding, len(t.Bindings))
	for _, b := range t.Bindings {
		bindings[b.User] = b
	}
	for _, u := range t.Users {
		a.members[u.Name] = &member{User: u, binding: bindings[u.Name].of(u), fingerprint: fingerprint(u.Hash)}
	}
	grants := map[string][]grant{}
	for _, p := range t.Permissions {
		grants[p.Role] = append(grants[p.Role], newGrant(p))
	}
	for _, r := range t.Roles {
		m := a.members[r.User]
		switch {
		case m == nil: // a row that a Java node left behind
		case r.Name != AdminRole:
			m.grants = append(m.grants, grants[r.Name]...)
		case !m.admin:
			m.admin = true
			a.admins++
		}
	}
	return a
}

// Tables returns all accounts as Nacos has them, without bindings. The caller must not modify them.
func (a *Accounts) Tables() Tables {
	t := a.tables
	t.Bindings = nil
	return t
}

// Stored returns all that a [Store] must persist. The caller must not modify it.
func (a *Accounts) Stored() Tables { return a.tables }

// User looks up a user by name.
func (a *Accounts) User(name string) (User, bool) {
	if m := a.members[name]; m != nil {
		return m.User, true
	}
	return User{}, false
}

// Admin reports whether a user is an administrator.
func (a *Accounts) Admin(user string) bool {
	m := a.members[user]
	return m != nil && m.admin
}

// HasAdmin reports whether there is an administrator.
func (a *Accounts) HasAdmin() bool { return a.admins > 0 }

// Allows reports whether a user may perform an action on a resource.
func (a *Accounts) Allows(user string, action Action, r Resource) bool {
	m := a.members[user]
	if m == nil {
		return false
	}
	if m.admin {
		return true
	}
	for i := range m.grants {
		if m.grants[i].covers(action, r) {
			return true
		}
	}
	return false
}

// CanList reports whether a user may read anything that a listing covers.
func (a *Accounts) CanList(user string, r Resource) bool {
	m := a.members[user]
	return m != nil && (m.admin || slices.ContainsFunc(m.grants, func(g grant) bool { return g.read && g.overlaps(r) }))
}

// Permissions returns the permissions of a user's roles.
func (a *Accounts) Permissions(user string) []Permission {
	var out []Permission
	for _, r := range a.tables.Roles {
		if r.User != user {
			continue
		}
		for _, p := range a.tables.Permissions {
			if p.Role == r.Name {
				out = append(out, p)
			}
		}
	}
	return out
}

// CanAccessNamespace reports whether a user has any permission in a namespace.
func (a *Accounts) CanAccessNamespace(user, namespace string) bool {
	m := a.members[user]
	if m == nil {
		return false
	}
	if m.admin {
		return true
	}
	for i := range m.grants {
		if naming.Match(m.grants[i].namespace, namespace) {
			return true
		}
	}
	return false
}
