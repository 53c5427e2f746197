package auth

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"nactor/internal/errdefs"
)

// Binding ties a user's tokens to one account, so that they end with it and never apply to a later
// user of the same name. A token carries the two IDs that were current when it was issued.
type Binding struct {
	User string `json:"username"`
	// Hash is a digest of the password hash that the IDs were stored for. Java nodes
	// and SQL change users without updating bindings. Their password change looks just like a new
	// user of the same name, so it counts as one.
	Hash       string `json:"hash"`
	AccountID  string `json:"accountId"`  // changes when the user is created or deleted, or all its tokens end
	PasswordID string `json:"passwordId"` // changes with the password

	// Tokens of Java nodes have no IDs, only an expiry. Those that expire up to
	// these times, in Unix seconds, predate the respective ID.
	AccountCutoff  int64 `json:"accountCutoff,omitempty"`
	PasswordCutoff int64 `json:"passwordCutoff,omitempty"`
}

// of returns the binding that is in effect for a user, given the stored one, which may be zero.
func (b Binding) of(u User) Binding {
	if hash := digest(u.Name, u.Hash); b.Hash != hash {
		id := digest(hash, b.AccountID)
		b.User, b.Hash, b.AccountID, b.PasswordID = u.Name, hash, id, id
	}
	return b
}

// digest returns an ID. It is in hex, because databases may compare it without regard to case.
func digest(a, b string) string {
	sum := sha256.Sum256([]byte(a + "\x00" + b))
	return hex.EncodeToString(sum[:idBytes])
}

const idBytes = 12

// Identity names one account.
type Identity struct {
	User, AccountID string
	Bearer          *Bearer // if not nil, the account is in [Accounts.For]
}

// Binding returns the binding in effect for a user, or the zero Binding if there is no such user.
func (a *Accounts) Binding(user string) Binding {
	if m := a.members[user]; m != nil {
		return m.binding
	}
	return Binding{}
}

// Current reports whether an account has neither been deleted nor had its tokens revoked.
func (a *Accounts) Current(id Identity) bool {
	m := a.members[id.User]
	return m != nil && m.binding.AccountID == id.AccountID
}

// Claims returns the claims of a new token for a user.
func (a *Accounts) Claims(user string, expires time.Time) Claims {
	b := a.Binding(user)
	return Claims{User: user, Expires: expires, AccountID: b.AccountID, PasswordID: b.PasswordID, Admin: a.Admin(user)}
}

// CheckToken returns an error unless a token's claims still hold. It also reports whether the token
// was issued for the current password. ttl is the lifetime of tokens.
func (a *Accounts) CheckToken(c Claims, ttl time.Duration) (currentPassword bool, err error) {
	m := a.members[c.User]
	if m == nil {
		return false, ErrNotAllowed
	}
	b := &m.binding
	sameAccount, currentPassword := c.AccountID == b.AccountID, c.PasswordID == b.PasswordID
	if c.AccountID == "" {
		expires := c.Expires.Unix()
		sameAccount = expires > b.AccountCutoff
		currentPassword = expires > b.PasswordCutoff && c.Expires.Add(-ttl).Unix() >= m.Since
	}
	// An application's token survives a password change, or its heartbeats would fail at once. An
	// administrator must log in again.
	adminWithOldPassword := !currentPassword && (m.admin || c.Admin)
	if !sameAccount || adminWithOldPassword {
		return false, ErrTokenExpired
	}
	return currentPassword, nil
}

// RevokeTokens ends all tokens of a user. It takes effect only inside [Rebind].
type RevokeTokens struct{ Name string }

func (c RevokeTokens) apply(t *Tables) error {
	if t.user(c.Name) < 0 {
		return errdefs.Invalid("user %s not exist!", c.Name)
	}
	return nil
}

// SetOwnPassword is a [SetPassword] by the user. It fails with [ErrTokenExpired] unless the
// credentials are for the current account and password, so a leaked token cannot undo a change.
type SetOwnPassword struct {
	User
	AccountID, PasswordID string
}

func (c SetOwnPassword) apply(t *Tables) error {
	if b := NewAccounts(*t).Binding(c.Name); b.User == "" || b.AccountID != c.AccountID || b.PasswordID != c.PasswordID {
		return ErrTokenExpired
	}
	return SetPassword{c.User}.apply(t)
}

// ImportUser creates a user or sets its password, and gives it the binding that it has on another
// Nactor, so that it keeps its tokens. It takes effect only inside [Rebind].
type ImportUser struct {
	User
	Admin   bool // applies to a new user
	Binding Binding
}

