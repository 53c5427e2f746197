package database

import (
	"context"
	"database/sql"
	"fmt"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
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

// Change implements [auth.Store].
func (a accounts) Change(ctx context.Context, c auth.Change) error {
	if err := a.store.accountChanges.Change(ctx, c, a.write); err != nil {
		return err
	}
	return a.store.refreshAfterWrite(ctx, nil, true) // not in write, whose error also reaches the rejected changes
}

// write is an [auth.WriteFunc]. Validation depends on all accounts, so the transaction is
// serializable: two nodes must not change them concurrently.
func (a accounts) write(ctx context.Context, batch auth.Batch) error {
	return a.store.transact(ctx, a.store.opt.QueryTimeout, sql.LevelSerializable, func(q session) error {
		if !q.hasAccounts() {
			return abortError{errdefs.Rejected("the database has no users, roles and permissions tables of Nacos: " +
				"create them, and restart")}
		}
		current, err := q.accounts()
		if err == nil && a.store.lostAdmin(current) {
			err = q.checkTables()
		}
		if err != nil {
			return err
		}
		next, err := batch.Apply(current, q.applyChange)
		if err != nil {
			return abortError{err}
		}
		if err := q.replaceAccounts(current, next); err != nil {
			return err
		}
		return q.replaceBindings(current.Bindings, next.Bindings)
	})
}

// saveKeptAccounts writes the accounts back that only the local copy has, and reports whether it has any.
func (s *Store) saveKeptAccounts(ctx context.Context) (bool, error) {
	if !s.keepUsers.Load() {
		return false, nil
	}
	kept := s.lists.Load().Accounts
	if err := s.transact(ctx, s.opt.QueryTimeout, sql.LevelSerializable, func(q session) error {
		current, err := q.accounts()
		if err != nil || len(current.Users) > 0 {
			return err
		}
		if err := q.replaceAccounts(current, kept); err != nil {
			return err
		}
		return q.replaceBindings(current.Bindings, kept.Bindings)
	}); err != nil {
		return false, err
	}
	return true, s.refreshAfterWrite(ctx, nil, true)
}

var accountColumns = []column{
	{"users", "username"}, {"users", "password"},
	{"roles", "username"}, {"roles", "role"},
	{"permissions", "role"}, {"permissions", "resource"}, {"permissions", "action"},
}

func (q session) hasAccounts() bool { return q.columns.checkAccounts() == nil }

// checkAccounts names the first account column that is missing. The catalog hides what the user may not access.
func (all columns) checkAccounts() error {
	for _, c := range accountColumns {
		switch {
		case !all.has(c.table):
			return fmt.Errorf("the table %s, with the column %s, is missing or not accessible: "+
				"create it, or grant SELECT, INSERT, UPDATE and DELETE on it", c.table, c.name)
		case !all.has(c.table, c.name):
			return fmt.Errorf("the table %s has no column %s, or it is not accessible: "+
				"if your Nacos has another name for it, add it with a copy of that column's values", c.table, c.name)
		}
	}
	return nil
}

const unreadableAccounts = "the accounts cannot be read, so nobody could log in: "

// checkAccountsReadable returns an error if a node could not read the accounts.
func (q session) checkAccountsReadable() (err error) {
	if q.columns, err = q.readColumns(); err != nil {
		return err
	}
	if isNew := !q.columns.has(mainTable.name) && !q.columns.has("users"); isNew { // a start creates the tables
		return nil
	}
	if err = q.columns.checkAccounts(); err == nil {
		_, err = q.accounts()
	}
	if err != nil {
		return fmt.Errorf("%s%w", unreadableAccounts, classify(err))
	}
	return nil
}

// AccountsProblem returns why a node that needs accounts has none, neither from the database nor from
// its local copy, or "".
func (s *Store) AccountsProblem() string {
	if problem := s.lists.Load().AccountsProblem; problem != "" && s.opt.NeedsAccounts {
		return unreadableAccounts + problem
	}
	return ""
}

// accounts reads users, roles and permissions. It skips rows that grant nothing because a column is
// NULL or empty. A user without a password cannot log in.
func (q session) accounts() (t auth.Tables, err error) {
	if err = q.each(func(rows cursor) error {
		var u auth.User
		err := rows.Scan(&u.Name, &u.Hash)
		t.Users = append(t.Users, u)
		return err
	}, "SELECT username, password FROM users WHERE username <> '' ORDER BY username"); err != nil {
		return t, err
	}
	if err = q.each(func(rows cursor) error {
		var r auth.Role
		err := rows.Scan(&r.User, &r.Name)
		t.Roles = append(t.Roles, r)
		return err
	}, "SELECT username, role FROM roles WHERE username <> '' AND role <> '' ORDER BY username, role"); err != nil {
		return t, err
	}
	t.Bindings, err = q.bindings()
	if err != nil {
		return t, err
	}
	err = q.each(func(rows cursor) error {
		var p auth.Permission
		err := rows.Scan(&p.Role, &p.Resource, &p.Action)
		t.Permissions = append(t.Permissions, p)
		return err
	}, "SELECT role, resource, action FROM permissions WHERE role <> '' AND resource <> '' AND action <> '' "+
		"ORDER BY role, resource, action")
	return t, err
}

// replaceAccounts writes the differences between old and next.
func (q session) replaceAccounts(old, next auth.Tables) error {
	hashes := map[string]string{}
	for _, u := range old.Users {
		hashes[u.Name] = u.Hash
	}
	for _, u := range next.Users {
		hash, exists := hashes[u.Name]
		delete(hashes, u.Name)
		var err error
		switch {
		case !exists:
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

// replaceRows deletes and inserts rows to turn old into next.
func replaceRows[Row comparable](q session, table string, old, next []Row, fields func(Row) []field) error {
	removed := map[Row]bool{}
	for _, r := range old {
		removed[r] = true
	}
	var added []Row
	for _, r := range next {
		if !removed[r] {
			added = append(added, r)
		}
		delete(removed, r)
	}
	for r := range removed {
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
