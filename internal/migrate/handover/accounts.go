package handover

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/migrate/reconcile"
)

// defaultAdmin is the administrator that a Java node creates at every start if it is missing, with
// a well-known password.
const defaultAdmin = "nacos"

// RestoreAccounts makes the users, passwords, roles and permissions in the embedded storage of the
// nodes equal to those of Nactor. Java's default administrator always remains: if Nactor has no such
// user and it has the default password, it gets a random one, which is returned.
func (c *Cluster) RestoreAccounts(ctx context.Context, from reconcile.Source) (password string, err error) {
	java := c.Client.Catalog(c.Nodes[0])
	defer java.Close()
	want, err := readAccounts(ctx, from)
	if err != nil {
		return "", err
	}
	tables, err := java.Accounts(ctx)
	if err != nil {
		return "", err
	}
	have := accounts{users: backup.UsersOf(tables)}
	for _, p := range tables.Permissions {
		have.permissions = append(have.permissions, &p)
	}
	if want.admin() == nil {
		admin := have.admin()
		if admin == nil || access.MatchesHash(admin.Hash, defaultAdmin) {
			password = rand.Text()
			admin = &backup.User{Name: defaultAdmin, Roles: []string{auth.AdminRole}}
			if admin.Hash, err = access.Hash(password); err != nil {
				return "", err
			}
		}
		want.users = append(want.users, admin)
	}
	if slices.Equal(want.rows(), have.rows()) {
		return "", nil
	}
	if err := java.ReplaceAccounts(ctx, want.users, want.permissions); err != nil {
		return "", fmt.Errorf("write the users: %w", err)
	}
	return password, nil
}

type accounts struct {
	users       []*backup.User
	permissions []*auth.Permission
}

func readAccounts(ctx context.Context, from reconcile.Source) (a accounts, err error) {
	for o, err := range from.Contents(ctx, backup.Users) {
		if err != nil {
			return a, err
		}
		a.users = append(a.users, o.User)
	}
	for o, err := range from.Contents(ctx, backup.Permissions) {
		if err != nil {
			return a, err
		}
		a.permissions = append(a.permissions, o.Permission)
	}
	return a, nil
}

func (a accounts) admin() *backup.User {
	if i := slices.IndexFunc(a.users, func(u *backup.User) bool { return u.Name == defaultAdmin }); i >= 0 {
		return a.users[i]
	}
	return nil
}

// rows returns the accounts in a form that can be compared.
func (a accounts) rows() (rows []string) {
	for _, u := range a.users {
		rows = append(rows, fmt.Sprintf("user %q %q %q", u.Name, u.Hash, slices.Sorted(slices.Values(u.Roles))))
	}
	for _, p := range a.permissions {
		rows = append(rows, fmt.Sprintf("permission %q %q %q", p.Role, p.Resource, p.Action))
	}
	slices.Sort(rows)
	return rows
}
