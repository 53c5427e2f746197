package auth

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// DeniedError is the reason for rejecting a request. It uses Nacos's exact wording, which its
// console and clients match on.
type DeniedError string

func (r DeniedError) Error() string { return string(r) }

// The reasons for rejecting a request.
const (
	ErrUnknownUser  DeniedError = "unknown user!"
	ErrTokenExpired DeniedError = "token expired!"
	ErrTokenInvalid DeniedError = "token invalid!"
	ErrNotAllowed   DeniedError = "authorization failed!"
)

// Secret is the key that signs tokens. All nodes of a cluster share it.
type Secret []byte

const minSecretLen = 32 // bytes, for HS256

// DefaultNacosSecret is the default key of Nacos 1.4, as written in its settings.
const DefaultNacosSecret = "SecretKey012345678901234567890123456789012345678901234567890123456789"

// publicSecrets are fragments of well-known keys: Nacos's default and those in its examples.
var publicSecrets = []string{"SecretKey0123456789", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkw", "ThisIsMyCustomSecretKey"}

func isPublic(key string) bool {
	return slices.ContainsFunc(publicSecrets, func(known string) bool { return strings.Contains(key, known) })
}

// DecodeSecret decodes a key as Nacos does, without checking its strength. The key is base64 with
// optional padding; anything else is used verbatim. Some versions differ: see [Reading].
func DecodeSecret(encoded string) Secret {
	encoded = strings.TrimSpace(encoded)
	unpadded := strings.TrimRight(encoded, "=")
	if len(unpadded)%4 == 1 {
		unpadded = unpadded[:len(unpadded)-1] // Java's decoder ignores the extra character
	}
	secret, err := base64.RawStdEncoding.DecodeString(unpadded)
	if err != nil {
		return Secret(encoded)
	}
	return secret
}

// ParseSecret is like [DecodeSecret], for a key that will sign tokens. It rejects guessable keys.
func ParseSecret(encoded string) (Secret, error) {
	const advice = "the same on all nodes; nactor secret generates one"
	if strings.TrimSpace(encoded) == "" {
		return nil, errors.New("is missing: set it to the base64 of at least 32 random bytes, " + advice)
	}
	if isPublic(encoded) {
		return nil, errors.New("is a publicly known default key of Nacos: set another one, " + advice)
	}
	secret := DecodeSecret(encoded)
	if len(secret) < minSecretLen {
		return nil, fmt.Errorf("is too short: it has %d bytes and needs %d, %s", len(secret), minSecretLen, advice)
	}
	seen := map[byte]bool{}
	for _, b := range secret {
		seen[b] = true
	}
	if len(seen) < minSecretLen/3 {
		return nil, errors.New("is too repetitive and could be guessed: set another one, " + advice)
	}
	return secret, nil
}

// Claims are the contents of a token.
type Claims struct {
	User    string
	Expires time.Time
	// Fingerprint identifies the password, in the tokens of Nacos 3.3.2 and later. See [Accounts.Fingerprint].
	Fingerprint string

	// The rest is empty in tokens of Java nodes, which ignore it in ours.
	AccountID, PasswordID string // see [Binding]
	Admin                 bool   // the user was an administrator at the login
}

// payload is the JSON form of [Claims].
type payload struct {
	jwt.RegisteredClaims
	Fingerprint string `json:"pwd,omitempty"`
	AccountID   string `json:"aid,omitempty"`
	PasswordID  string `json:"pid,omitempty"`
	Admin       bool   `json:"adm,omitempty"`
}

// Sign returns a JWT that every node with the same key accepts, including Java nodes.
func (s Secret) Sign(c Claims) string {
	registered := jwt.RegisteredClaims{Subject: c.User, ExpiresAt: jwt.NewNumericDate(c.Expires)}
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, payload{registered, c.Fingerprint, c.AccountID, c.PasswordID, c.Admin})
	delete(t.Header, "typ") // Java Nacos issues tokens without it
	token, err := t.SignedString([]byte(s))
	if err != nil {
		panic(err) // HMAC accepts any key, and these claims always marshal
	}
	return token
}

// maxToken bounds the JSON that an unauthenticated caller can make the server decode: the parser
// reads the claims before it checks the signature. Real tokens have 100 to 500 bytes.
const maxToken = 4 << 10

// parser checks format and signature only. Verify checks the claims, at the caller's time.
var parser = jwt.NewParser(jwt.WithValidMethods([]string{"HS256", "HS384", "HS512"}), jwt.WithoutClaimsValidation())

// Verify checks a token and returns its claims. It returns [ErrTokenExpired] or [ErrTokenInvalid],
// the latter also for a token that never expires.
func (s Secret) Verify(token string, now time.Time) (Claims, error) {
	if len(token) > maxToken {
		return Claims{}, ErrTokenInvalid
	}
	var c payload
	_, err := parser.ParseWithClaims(token, &c, s.keyFor)
	switch {
	case err != nil, c.Subject == "", c.ExpiresAt == nil, c.ExpiresAt.Unix() > 1e12:
		return Claims{}, ErrTokenInvalid
	case !now.Before(c.ExpiresAt.Time):
		return Claims{}, ErrTokenExpired
	}
	return Claims{
		User: c.Subject, Expires: c.ExpiresAt.Time, Fingerprint: c.Fingerprint,
		AccountID: c.AccountID, PasswordID: c.PasswordID, Admin: c.Admin,
	}, nil
}

// keyFor returns the key if it is long enough for the token's algorithm. Newer versions of Nacos
// choose the algorithm by the length of the key.
func (s Secret) keyFor(t *jwt.Token) (any, error) {
	m, isHMAC := t.Method.(*jwt.SigningMethodHMAC)
	if !isHMAC {
		return nil, ErrTokenInvalid
	}
	if m != jwt.SigningMethodHS256 && len(s) < m.Hash.Size() {
		return nil, ErrTokenInvalid
	}
	return []byte(s), nil
}
