package database

import (
	"nactor/internal/auth"
	"nactor/internal/errdefs"
)

// bindingsTable holds each [auth.Binding]. It is Nactor's only table of its own. Without it, tokens
// are bound to the password hash.
const bindingsTable = "nactor_token_bindings"

func (q session) bindings() (all []auth.Binding, err error) {
	if !q.columns.has(bindingsTable) {
		return nil, nil
	}
	err = q.each(func(rows cursor) error {
		var b auth.Binding
		err := rows.Scan(&b.User, &b.Hash, &b.AccountID, &b.PasswordID, &b.AccountCutoff, &b.PasswordCutoff)
		all = append(all, b)
		return err
	}, "SELECT username, hash_digest, account_id, password_id, account_cutoff, password_cutoff FROM "+bindingsTable+" ORDER BY account_id")
	return all, err
}

// applyChange is [auth.Tables.With], but rejects a change that needs the missing table of bindings.
func (q session) applyChange(t auth.Tables, c auth.Change) (auth.Tables, error) {
	next, err := t.With(c)
	rebind, _ := c.(auth.Rebind)
	if _, revokes := rebind.Change.(auth.RevokeTokens); revokes && err == nil && !q.columns.has(bindingsTable) {
		return t, errdefs.Rejected("the database has no table %s: change the password to end the tokens", bindingsTable)
	}
	return next, err
}

// replaceBindings writes the differences between old and next, if there is a table for them.
func (q session) replaceBindings(old, next []auth.Binding) error {
	if !q.columns.has(bindingsTable) {
		return nil
	}
	return replaceRows(q, bindingsTable, old, next, func(b auth.Binding) []field {
		return []field{{"username", b.User}, {"hash_digest", b.Hash}, {"account_id", b.AccountID}, {"password_id", b.PasswordID},
			{"account_cutoff", b.AccountCutoff}, {"password_cutoff", b.PasswordCutoff}}
	})
}
