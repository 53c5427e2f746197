package auth

import (
	"crypto/sha256"
	"encoding/base64"
)

// Since 3.3.2, Nacos puts a fingerprint of the password's hash into a token, and rejects the token once
// the hash has changed. It can also reject all tokens without a fingerprint. Hashes are salted, so a
// fingerprint is meaningful only between servers that share their table of users.

func fingerprint(hash string) string {
	if hash == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(hash))
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}

// Fingerprint returns what Nacos expects in the tokens of a user, or "" if there is no such user.
func (a *Accounts) Fingerprint(user string) string {
	if m := a.members[user]; m != nil {
		return m.fingerprint
	}
	return ""
}

// RevokedByNacos reports whether a token of Nacos is for a password that has changed outside this server.
// After a change here, [Accounts.CheckToken] decides.
func (a *Accounts) RevokedByNacos(c Claims) bool {
	if c.Fingerprint == "" || c.AccountID != "" {
		return false
	}
	return c.Fingerprint != a.Fingerprint(c.User) && c.Expires.Unix() > a.Binding(c.User).PasswordCutoff
}
