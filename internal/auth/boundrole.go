package auth

import (
	"regexp"
	"slices"

	"nactor/internal/errdefs"
)

// A login replaces the roles of an [ExternalUser], except those that an administrator has bound. Each
// of these has a marker: a second role of that user, without permissions. Markers fit Nacos's table and
// backups as they are.

const markerPrefix = "OIDC_bound_"

var markerName = regexp.MustCompile("^" + markerPrefix + "[0-9a-f]{24}$")

func (r Role) marker() Role { return Role{markerPrefix + digest(markerPrefix, r.Name), r.User} }

// BindRole is an administrator's [AddRole]. The role outlasts the logins of an [ExternalUser].
type BindRole struct{ Role }

func (c BindRole) apply(t *Tables) error {
	if markerName.MatchString(c.Name) {
		return errdefs.Invalid("role '%s' is not permitted to create!", c.Name)
	}
	if err := AddRole(c).apply(t); err != nil {
		return err
	}
	t.markBound(c.Role)
	return nil
}

func (t *Tables) markBound(r Role) {
	if IsOIDCName(r.User) && !slices.Contains(t.Roles, r.marker()) {
		t.Roles = append(t.Roles, r.marker())
	}
}

// boundRoles returns the roles that an administrator has bound to an external user, with their markers.
func (t *Tables) boundRoles(user string) (bound []Role) {
	for _, r := range t.Roles {
		if r.User == user && slices.Contains(t.Roles, r.marker()) {
			bound = append(bound, r, r.marker())
		}
	}
	return bound
}

// ListedRole is a role as administrators see it.
type ListedRole struct {
	Role
	Claimed bool `json:"claimed,omitempty"` // the user's next login replaces it
}

// Roles returns the roles of all users, without markers.
func (a *Accounts) Roles() (list []ListedRole) {
	markers := map[Role]bool{}
	for _, r := range a.tables.Roles {
		if markerName.MatchString(r.Name) {
			markers[r] = true
		}
	}
	for _, r := range a.tables.Roles {
		if !markers[r] {
			list = append(list, ListedRole{r, IsOIDCName(r.User) && !markers[r.marker()]})
		}
	}
	return list
}
