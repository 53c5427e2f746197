package audit

import "nactor/internal/auth"

// Accounts describes a change to users, roles or permissions. One that is missing here has no Op,
// which fails the tests of package http.
func Accounts(change auth.Change) Action {
	switch c := change.(type) {
	case auth.CreateUser:
		return New("user.create").With("username", c.Name).WithFlag("admin", c.Admin)
	case auth.SetPassword:
		return New("user.set-password").With("username", c.Name)
	case auth.RemoveUser:
		return New("user.remove").With("username", c.Name)
	case auth.AddRole:
		return role("role.add", c.Role)
	case auth.RemoveRole:
		return role("role.remove", c.Role)
	case auth.AddPermission:
		return permission("permission.add", c.Permission)
	case auth.RemovePermission:
		return permission("permission.remove", c.Permission)
	}
	return Action{}
}

func role(op Op, r auth.Role) Action {
	return New(op).With("role", r.Name).WithOptional("username", r.User)
}

func permission(op Op, p auth.Permission) Action {
	return New(op).With("role", p.Role).With("resource", p.Resource).With("action", p.Action)
}
