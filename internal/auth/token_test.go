package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"hash"
	"strings"
	"testing"
	"time"
)

// key69 has the form of Nacos's default key: 68 characters, plus one that Java's decoder ignores.
const key69 = "Kx7Qm2ZtR9vLp4WcJ8nBf3HsYd6GaUe1TiOrVwXqNyMkDzPbSjCgFhEuAlK5o0I7q2XRa"

// Tokens that jjwt 0.11.2, the library of Java Nacos, issued with key69.
const (
	javaHS256 = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJuYWNvcyIsImV4cCI6MTgwMDAwMDAwMX0._oMsp1HD99kKE3ifhi5qaDSH5RUMklM_DMM68h0U8lI"
	javaHS384 = "eyJhbGciOiJIUzM4NCJ9.eyJzdWIiOiJuYWNvcyIsImV4cCI6MTgwMDAwMDAwMX0.hyNx0ZH2Z3uTXvwy7ljJJFyGHii6Zo9t33gRoS2XQ0oVYkefoL0rQDIz_YZ2uG7D"
)

func secret(t testing.TB) Secret {
	t.Helper()
	s, err := ParseSecret(key69)
	if err != nil || len(s) != 51 {
		t.Fatal(len(s), err)
	}
	return s
}

func TestParseSecret(t *testing.T) {
	random := "crKNhG53HpZY3XZndNzml2bSHscMBR5y5LByrr7W2Cg="
	for _, tt := range []struct {
		name, text string
		size       int
		err        string
	}{
		{"none", "", 0, "is missing"},
		{"Nacos's default", "SecretKey012345678901234567890123456789012345678901234567890123456789", 0, "publicly known"},
		{"from Nacos's examples", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=", 0, "publicly known"},
		{"short", "c2hvcnQ=", 0, "is too short: it has 5 bytes"},
		{"one letter", strings.Repeat("a", 64), 0, "too repetitive"},
		{"padded", random, 32, ""},
		{"without padding", strings.TrimRight(random, "="), 32, ""},
		{"not base64", "a-secret_that is no base64 but long enough!", 43, ""},
	} {
		s, err := ParseSecret(tt.text)
		if tt.err == "" && (err != nil || len(s) != tt.size) || tt.err != "" && (err == nil || !strings.Contains(err.Error(), tt.err)) {
			t.Errorf("%s: %d %v", tt.name, len(s), err)
		}
	}
}

func TestTokens(t *testing.T) {
	s, now := secret(t), time.Unix(1_800_000_000, 0)
	encoding := base64.RawURLEncoding
	sign := func(algorithm func() hash.Hash, head, payload string) string {
		body := encoding.EncodeToString([]byte(head)) + "." + encoding.EncodeToString([]byte(payload))
		mac := hmac.New(algorithm, s)
		mac.Write([]byte(body))
		return body + "." + encoding.EncodeToString(mac.Sum(nil))
	}
	const claims = `{"sub":"nacos","exp":1800000001}`
	good := s.Sign(Claims{User: "nacos", Expires: now.Add(time.Second)})
	if good != javaHS256 {
		t.Errorf("%s\nis not what a Java node issues:\n%s", good, javaHS256)
	}
	other := append(Secret{}, s...)
	other[0]++
	for _, tt := range []struct {
		name, token string
		want        error
	}{
		{"good", good, nil},
		{"HS384", javaHS384, nil},
		{"HS512 needs a longer key", sign(sha512.New, `{"alg":"HS512"}`, claims), ErrTokenInvalid},
		{"with a type", sign(sha256.New, `{"typ":"JWT","alg":"HS256"}`, claims), nil},
		{"algorithm differs from the header", sign(sha512.New384, `{"alg":"HS256"}`, claims), ErrTokenInvalid},
		{"none", encoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + encoding.EncodeToString([]byte(claims)) + ".", ErrTokenInvalid},
		{"another key", other.Sign(Claims{User: "nacos", Expires: now.Add(time.Hour)}), ErrTokenInvalid},
		{"expired", s.Sign(Claims{User: "nacos", Expires: now}), ErrTokenExpired},
		{"no expiry", sign(sha256.New, `{"alg":"HS256"}`, `{"sub":"nacos"}`), ErrTokenInvalid},
		{"no subject", sign(sha256.New, `{"alg":"HS256"}`, `{"exp":1800000001}`), ErrTokenInvalid},
		{"none, but signed", sign(sha256.New, `{"alg":"none"}`, claims), ErrTokenInvalid},
		{"RS256", sign(sha256.New, `{"alg":"RS256"}`, claims), ErrTokenInvalid},
		{"no algorithm", sign(sha256.New, `{}`, claims), ErrTokenInvalid},
		{"null claims", sign(sha256.New, `{"alg":"HS256"}`, `null`), ErrTokenInvalid},
		{"expiry in milliseconds", sign(sha256.New, `{"alg":"HS256"}`, `{"sub":"nacos","exp":1800000001000}`), ErrTokenInvalid},
		{"expired, with another key", other.Sign(Claims{User: "nacos", Expires: now}), ErrTokenInvalid},
		{"too long", s.Sign(Claims{User: strings.Repeat("n", maxToken), Expires: now.Add(time.Hour)}), ErrTokenInvalid},
		{"truncated", good[:len(good)-1], ErrTokenInvalid},
		{"garbage", "abc", ErrTokenInvalid}, {"dots", "..", ErrTokenInvalid}, {"nothing", "", ErrTokenInvalid},
	} {
		if c, err := s.Verify(tt.token, now); !errors.Is(err, tt.want) || err == nil && c.User != "nacos" {
			t.Errorf("%s: %+v %v", tt.name, c, err)
		}
	}
}

func FuzzVerify(f *testing.F) {
	s := secret(f)
	f.Add(s.Sign(Claims{User: "nacos", Expires: time.Unix(2e9, 0)}))
	f.Add("eyJhbGciOiJub25lIn0.e30.")
	f.Fuzz(func(t *testing.T, token string) {
		c, err := s.Verify(token, time.Unix(1e9, 0))
		if err == nil && c != (Claims{User: "nacos", Expires: time.Unix(2e9, 0)}) {
			t.Errorf("an unsigned token was accepted: %q", token)
		}
		_, _ = ParseSecret(token)
	})
}

func TestThrottle(t *testing.T) {
	var th Throttle
	now := time.Unix(1e9, 0)
	guess := func(n int) (d Digest) { d[0], d[1] = byte(n), byte(n>>8); d[2] = 1; return d }
	ann := ThrottleKey{"ann", "10.0.0.1"}
	// The first guesses are free; after that the backoff doubles with each.
	for n, want := range []time.Duration{0, 0, 0, 0, time.Second, 2 * time.Second, 4 * time.Second} {
		th.Failed(ann, guess(n), now)
		if got := th.Wait(ann, now); got != want {
			t.Errorf("after %d guesses: %v, want %v", n+1, got, want)
		}
	}
	if th.Wait(ThrottleKey{"ann", "10.0.0.2"}, now) != 0 || th.Wait(ThrottleKey{"bob", "10.0.0.1"}, now) != 0 {
		t.Error("another user or address is throttled too")
	}
	if !th.KnownWrong(ann, guess(6), now) || !th.KnownWrong(ann, guess(5), now) || th.KnownWrong(ann, guess(0), now) || th.KnownWrong(ThrottleKey{"bob", "10.0.0.1"}, guess(6), now) {
		t.Error("KnownWrong must match only the last two guesses of the same key")
	}
	if th.Wait(ann, now.Add(4*time.Second)) > 0 {
		t.Error("the backoff does not end")
	}
	th.Succeeded(ann)
	if th.Wait(ann, now) != 0 {
		t.Error("a successful login does not clear the backoff")
	}
	// An address that tries many users is throttled as a whole.
	for n := range 60 {
		th.Failed(ThrottleKey{string(rune('a' + n)), "10.0.0.9"}, guess(n), now)
	}
	if got := th.Wait(ThrottleKey{"fresh", "10.0.0.9"}, now); got != maxBackoff {
		t.Errorf("after 60 users: %v", got)
	}
	// Memory is bounded.
	for n := range 3 * maxThrottleKeys {
		th.Failed(ThrottleKey{"ann", base64.StdEncoding.EncodeToString([]byte{byte(n), byte(n >> 8), byte(n >> 16)})}, guess(n), now)
	}
	if len(th.failures) > maxThrottleKeys+1 {
		t.Errorf("%d keys are retained", len(th.failures))
	}
}
