package auth

import (
	"slices"
	"unicode"
	"unicode/utf8"

	"nactor/internal/naming"
)

// Change is a change of accounts: one of the types below. Errors are of kind
// [naming.KindInvalid], in Nacos's words where Nacos has the rule.
type Change interface{ apply(*Tables) error }

// Apply returns the accounts after a change.
func (a *Accounts) Apply(c Change) (*Accounts, error) {
	t := Tables{slices.Clone(a.tables.Users), slices.Clone(a.tables.Roles), slices.Clone(a.tables.Permissions)}
	if err := c.apply(&t); err != nil {
		return nil, err
	}
	next := NewAccounts(t)
	if a.HasAdmin() && !next.HasAdmin() {
		return nil, naming.Invalid("this is the last administrator: make another one first")
	}
	return next, nil
}

// CreateUser makes a user.
type CreateUser struct {
	User
	Admin bool
}

func (c CreateUser) apply(t *Tables) error {
	if err := checkName("username", c.Name, maxUserName); err != nil {
		return err
	}
	if t.user(c.Name) >= 0 {
		return naming.Invalid("user '%s' already exist!", c.Name)
	}
	t.Users = append(t.Users, c.User)
	// What a Java node left behind of an earlier user of this name is not the new one's.
	t.forget(c.Name)
	if c.Admin {
		t.Roles = append(t.Roles, Role{AdminRole, c.Name})
	}
	return nil
}

// FirstAdmin is [MakeAdmin] while there is none.
type FirstAdmin struct{ User }

func (c FirstAdmin) apply(t *Tables) error {
	if NewAccounts(*t).HasAdmin() {
		return ErrHasAdmin
	}
	return MakeAdmin(c).apply(t)
}

// MakeAdmin makes an administrator of a new user, or of one that is there, who gets this
// password. It is for who may write to a node's home, and has lost all other ways in.
type MakeAdmin struct{ User }

func (c MakeAdmin) apply(t *Tables) error {
	if err := checkName("username", c.Name, maxUserName); err != nil {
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

// ErrHasAdmin says that there is an administrator already.
var ErrHasAdmin = naming.Invalid("there is an administrator already, who can make more users")

// Adopt takes the accounts of another server in place of all that there are.
type Adopt struct{ Tables }

func (c Adopt) apply(t *Tables) error {
	*t = c.Tables
	return nil
}

// SetPassword gives a user another password.
type SetPassword struct{ User }

func (c SetPassword) apply(t *Tables) error {
	i := t.user(c.Name)
	if i < 0 {
		return naming.Invalid("user %s not exist!", c.Name)
	}
	t.Users[i] = c.User
	return nil
}

// RemoveUser removes a user with all its roles; one that is not there is fine.
type RemoveUser struct{ Name string }

func (c RemoveUser) apply(t *Tables) error {
	if slices.Contains(t.Roles, Role{AdminRole, c.Name}) {
		return naming.Invalid("cannot delete admin: %s", c.Name)
	}
	t.Users = slices.DeleteFunc(t.Users, func(u User) bool { return u.Name == c.Name })
	t.forget(c.Name)
	return nil
}

// AddRole gives a user a role, which there is from then on.
type AddRole struct{ Role }

func (c AddRole) apply(t *Tables) error {
	if err := checkName("role", c.Name, maxRole); err != nil {
		return err
	}
	if t.user(c.User) < 0 {
		return naming.Invalid("user '%s' not found!", c.User)
	}
	if c.Name == AdminRole {
		return naming.Invalid("role '%s' is not permitted to create!", c.Name)
	}
	if !slices.Contains(t.Roles, c.Role) {
		t.Roles = append(t.Roles, c.Role)
	}
	return nil
}

// RemoveRole takes a role from a user, or from everybody when User is empty.
type RemoveRole struct{ Role }

func (c RemoveRole) apply(t *Tables) error {
	t.Roles = slices.DeleteFunc(t.Roles, func(r Role) bool { return r.Name == c.Name && (c.User == "" || r.User == c.User) })
	return nil
}

// AddPermission lets the holders of a role do something.
type AddPermission struct{ Permission }

func (c AddPermission) apply(t *Tables) error {
	if !slices.ContainsFunc(t.Roles, func(r Role) bool { return r.Name == c.Role }) {
		return naming.Invalid("role %s not found!", c.Role)
	}
	if err := checkName("resource", c.Resource, maxResource); err != nil {
		return err
	}
	if c.Action != "r" && c.Action != "w" && c.Action != "rw" {
		return naming.Invalid("action must be r, w or rw")
	}
	if !slices.Contains(t.Permissions, c.Permission) {
		t.Permissions = append(t.Permissions, c.Permission)
	}
	return nil
}

// RemovePermission is the reverse; one that is not there is fine.
type RemovePermission struct{ Permission }

func (c RemovePermission) apply(t *Tables) error {
	t.Permissions = slices.DeleteFunc(t.Permissions, func(p Permission) bool { return p == c.Permission })
	return nil
}

func (t *Tables) user(name string) int {
	return slices.IndexFunc(t.Users, func(u User) bool { return u.Name == name })
}

// forget removes the roles of a user.
func (t *Tables) forget(user string) {
	t.Roles = slices.DeleteFunc(t.Roles, func(r Role) bool { return r.User == user })
}

// The columns of Nacos's tables have room for so many characters.
const (
	maxUserName = 50
	maxRole     = 50
	maxResource = 255
)

func checkName(what, name string, most int) error {
	if name == "" || utf8.RuneCountInString(name) > most {
		return naming.Invalid("%s must have 1 to %d characters", what, most)
	}
	for _, c := range name {
		if unicode.IsControl(c) || c == utf8.RuneError {
			return naming.Invalid("%s has characters that are no text", what)
		}
	}
	return nil
}

// CheckPassword refuses a new password that everybody would try first.
func CheckPassword(user, password string, admin bool) error {
	switch {
	case password == "":
		return naming.Invalid("the password is empty")
	case password == user:
		return naming.Invalid("the password is the name of the user")
	case admin && utf8.RuneCountInString(password) < leastAdminPassword:
		return naming.Invalid("the password of an administrator needs at least %d characters", leastAdminPassword)
	}
	return nil
}

const leastAdminPassword = 8
