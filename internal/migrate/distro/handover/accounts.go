package handover

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/nacosclient"
)

// shippedAdmin is the administrator that a Java node makes at each start if it has none of that name, with a
// password that everybody knows.
const shippedAdmin = "nacos"

// RestoreAccounts gives the users of one of our nodes, with their passwords, roles and permissions, to a
// Java node that keeps them in itself. It keeps no others, but for its own administrator: if we have none of
// that name, it gets a new password, which is returned.
func (c *Cluster) RestoreAccounts(ctx context.Context, from *nacosclient.Client, java string) (password string, err error) {
	var users []*backup.User
	for o, err := range from.Contents(ctx, backup.Users) {
		if err != nil {
			return "", err
		}
		users = append(users, o.User)
	}
	var permissions []*auth.Permission
	for o, err := range from.Contents(ctx, backup.Permissions) {
		if err != nil {
			return "", err
		}
		permissions = append(permissions, o.Permission)
	}
	if !slices.ContainsFunc(users, func(u *backup.User) bool { return u.Name == shippedAdmin }) {
		password = rand.Text()
		hash, err := access.Hash(password)
		if err != nil {
			return "", err
		}
		users = append(users, &backup.User{Name: shippedAdmin, Hash: hash, Roles: []string{auth.AdminRole}})
	}
	to := c.Client.Catalog(java)
	defer to.Close()
	if err := to.ReplaceAccounts(ctx, users, permissions); err != nil {
		return "", fmt.Errorf("write the users: %w", err)
	}
	return password, nil
}
