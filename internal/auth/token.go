package auth

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Refusal is why a request is refused, in Nacos's words: its console and its clients know them.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// The refusals.
const (
	ErrUnknownUser  Refusal = "unknown user!"
	ErrTokenExpired Refusal = "token expired!"
	ErrTokenInvalid Refusal = "token invalid!"
	ErrNotAllowed   Refusal = "authorization failed!"
)

// Secret is the key that tokens are signed with. All nodes of a cluster have the same.
type Secret []byte

const leastSecret = 32 // bytes, for HS256

// ShippedSecret is the key that Nacos 1.4 was shipped with, as it stands in the settings.
const ShippedSecret = "SecretKey012345678901234567890123456789012345678901234567890123456789"

// Everybody knows these: the key that Nacos was shipped with, and that of its examples.
var publicSecrets = []string{"SecretKey0123456789", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkw", "ThisIsMyCustomSecretKey"}

// DecodeSecret reads a key as Nacos does, whatever it is worth: base64, whose padding may be missing;
// what is none is taken as it is, as by Nacos from 2.2.1 on.
func DecodeSecret(text string) Secret {
	text = strings.TrimSpace(text)
	bare := strings.TrimRight(text, "=")
	if len(bare)%4 == 1 {
		bare = bare[:len(bare)-1] // Java's decoder passes over it
	}
	secret, err := base64.RawStdEncoding.DecodeString(bare)
	if err != nil {
		return Secret(text)
	}
	return secret
}

// ParseSecret is [DecodeSecret] for a key that tokens are to be signed with. It refuses those that can
// be guessed.
func ParseSecret(text string) (Secret, error) {
	const advice = "the same on all nodes; nactor secret makes one"
	if strings.TrimSpace(text) == "" {
		return nil, errors.New("is missing: set it to the base64 of at least 32 random bytes, " + advice)
	}
	for _, known := range publicSecrets {
		if strings.Contains(text, known) {
			return nil, errors.New("is a key from Nacos's files that everybody knows: set another one, " + advice)
		}
	}
	secret := DecodeSecret(text)
	if len(secret) < leastSecret {
		return nil, fmt.Errorf("is too short: it has %d bytes and needs %d, %s", len(secret), leastSecret, advice)
	}
	seen := map[byte]bool{}
	for _, b := range secret {
		seen[b] = true
	}
	if len(seen) < leastSecret/3 {
		return nil, errors.New("repeats itself and could be guessed: set another one, " + advice)
	}
	return secret, nil
}

// Claims are what a token says.
type Claims struct {
	User    string
	Expires time.Time
}

// Sign returns a token, a JWT that every node with the same key accepts, Java's too.
func (s Secret) Sign(c Claims) string {
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.RegisteredClaims{Subject: c.User, ExpiresAt: jwt.NewNumericDate(c.Expires)})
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

// Verify returns what a token says. Errors: [ErrTokenInvalid], also for one that would never
// expire, and [ErrTokenExpired].
func (s Secret) Verify(token string, now time.Time) (Claims, error) {
	if len(token) > maxToken {
		return Claims{}, ErrTokenInvalid
	}
	var c jwt.RegisteredClaims
	_, err := parser.ParseWithClaims(token, &c, s.keyFor)
	switch {
	case err != nil, c.Subject == "", c.ExpiresAt == nil, c.ExpiresAt.Unix() > 1e12:
		return Claims{}, ErrTokenInvalid
	case !now.Before(c.ExpiresAt.Time):
		return Claims{}, ErrTokenExpired
	}
	return Claims{User: c.Subject, Expires: c.ExpiresAt.Time}, nil
}

// keyFor returns the key if it is long enough for the token's algorithm. Newer versions of Nacos
// choose the algorithm by the length of the key.
func (s Secret) keyFor(t *jwt.Token) (any, error) {
	if m, ok := t.Method.(*jwt.SigningMethodHMAC); !ok || m != jwt.SigningMethodHS256 && len(s) < m.Hash.Size() {
		return nil, ErrTokenInvalid
	}
	return []byte(s), nil
}
