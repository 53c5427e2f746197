package access

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// LoginAs issues a token for an identity that the provider has just confirmed. It first gives the
// account exactly the claimed roles, in the store: this node's copy may be behind.
func (c *Control) LoginAs(ctx context.Context, id auth.ExternalUser, from netip.Addr) (Session, error) {
	unusable, err := hash(rand.Text(), c.cfg.BcryptCost)
	if err != nil {
		return Session{}, err
	}
	if err := c.Change(ctx, auth.SyncExternalUser{ExternalUser: id, Hash: unusable}); err != nil {
		return Session{}, err
	}
	accounts := c.Accounts()
	user, found := accounts.Tables().AccountOf(id)
	if !found {
		return Session{}, auth.ErrNotAllowed // it has just been deleted
	}
	var roles []string
	for _, r := range accounts.Tables().Roles {
		if r.User == user.Name {
			roles = append(roles, r.Name)
		}
	}
	c.cfg.Audit.Info("set the roles of an OIDC user", "user", user.Name, "subject", fmt.Sprintf("%.255s", id.Subject), "roles", roles)
	return c.issue(Caller{Name: user.Name, accounts: accounts}, from)
}

// CheckOwnPassword returns an error if an account cannot have a password, because a directory or a
// provider authenticates its user.
func (c *Control) CheckOwnPassword(name string) error {
	if c.external(name) {
		return naming.Invalid("%s has no password on this server: it belongs to an LDAP or OpenID Connect user", name)
	}
	return nil
}
