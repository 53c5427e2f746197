package auth

import (
	"bytes"
	"encoding/base64"
	"maps"
	"strings"
	"time"
)

// Reading names a way to turn the text of a token key into bytes. Versions of Nacos disagree on keys
// that are not well-formed base64. The names are stored; "" is the reading of [DecodeSecret].
type Reading string

const (
	// Verbatim is how Nacos 2.2.1 to 2.2.4 read such a key.
	Verbatim Reading = "verbatim"
	// Lenient is how the other versions do, if only its ends or its padding are wrong.
	Lenient Reading = "lenient"
)

// Readings are the secrets that Nacos may derive from one key, apart from that of [DecodeSecret].
// Most keys have none.
type Readings map[Reading]Secret

// OtherReadings returns the readings of a key, however guessable they are.
func OtherReadings(encoded string) Readings {
	encoded = strings.TrimSpace(encoded)
	_, paddedErr := base64.StdEncoding.DecodeString(encoded)
	_, unpaddedErr := base64.RawStdEncoding.DecodeString(encoded)
	if paddedErr == nil || unpaddedErr == nil {
		return nil
	}
	all := Readings{Verbatim: Secret(encoded), Lenient: decodeLeniently(encoded)}
	maps.DeleteFunc(all, func(_ Reading, s Secret) bool { return len(s) < minSecretLen || bytes.Equal(s, DecodeSecret(encoded)) })
	return all
}

// StrongReadings is like [OtherReadings], for a key that is accepted indefinitely.
func StrongReadings(encoded string) Readings {
	all := OtherReadings(encoded)
	maps.DeleteFunc(all, func(_ Reading, s Secret) bool {
		_, err := ParseSecret(base64.StdEncoding.EncodeToString(s))
		return err != nil || isPublic(string(s))
	})
	return all
}

// decodeLeniently skips foreign characters at both ends, reads = as zero bits, and drops a byte for
// each of up to two at the end. It returns nil if there is a foreign character in between.
func decodeLeniently(encoded string) Secret {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="
	text := strings.TrimFunc(encoded, func(c rune) bool { return !strings.ContainsRune(alphabet, c) })
	padding := min(2, len(text)-len(strings.TrimRight(text, "=")))
	secret, err := base64.StdEncoding.DecodeString(strings.ReplaceAll(text, "=", "A") + strings.Repeat("A", 4-len(text)%4))
	if err != nil {
		return nil
	}
	return secret[:max(0, len(text)*6/8-padding)]
}

// Or returns a reading, or usual if the key does not have that one.
func (r Readings) Or(name Reading, usual Secret) Secret {
	if s, ok := r[name]; ok {
		return s
	}
	return usual
}

// Verify is [Secret.Verify] with the usual reading of a key, and then with the others.
func (r Readings) Verify(usual Secret, token string, now time.Time) (Claims, error) {
	claims, err := usual.Verify(token, now)
	for _, s := range r {
		if err == ErrTokenInvalid {
			claims, err = s.Verify(token, now)
		}
	}
	return claims, err
}

// IsNacosDefault reports whether s is a reading of [DefaultNacosSecret].
func (s Secret) IsNacosDefault() bool {
	return string(s) == DefaultNacosSecret || bytes.Equal(s, DecodeSecret(DefaultNacosSecret))
}
