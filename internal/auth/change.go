package auth

import (
	"slices"
	"unicode"
	"unicode/utf8"

	"nactor/internal/errdefs"
)

// Change is a change to the accounts: one of the types below. Its errors are of kind
// [errdefs.KindInvalid], and use Nacos's wording where Nacos has the same rule.
type Change interface{ apply(*Tables) error }

// Apply returns the accounts after a change.
func (a *Accounts) Apply(c Change) (*Accounts, error) {
	t, err := a.tables.With(c)
	if err != nil {
		return nil, err
	}
	return NewAccounts(t), nil
}

// With returns the tables after a change, and does not modify t. Of several changes, only the result of
// the last needs an index.
func (t Tables) With(c Change) (Tables, error) {
	next := Tables{slices.Clone(t.Users), slices.Clone(t.Roles), slices.Clone(t.Permissions), slices.Clone(t.Bindings)}
	if r, ok := c.(Rebind); ok {
		switch r.Change.(type) {
		case AddRole, AddPermission, RemovePermission: // they end no token, and Rebind visits all users
			c = r.Change
		}
	}
	if err := c.apply(&next); err != nil {
		return t, err
	}
	if t.hasAdmin() && !next.hasAdmin() && !byProvider(c) {
		return t, errdefs.Invalid("this is the last administrator: create another one first")
	}
	return next, nil
}

func (t *Tables) hasAdmin() bool {
	return slices.ContainsFunc(t.Roles, func(r Role) bool { return r.Name == AdminRole && t.user(r.User) >= 0 })
}

// CreateUser creates a user.
type CreateUser struct {
	User
	Admin       bool
	Permissions []Permission // for a new role of the user's own; their Role is ignored
	Restored    bool         // it comes from a backup or another server, whose tokens stay valid
}

func (c CreateUser) apply(t *Tables) error {
	if err := CheckUserName(c.Name); err != nil {
		return err
	}
	if t.user(c.Name) >= 0 {
		return errdefs.Invalid("user '%s' already exist!", c.Name)
	}
	t.Users = append(t.Users, c.User)
	// Drop any roles that a Java node left behind for an earlier user of this name.
	t.removeRoles(c.Name)
	if c.Admin {
		t.Roles = append(t.Roles, Role{AdminRole, c.Name})
	}
	return t.grantOwn(c.Name, c.Permissions)
}

// FirstAdmin is like [MakeAdmin], but fails if an administrator exists.
type FirstAdmin struct{ User }

func (c FirstAdmin) apply(t *Tables) error {
	if t.hasAdmin() {
		return ErrHasAdmin
	}
	return MakeAdmin(c).apply(t)
}

// MakeAdmin creates an administrator, or promotes an existing user and resets the password. It is
// the recovery path for an operator who is locked out but can write to a node's home directory.
type MakeAdmin struct{ User }

func (c MakeAdmin) apply(t *Tables) error {
	if err := CheckUserName(c.Name); err != nil {
		return err
	}
	if i := t.user(c.Name); i >= 0 {
		t.Users[i] = c.User
	} else {
		t.Users = append(t.Users, c.User)
	}
	if admin := (Role{AdminRole, c.Name}); !slices.Contains(t.Roles, admin) {
		t.Roles = append(t.Roles, admin)
	}
	return nil
}

// ErrHasAdmin means that an administrator already exists.
var ErrHasAdmin = errdefs.Invalid("an administrator already exists and can create more users")

// ReplaceAll replaces all accounts with those of another server.
type ReplaceAll struct{ Tables }

func (c ReplaceAll) apply(t *Tables) error {
	t.Users, t.Roles, t.Permissions = c.Users, c.Roles, c.Permissions // revoked tokens stay revoked
	return nil
}

// SetPassword changes a user's password.
type SetPassword struct{ User }

func (c SetPassword) apply(t *Tables) error {
	i := t.user(c.Name)
	if i < 0 {
		return errdefs.Invalid("user %s not exist!", c.Name)
	}
	t.Users[i] = c.User
	return nil
}

// RemoveUser removes a user, the user's roles, and the permissions of the user's own roles. It is not
// an error if the user does not exist.
type RemoveUser struct {
	Name string
	// OnlyGenerated keeps the permissions of roles that an operator has named: a [Bearer] may use them.
	OnlyGenerated bool
}

