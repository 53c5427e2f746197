package auth

import (
	"slices"
	"strconv"
	"strings"
)

// A user's own role is one that is named after the user, and that nobody else has. It holds the
// permissions that the user was created with, and ends with the user. Other roles keep their
// permissions without a member, as in Nacos.

// ownRolePrefix starts the names of a user's own roles. It leaves room for a suffix.
func ownRolePrefix(user string) string {
	name := []rune(user)
	return string(name[:min(len(name), maxRole-10)]) + "-"
}

// grantOwn gives a user a new own role with exactly these permissions.
func (t *Tables) grantOwn(user string, permissions []Permission) error {
	if len(permissions) == 0 {
		return nil
	}
	base := ownRolePrefix(user) + "role"
	role := base
	for n := 2; t.roleInUse(role); n++ {
		role = base + strconv.Itoa(n)
	}
	t.Roles = append(t.Roles, Role{role, user})
	for _, p := range permissions {
		p.Role = role
		if err := (AddPermission{p}).apply(t); err != nil {
			return err
		}
	}
	return nil
}

// roleInUse reports whether a role has members or permissions. It ignores case, as databases may.
func (t *Tables) roleInUse(name string) bool {
	return slices.ContainsFunc(t.Roles, func(r Role) bool { return strings.EqualFold(r.Name, name) }) ||
		slices.ContainsFunc(t.Permissions, func(p Permission) bool { return strings.EqualFold(p.Role, name) })
}

// removeOwnPermissions removes the permissions of a user's own roles.
func (t *Tables) removeOwnPermissions(user string, onlyGenerated bool) {
	prefix := ownRolePrefix(user)
	t.Permissions = slices.DeleteFunc(t.Permissions, func(p Permission) bool {
		named := strings.HasPrefix(p.Role, prefix) || strings.HasPrefix(p.Role, user+"-")
		if onlyGenerated {
			named = strings.TrimRight(p.Role, "0123456789") == prefix+"role"
		}
		return named && slices.Contains(t.Roles, Role{p.Role, user}) &&
			!slices.ContainsFunc(t.Roles, func(r Role) bool { return r.Name == p.Role && r.User != user })
	})
}
