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

// defaultAdmin is the administrator that a Java node creates at every start if it is missing, with
// a well-known password.
const defaultAdmin = "nacos"

// RestoreAccounts replaces the users, passwords, roles and permissions in a Java node's embedded
// storage with those of a Nactor node. Java's default administrator always remains: if Nactor has
// no such user, it gets a random password, which is returned.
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
	if !slices.ContainsFunc(users, func(u *backup.User) bool { return u.Name == defaultAdmin }) {
		password = rand.Text()
		hash, err := access.Hash(password)
		if err != nil {
			return "", err
		}
		users = append(users, &backup.User{Name: defaultAdmin, Hash: hash, Roles: []string{auth.AdminRole}})
	}
	to := c.Client.Catalog(java)
	defer to.Close()
	if err := to.ReplaceAccounts(ctx, users, permissions); err != nil {
		return "", fmt.Errorf("write the users: %w", err)
	}
	return password, nil
}
