package javanodes

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/nacosclient"
)

// defaultAdmin is the administrator that a Java node creates at every start if it is missing, with
// a well-known password.
const defaultAdmin = "nacos"

// uploadAttempts is how often the accounts are sent at once, because a node often loses an upload.
const uploadAttempts = 5

// AccountCopier makes the users, passwords, roles and permissions in the embedded storage of a Java
// node equal to those of Nactor. It adopts nothing: the node may have started with the default password.
type AccountCopier struct {
	From      reconcile.Source
	Java      *nacosclient.Client
	Discarded func(string) // receives a sentence for each change of the node that is undone

	copied map[string]string // the rows after the last call, if it succeeded
	admin  *backup.User      // the default administrator, for as long as Nactor has none
}

// Copy may be called repeatedly. Java's default administrator always remains: if Nactor has no such
// user, it gets a random password once, which is returned.
func (c *AccountCopier) Copy(ctx context.Context) (password string, err error) {
	want, err := readAccounts(ctx, c.From)
	if err != nil {
		return "", err
	}
	tables, err := c.Java.Accounts(ctx)
	if err != nil {
		return "", err
	}
	have := accounts{users: backup.UsersOf(tables)}
	for _, p := range tables.Permissions {
		have.permissions = append(have.permissions, &p)
	}
	admin := c.admin
	if want.admin() == nil {
		if admin == nil {
			admin, password, err = c.chooseAdmin(ctx, have)
			if err != nil {
				return "", err
			}
		}
		want.users = append(want.users, admin)
	}
	if !maps.Equal(want.rows(), have.rows()) {
		if err := c.upload(ctx, want, have); err != nil {
			return "", fmt.Errorf("write the users: %w", err)
		}
	}
	c.copied = want.rows()
	c.admin = admin
	return password, nil
}

// Locked reports whether the node has no users yet; see [javahome.DisableDefaultAdmin].
func (c *AccountCopier) Locked(ctx context.Context) (bool, error) {
	if c.copied != nil {
		return false, nil
	}
	tables, err := c.Java.Accounts(ctx)
	return err == nil && len(tables.Users) == 0, err
}

// chooseAdmin returns the default administrator of an earlier copy, or else one with a new password.
func (c *AccountCopier) chooseAdmin(ctx context.Context, have accounts) (admin *backup.User, password string, err error) {
	_, secured, err := c.Java.Clock(ctx)
	if err != nil {
		return nil, "", err
	}
	if !secured.IsZero() && have.admin() != nil && !have.hasDefaultPassword() {
		return have.admin(), "", nil
	}
	password = rand.Text()
	hash, err := access.Hash(password)
	return &backup.User{Name: defaultAdmin, Hash: hash, Roles: []string{auth.AdminRole}}, password, err
}

func (c *AccountCopier) upload(ctx context.Context, want, have accounts) (err error) {
	defer c.reportChanges(want.rows(), have, c.copied) // afterwards: the default password must end first
	c.copied = nil
	secures := !want.hasDefaultPassword()
	var lag time.Duration
	if len(have.users) > 0 { // its cache still accepts their passwords
		lag = accountsLag
	}
	for range uploadAttempts {
		err = c.Java.ReplaceAccounts(ctx, want.users, want.permissions, secures, lag)
		if err == nil {
			break
		}
	}
	return err
}

// reportChanges names the rows of the node that are neither as wanted nor as they were before. If that
// is nil, it stands for a new database.
func (c *AccountCopier) reportChanges(want map[string]string, java accounts, before map[string]string) {
	have := java.rows()
	if before == nil && java.hasDefaultPassword() {
		before = accounts{users: []*backup.User{java.admin()}}.rows()
	}
	names := maps.Clone(have)
	maps.Copy(names, before)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if have[name] != before[name] && have[name] != want[name] {
			c.Discarded(name + " differs at the Java node, whose accounts are discarded")
		}
	}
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

func (a accounts) hasDefaultPassword() bool {
	return a.admin() != nil && access.MatchesHash(a.admin().Hash, defaultAdmin)
}

// rows returns the accounts in a form that can be compared. The keys have no secrets.
func (a accounts) rows() map[string]string {
	rows := map[string]string{}
	for _, u := range a.users {
		rows[fmt.Sprintf("user %q", u.Name)] = fmt.Sprintf("%q %q", u.Hash, slices.Sorted(slices.Values(u.Roles)))
	}
	for _, p := range a.permissions {
		rows[fmt.Sprintf("permission %q of role %q for %q", p.Action, p.Role, p.Resource)] = "granted"
	}
	return rows
}