func (c RemoveUser) apply(t *Tables) error {
	if slices.Contains(t.Roles, Role{AdminRole, c.Name}) {
		return errdefs.Invalid("cannot delete admin: %s", c.Name)
	}
	t.Users = slices.DeleteFunc(t.Users, func(u User) bool { return u.Name == c.Name })
	t.removeOwnPermissions(c.Name, c.OnlyGenerated)
	t.removeRoles(c.Name)
	return nil
}

// AddRole assigns a role to a user, which implicitly creates the role.
type AddRole struct{ Role }

func (c AddRole) apply(t *Tables) error {
	if err := checkName("role", c.Name, maxRole); err != nil {
		return err
	}
	if t.user(c.User) < 0 {
		return errdefs.Invalid("user '%s' not found!", c.User)
	}
	if c.Name == AdminRole {
		return errdefs.Invalid("role '%s' is not permitted to create!", c.Name)
	}
	if !slices.Contains(t.Roles, c.Role) {
		t.Roles = append(t.Roles, c.Role)
	}
	return nil
}

// Promote makes an existing user an administrator. [AddRole] refuses that, as Nacos does.
type Promote struct{ User string }

func (c Promote) apply(t *Tables) error {
	if t.user(c.User) < 0 {
		return errdefs.Invalid("user '%s' not found!", c.User)
	}
	if admin := (Role{AdminRole, c.User}); !slices.Contains(t.Roles, admin) {
		t.Roles = append(t.Roles, admin)
	}
	t.markBound(Role{AdminRole, c.User})
	return nil
}

// RemoveRole revokes a role from a user, or from all users if User is empty.
type RemoveRole struct{ Role }

func (c RemoveRole) apply(t *Tables) error {
	marker := c.marker()
	t.Roles = slices.DeleteFunc(t.Roles, func(r Role) bool {
		return (r.Name == c.Name || r.Name == marker.Name) && (c.User == "" || r.User == c.User)
	})
	return nil
}

// AddPermission grants a permission to a role.
type AddPermission struct{ Permission }

func (c AddPermission) apply(t *Tables) error {
	if !slices.ContainsFunc(t.Roles, func(r Role) bool { return r.Name == c.Role }) {
		return errdefs.Invalid("role %s not found!", c.Role)
	}
	if err := checkName("resource", c.Resource, maxResource); err != nil {
		return err
	}
	if c.Action != "r" && c.Action != "w" && c.Action != "rw" {
		return errdefs.Invalid("action must be r, w or rw")
	}
	if !slices.Contains(t.Permissions, c.Permission) {
		t.Permissions = append(t.Permissions, c.Permission)
	}
	return nil
}

// RemovePermission revokes a permission. It is not an error if the permission does not exist.
type RemovePermission struct{ Permission }

func (c RemovePermission) apply(t *Tables) error {
	t.Permissions = slices.DeleteFunc(t.Permissions, func(p Permission) bool { return p == c.Permission })
	return nil
}

func (t *Tables) user(name string) int {
	return slices.IndexFunc(t.Users, func(u User) bool { return u.Name == name })
}

// removeRoles removes all roles of a user.
func (t *Tables) removeRoles(user string) {
	t.Roles = slices.DeleteFunc(t.Roles, func(r Role) bool { return r.User == user })
}

// The column widths of Nacos's tables, in characters.
const (
	maxUserName = 50
	maxRole     = 50
	maxResource = 255
)

// CheckUserName returns an error unless a user may have this name.
func CheckUserName(name string) error { return checkName("username", name, maxUserName) }

func checkName(field, name string, maxLen int) error {
	if name == "" || utf8.RuneCountInString(name) > maxLen {
		return errdefs.Invalid("%s must have 1 to %d characters", field, maxLen)
	}
	for _, c := range name {
		if unicode.IsControl(c) || c == utf8.RuneError {
			return errdefs.Invalid("%s contains control characters or invalid UTF-8", field)
		}
	}
	return nil
}

// CheckPassword rejects a new password that is trivial to guess.
func CheckPassword(user, password string, admin bool) error {
	switch {
	case password == "":
		return errdefs.Invalid("the password is empty")
	case password == user:
		return errdefs.Invalid("the password must differ from the username")
	case admin && utf8.RuneCountInString(password) < minAdminPasswordLen:
		return errdefs.Invalid("the password of an administrator needs at least %d characters", minAdminPasswordLen)
	}
	return nil
}

const minAdminPasswordLen = 8
