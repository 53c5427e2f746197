package access

import "nactor/internal/auth"

// MaySetPassword returns an error unless the caller may set a user's password. Administrators may
// set anyone's, and users their own unless their token predates the current one.
func (c Caller) MaySetPassword(user string) error {
	switch {
	case c.Admin():
		return nil
	case c.Name != user:
		return auth.ErrNotAllowed
	case c.oldPassword:
		return auth.ErrTokenExpired
	}
	return nil
}

// PasswordChange returns the change by which the caller sets a password. For the caller's own, the
// store checks the credentials again, because this node's accounts may be stale.
func (c Caller) PasswordChange(user auth.User) auth.Change {
	if c.accounts == nil || c.Name != user.Name {
		return auth.SetPassword{User: user}
	}
	b := c.accounts.Binding(c.Name)
	return auth.SetOwnPassword{User: user, AccountID: b.AccountID, PasswordID: b.PasswordID}
}
