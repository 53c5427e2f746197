package auth

import (
	"context"

	"nactor/internal/naming"
)

// AdminRole is the role of administrators, who may do everything.
const AdminRole = "ROLE_ADMIN"

// User is somebody who can sign in.
type User struct {
	Name string `json:"username"`
	Hash string `json:"password"` // bcrypt
	// Since is when the password was set, in seconds since 1970; 0: not known.
	Since int64 `json:"since,omitempty"`
}

// Role is the fact that a user has a role.
type Role struct {
	Name string `json:"role"`
	User string `json:"username"`
}

// Permission is what holders of a role may do.
type Permission struct {
	Role     string `json:"role"`
	Resource string `json:"resource"` // namespace:group:naming/service, with * for any text
	Action   string `json:"action"`   // r, w or rw
}

// Tables are all accounts as they are stored, in the order in which they were made: Nacos's
// tables users, roles and permissions.
type Tables struct {
	Users       []User       `json:"users"`
	Roles       []Role       `json:"roles"`
	Permissions []Permission `json:"permissions"`
}

// Store keeps the accounts of a cluster.
type Store interface {
	// Accounts returns the newest accounts that this node knows, at once.
	Accounts() *Accounts
	// Change makes a change durable. When it returns, [Store.Accounts] shows it here; other
	// nodes follow as soon as they have it. Errors: those of the change, and kind
	// naming.KindUnavailable when the store refuses or ctx ends.
	Change(ctx context.Context, c Change) error
	// Changed returns a channel that is closed when there are newer accounts.
	Changed() <-chan struct{}
}

// Accounts are [Tables], ready to decide on requests. They do not change.
type Accounts struct {
	tables  Tables
	members map[string]*member
	admins  int
}

// member is a user with all rights.
type member struct {
	User
	admin  bool
	grants []grant
}

// NewAccounts takes tables over; they must not change afterwards.
func NewAccounts(t Tables) *Accounts {
	a := &Accounts{tables: t, members: make(map[string]*member, len(t.Users))}
	for _, u := range t.Users {
		a.members[u.Name] = &member{User: u}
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

// Tables returns all accounts. Do not modify.
func (a *Accounts) Tables() Tables { return a.tables }

// User returns a user.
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

// Allows reports whether a user may do something with a resource.
func (a *Accounts) Allows(user string, do Action, r Resource) bool {
	m := a.members[user]
	if m == nil {
		return false
	}
	if m.admin {
		return true
	}
	for i := range m.grants {
		if m.grants[i].covers(do, r) {
			return true
		}
	}
	return false
}

// Sees reports whether a user may do anything at all in a namespace.
func (a *Accounts) Sees(user, namespace string) bool {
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
