package auth

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"strings"
	"time"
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

// The first part of every token: {"alg":"HS256"}.
const tokenHeader = "eyJhbGciOiJIUzI1NiJ9"

var encoding = base64.RawURLEncoding

// Sign returns a token, a JWT that every node with the same key accepts, Java's too.
func (s Secret) Sign(c Claims) string {
	user, err := json.Marshal(c.User)
	if err != nil {
		panic(err) // a string has a JSON form
	}
	body := tokenHeader + "." + encoding.EncodeToString(fmt.Appendf(nil, `{"sub":%s,"exp":%d}`, user, c.Expires.Unix()))
	return body + "." + encoding.EncodeToString(s.sum(sha256.New, body))
}

func (s Secret) sum(algorithm func() hash.Hash, body string) []byte {
	m := hmac.New(algorithm, s)
	m.Write([]byte(body))
	return m.Sum(nil)
}

// Verify returns what a token says. Errors: [ErrTokenInvalid], also for one that would never
// expire, and [ErrTokenExpired].
func (s Secret) Verify(token string, now time.Time) (Claims, error) {
	end := strings.LastIndexByte(token, '.')
	if end < 0 {
		return Claims{}, ErrTokenInvalid
	}
	head, payload, ok := strings.Cut(token[:end], ".")
	algorithm := s.algorithm(head)
	if !ok || algorithm == nil {
		return Claims{}, ErrTokenInvalid
	}
	signature, err := encoding.DecodeString(token[end+1:])
	if err != nil || !hmac.Equal(signature, s.sum(algorithm, token[:end])) {
		return Claims{}, ErrTokenInvalid
	}
	var claims struct {
		Sub string   `json:"sub"`
		Exp *float64 `json:"exp"`
	}
	text, err := encoding.DecodeString(payload)
	if err != nil || json.Unmarshal(text, &claims) != nil || claims.Sub == "" || claims.Exp == nil || *claims.Exp > 1e12 {
		return Claims{}, ErrTokenInvalid
	}
	c := Claims{User: claims.Sub, Expires: time.Unix(int64(*claims.Exp), 0)}
	if !now.Before(c.Expires) {
		return Claims{}, ErrTokenExpired
	}
	return c, nil
}

// algorithm returns the one that a token's first part names, if the key is long enough for it.
// Newer versions of Nacos choose it by the length of the key.
func (s Secret) algorithm(head string) func() hash.Hash {
	if head == tokenHeader {
		return sha256.New
	}
	text, err := encoding.DecodeString(head)
	var header struct{ Alg string }
	if err != nil || json.Unmarshal(bytes.TrimSpace(text), &header) != nil {
		return nil
	}
	for _, a := range []struct {
		name string
		hash func() hash.Hash
		size int
	}{{"HS256", sha256.New, sha256.Size}, {"HS384", sha512.New384, sha512.Size384}, {"HS512", sha512.New, sha512.Size}} {
		if header.Alg == a.name && len(s) >= a.size {
			return a.hash
		}
	}
	return nil
}
