package database

import (
	"context"
	"database/sql"

	"nactor/internal/auth"
)

// accounts implements [auth.Store].
type accounts struct{ store *Store }

var _ auth.Store = accounts{}

// Accounts returns the users, roles and permissions in the database.
func (s *Store) Accounts() auth.Store { return accounts{s} }

// Accounts implements [auth.Store].
func (a accounts) Accounts() *auth.Accounts { return a.store.lists.Load().accounts }

// Changed implements [auth.Store].
func (a accounts) Changed() <-chan struct{} { return a.store.changed.Next() }

// Change implements [auth.Store]. The rules look at all accounts, so no two nodes may change them at the same
// time: the transaction is serializable.
func (a accounts) Change(ctx context.Context, c auth.Change) error {
	if err := a.store.change(ctx, a.store.opt.QueryTimeout, sql.LevelSerializable, func(q session) error {
		now, err := q.accounts()
		if err != nil {
			return err
		}
		next, err := auth.NewAccounts(now).Apply(c)
		if err != nil {
			return refusal{err}
		}
		return q.replaceAccounts(now, next.Tables())
	}); err != nil {
		return err
	}
	return a.store.written(ctx, nil, true)
}

func (q session) accounts() (t auth.Tables, err error) {
	if err = q.each(func(rows *sql.Rows) error {
		var u auth.User
		err := rows.Scan(&u.Name, &u.Hash)
		t.Users = append(t.Users, u)
		return err
	}, "SELECT username, password FROM users ORDER BY username"); err != nil {
		return t, err
	}
	if err = q.each(func(rows *sql.Rows) error {
		var r auth.Role
		err := rows.Scan(&r.User, &r.Name)
		t.Roles = append(t.Roles, r)
		return err
	}, "SELECT username, role FROM roles ORDER BY username, role"); err != nil {
		return t, err
	}
	err = q.each(func(rows *sql.Rows) error {
		var p auth.Permission
		err := rows.Scan(&p.Role, &p.Resource, &p.Action)
		t.Permissions = append(t.Permissions, p)
		return err
	}, "SELECT role, resource, action FROM permissions ORDER BY role, resource, action")
	return t, err
}

// replaceAccounts writes what differs.
func (q session) replaceAccounts(old, next auth.Tables) error {
	hashes := map[string]string{}
	for _, u := range old.Users {
		hashes[u.Name] = u.Hash
	}
	for _, u := range next.Users {
		hash, there := hashes[u.Name]
		delete(hashes, u.Name)
		var err error
		switch {
		case !there:
			err = q.insert("users", []field{{"username", u.Name}, {"password", u.Hash}, {"enabled", true}})
		case hash != u.Hash:
			_, err = q.exec("UPDATE users SET password = ? WHERE username = ?", u.Hash, u.Name)
		}
		if err != nil {
			return err
		}
	}
	for name := range hashes {
		if err := q.delete("users", []field{{"username", name}}); err != nil {
			return err
		}
	}
	if err := replaceRows(q, "roles", old.Roles, next.Roles, func(r auth.Role) []field {
		return []field{{"username", r.User}, {"role", r.Name}}
	}); err != nil {
		return err
	}
	return replaceRows(q, "permissions", old.Permissions, next.Permissions, func(p auth.Permission) []field {
		return []field{{"role", p.Role}, {"resource", p.Resource}, {"action", p.Action}}
	})
}

// replaceRows deletes and inserts the rows in which a table differs.
func replaceRows[Row comparable](q session, table string, old, next []Row, fields func(Row) []field) error {
	gone := map[Row]bool{}
	for _, r := range old {
		gone[r] = true
	}
	var added []Row
	for _, r := range next {
		if !gone[r] {
			added = append(added, r)
		}
		delete(gone, r)
	}
	for r := range gone {
		if err := q.delete(table, fields(r)); err != nil {
			return err
		}
	}
	for _, r := range added {
		if err := q.insert(table, fields(r)); err != nil {
			return err
		}
	}
	return nil
}