func (c ImportUser) apply(t *Tables) error {
	for _, id := range []string{c.Binding.AccountID, c.Binding.PasswordID} {
		if raw, err := hex.DecodeString(id); err != nil || len(raw) != idBytes {
			return errdefs.Invalid("%.40q is not a valid ID of a token binding", id)
		}
	}
	if t.user(c.Name) < 0 {
		return CreateUser{User: c.User, Admin: c.Admin}.apply(t)
	}
	return SetPassword{c.User}.apply(t)
}

// Accepts reports whether a user can take over its binding on another Nactor. It cannot if it was deleted
// here, or its tokens were revoked, after the other binding began: that would bring those tokens back.
func (a *Accounts) Accepts(user string, other Binding) bool {
	i := slices.IndexFunc(a.tables.Bindings, func(b Binding) bool { return b.User == user })
	if i < 0 {
		return true
	}
	b := a.tables.Bindings[i]
	endedLater := b.AccountCutoff != 0 && b.AccountCutoff >= other.AccountCutoff
	return b.AccountID == other.AccountID || b.endedNothing() || !endedLater
}

// endedNothing reports whether a binding is still as it was created, for a name without an earlier account.
// Only then does its cutoff not stand for a deletion or a revocation.
func (b Binding) endedNothing() bool { return b.PasswordID == b.AccountID && b.PasswordCutoff == 0 }

// Rebind applies a change and updates the bindings of the users that it affects.
type Rebind struct {
	Change
	Now   time.Time
	TTL   time.Duration // of tokens
	Nonce string        // random; new IDs are derived from it

	firstEver bool // see [FirstEver]
}

// FirstEver marks a change as the first of a store that is known never to have had a user. If it
// creates an administrator, the tokens that Nacos has issued for that name stay valid: they cannot be
// those of a deleted namesake. An external database never knows that, because others write to it.
func FirstEver(c Change) Change {
	r, ok := c.(Rebind)
	if !ok || byProvider(c) {
		return c
	}
	r.firstEver = true
	return r
}

// clockSkew, in seconds, lets a new user log in at once at a node that issues tokens without IDs.
const clockSkew = 5

func (c Rebind) apply(t *Tables) error {
	before := NewAccounts(*t) // its members are copies, but its tables are not
	imported, isImport := c.Change.(ImportUser)
	adopts := isImport && before.Accepts(imported.Name, imported.Binding)
	if err := c.Change.apply(t); err != nil {
		return err
	}
	after := NewAccounts(*t)
	revoke, _ := c.Change.(RevokeTokens)
	_, copied := c.Change.(ReplaceAll)
	cutoff := c.Now.Add(c.TTL).Unix()
	for name, old := range before.members {
		b, current := old.binding, after.members[name]
		// In a copy, another hash may be another user, and its tokens may be older than the copy: see [Binding.Hash].
		newPassword := current != nil && current.Hash != old.Hash && !copied
		if newPassword {
			b.Hash, b.PasswordID, b.PasswordCutoff = current.binding.Hash, digest(name, c.Nonce), max(b.PasswordCutoff, cutoff)
		}
		newAdminPassword := current != nil && newPassword && (old.admin || current.admin)
		if current == nil || name == revoke.Name || newAdminPassword {
			b.AccountID, b.AccountCutoff = digest(name, c.Nonce), max(b.AccountCutoff, cutoff)
		}
		if b != old.binding {
			t.storeBinding(b)
		}
	}
	for name, created := range after.members {
		if before.members[name] == nil && !copied { // the hash is no identity: a restore brings an old one back
			b := created.binding
			b.AccountID = digest(name, c.Nonce)
			if b.AccountCutoff == 0 {
				b.PasswordID = b.AccountID // see [Binding.endedNothing]
			}
			switch create, _ := c.Change.(CreateUser); {
			case c.firstEver && created.admin:
				t.Users[t.user(name)].Since = 0
			case !create.Restored: // a namesake may have been deleted without a binding
				b.AccountCutoff = max(b.AccountCutoff, cutoff-clockSkew)
			}
			t.storeBinding(b)
		}
	}
	if adopts {
		b := imported.Binding
		b.User, b.Hash = imported.Name, digest(imported.Name, imported.Hash)
		t.storeBinding(b)
	}
	// A deleted user's binding stays until the user's last token has expired. Those of OpenID Connect
	// users all have IDs, and need no cutoff.
	t.Bindings = slices.DeleteFunc(t.Bindings, func(b Binding) bool {
		return after.members[b.User] == nil && (b.AccountCutoff < c.Now.Unix() || IsOIDCName(b.User))
	})
	return nil
}

// storeBinding replaces a user's binding.
func (t *Tables) storeBinding(b Binding) {
	t.Bindings = append(slices.DeleteFunc(t.Bindings, func(old Binding) bool { return old.User == b.User }), b)
}
