package auth

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Identity is a person or an application as an OpenID Connect provider describes it.
type Identity struct {
	Issuer, Subject string   // together they identify it for good
	Name            string   // for display only: it may change, and need not be unique
	Roles           []string // as claimed
	Admin           bool
}

// The name of an identity is OIDC_, a display name, _, and a digest of issuer and subject. Nacos's
// tables have no other place for the digest.
const (
	oidcPrefix   = "OIDC_"
	digestLength = 16 // base32: 80 bits
)

var oidcName = regexp.MustCompile(fmt.Sprintf(`^%s.*_[a-z2-7]{%d}$`, oidcPrefix, digestLength))

// IsOIDCName reports whether a username is reserved for an [Identity].
func IsOIDCName(name string) bool {
	return strings.HasPrefix(name, oidcPrefix) && oidcName.MatchString(name)
}

// suffix returns the end of the identity's name. Each use has its own, so that names of different
// uses never collide.
func (id Identity) suffix(use string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q%q", use, id.Issuer, id.Subject))
	return "_" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:digestLength])
}

func (id Identity) username(use string) string {
	display := []rune(strings.Map(func(c rune) rune {
		// MySQL's utf8 ends at U+FFFF.
		if c <= 0xffff && (unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("._@", c)) {
			return c
		}
		return '-'
	}, id.Name))
	suffix := id.suffix(use)
	return oidcPrefix + string(display[:min(len(display), maxUserName-len(oidcPrefix)-len(suffix))]) + suffix
}

// BearerName returns the name of an identity that presents the provider's own token. No account has it.
func (id Identity) BearerName() string { return id.username("bearer") }

// AccountOf returns the account of an identity, whatever its display name was at the first login.
func (t Tables) AccountOf(id Identity) (User, bool) {
	suffix := id.suffix("account")
	i := slices.IndexFunc(t.Users, func(u User) bool { return strings.HasSuffix(u.Name, suffix) && IsOIDCName(u.Name) })
	if i < 0 {
		return User{}, false
	}
	return t.Users[i], true
}

// rolesOf returns the claimed roles that exist, bound to user. Providers also claim hundreds of
// groups that mean nothing here. A claim of [AdminRole] by that name grants nothing.
func (t Tables) rolesOf(id Identity, user string) []Role {
	var roles []Role
	if id.Admin {
		roles = append(roles, Role{AdminRole, user})
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(id.Roles))) {
		exists := slices.ContainsFunc(t.Permissions, func(p Permission) bool { return p.Role == name }) ||
			slices.ContainsFunc(t.Roles, func(r Role) bool { return r.Name == name })
		if exists && name != AdminRole {
			roles = append(roles, Role{name, user})
		}
	}
	return roles
}

// SyncIdentity gives the account of an identity exactly the claimed roles, and creates it if needed.
type SyncIdentity struct {
	Identity
	Hash string // for a new account: of a password that nobody knows
}

func (c SyncIdentity) apply(t *Tables) error {
	user, found := t.AccountOf(c.Identity)
	if !found {
		user = User{Name: c.username("account"), Hash: c.Hash}
		t.Users = append(t.Users, user)
	}
	roles := t.rolesOf(c.Identity, user.Name)
	t.removeRoles(user.Name)
	t.Roles = append(t.Roles, roles...)
	return nil
}

// ForBearer returns accounts whose only user is [Identity.BearerName], with the claimed roles.
func (a *Accounts) ForBearer(id Identity) *Accounts {
	name := id.BearerName()
	t := Tables{Users: []User{{Name: name}}, Roles: a.tables.rolesOf(id, name)}
	for _, p := range a.tables.Permissions {
		if slices.Contains(t.Roles, Role{p.Role, name}) {
			t.Permissions = append(t.Permissions, p)
		}
	}
	return NewAccounts(t)
}
