package guard

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// MinKeyLen is the minimum length of a cluster key, in bytes.
const MinKeyLen = 16

// Property is the setting that holds the cluster key. Error messages refer to it.
const Property = "nactor.cluster.key"

// ErrKeyMismatch means that a peer has a different cluster key than this node.
var ErrKeyMismatch = errors.New("the cluster key differs: set " + Property + " to the same secret on every node")

// ErrNoKey means that this node has no cluster key and the peer is on another machine.
var ErrNoKey = fmt.Errorf("the peer is on another machine: set %s to the same secret of at least %d characters on every node",
	Property, MinKeyLen)

// Key holds the keys derived from the cluster secret. The zero Key means no secret: plain TCP, for
// a cluster on one machine. A Key can be copied, and printing it does not reveal the secret.
type Key struct{ s *secrets }

type secrets struct {
	public ed25519.PublicKey
	cert   tls.Certificate
	gossip []byte
	tokens []byte
}

// Key derivation parameters. Changing any of them yields a different key for the same secret, so
// nodes of different releases could not form a cluster.
const (
	salt       = "nactor cluster key 1"
	labelTLS   = "nactor tls ed25519"
	labelSerf  = "nactor serf aes-256"
	labelToken = "nactor operator tokens"
	iterations = 600_000
)

// ParseKey derives the key from the configured secret. Surrounding white space is ignored, so a
// file's trailing newline does no harm. An empty string yields the zero Key. A short or easily
// guessed secret is rejected, with an error that does not include it.
//
// Derivation deliberately takes about 100 ms: anyone who connects sees the public key and can
// brute-force the secret offline.
func ParseKey(text string) (Key, error) {
	if text == "" {
		return Key{}, nil
	}
	text = strings.TrimSpace(text)
	if len(text) < MinKeyLen {
		return Key{}, fmt.Errorf("%s has %d characters: use at least %d, for example from `openssl rand -hex 32`",
			Property, len(text), MinKeyLen)
	}
	if guessable(text) {
		return Key{}, fmt.Errorf("%s is easy to guess (repeated or sequential characters): "+
			"use a random string, for example from `openssl rand -hex 32`", Property)
	}
	stretched, err := stretch(text)
	if err != nil {
		return Key{}, fmt.Errorf("derive the cluster key: %w", err)
	}
	seed, err := hkdf.Expand(sha256.New, stretched, labelTLS, ed25519.SeedSize)
	if err != nil {
		return Key{}, fmt.Errorf("derive the TLS key: %w", err)
	}
	gossip, err := hkdf.Expand(sha256.New, stretched, labelSerf, 32)
	if err != nil {
		return Key{}, fmt.Errorf("derive the gossip key: %w", err)
	}
	tokens, err := hkdf.Expand(sha256.New, stretched, labelToken, 32)
	if err != nil {
		return Key{}, fmt.Errorf("derive the token key: %w", err)
	}
	private := ed25519.NewKeyFromSeed(seed)
	cert, err := certificate(private)
	if err != nil {
		return Key{}, fmt.Errorf("create the certificate: %w", err)
	}
	return Key{&secrets{public: private.Public().(ed25519.PublicKey), cert: cert, gossip: gossip, tokens: tokens}}, nil
}

type stretchedSecret struct {
	text string
	key  []byte
}

// lastStretched saves the time of a second derivation: commands and servers check their key before they use it.
var lastStretched atomic.Pointer[stretchedSecret]

func stretch(text string) ([]byte, error) {
	if last := lastStretched.Load(); last != nil && last.text == text {
		return last.key, nil
	}
	key, err := pbkdf2.Key(sha256.New, text, []byte(salt), iterations, sha256.Size)
	if err == nil {
		lastStretched.Store(&stretchedSecret{text, key})
	}
	return key, err
}

// guessable reports whether a secret has few distinct characters, repeats a substring, or is mostly
// sequential. It uses no dictionary: "correct horse…" passes.
func guessable(text string) bool {
	distinct := map[byte]bool{}
	steps := 0
	for i := range len(text) {
		distinct[text[i]] = true
		if i > 0 {
			if d := int(text[i]) - int(text[i-1]); -1 <= d && d <= 1 {
				steps++
			}
		}
	}
	if len(distinct) < 6 || steps*4 > (len(text)-1)*3 {
		return true
	}
	for period := 1; period <= len(text)/2; period++ {
		if text[period:] == text[:len(text)-period] {
			return true
		}
	}
	return false
}

// certificate returns a self-signed certificate. It is deterministic: the serial number and dates
// are fixed, and ed25519 uses no randomness. The dates are never checked.
func certificate(private ed25519.PrivateKey) (tls.Certificate, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: "nactor cluster"},
		NotBefore:    time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, nil
}

// IsZero reports whether there is no secret.
func (k Key) IsZero() bool { return k.s == nil }

// String returns "set" or "none", for logs.
func (k Key) String() string {
	if k.IsZero() {
		return "none"
	}
	return "set"
}

// GoString keeps %#v from revealing the secret.
func (k Key) GoString() string { return "guard.Key(" + k.String() + ")" }

// GossipKey returns the AES-256 key that memberlist encrypts its packets with, or nil for the zero
// Key.
func (k Key) GossipKey() []byte {
	if k.IsZero() {
		return nil
	}
	return append([]byte(nil), k.s.gossip...)
}

// TokenKey returns the key that signs operator tokens, or nil for the zero Key. Such a token proves
// that its holder can read a node's settings.
func (k Key) TokenKey() []byte {
	if k.IsZero() {
		return nil
	}
	return append([]byte(nil), k.s.tokens...)
}

// ServerTLS returns a new TLS 1.3 config that accepts only peers with the same secret, or nil for
// the zero Key.
func (k Key) ServerTLS() *tls.Config { return k.config() }

// ClientTLS returns a new TLS 1.3 config that connects only to peers with the same secret, or nil
// for the zero Key.
func (k Key) ClientTLS() *tls.Config { return k.config() }

func (k Key) config() *tls.Config {
	if k.IsZero() {
		return nil
	}
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{k.s.cert},
		ClientAuth:   tls.RequireAnyClientCert,
		// Names, dates and CAs are irrelevant here, and a wrong clock must not split the cluster.
		// The handshake proves that the peer holds a private key, and verify checks that it is
		// ours.
		InsecureSkipVerify:     true,
		VerifyConnection:       k.verify,
		SessionTicketsDisabled: true,
	}
}

func (k Key) verify(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 || !k.s.public.Equal(state.PeerCertificates[0].PublicKey) {
		return ErrKeyMismatch
	}
	return nil
}

// CheckKey returns an error if there is no key and not all hosts are loopback. Hosts may include a
// port.
func CheckKey(key Key, hosts []string) error {
	if !key.IsZero() || Loopback(hosts) {
		return nil
	}
	var unique []string
	for _, h := range hosts {
		if !slices.Contains(unique, h) {
			unique = append(unique, h)
		}
	}
	return fmt.Errorf("members are not all on loopback: set %s to the same secret of at least %d characters on every node; generate it "+
		"with nactor secret (members: %s)", Property, MinKeyLen, strings.Join(unique, ", "))
}

// Loopback reports whether all hosts, with or without a port, are loopback addresses or
// "localhost". Other names are not resolved, since their addresses may change. It returns false for
// an empty list.
func Loopback(hosts []string) bool {
	for _, host := range hosts {
		if !isLoopback(host) {
			return false
		}
	}
	return len(hosts) > 0
}

func isLoopback(host string) bool {
	if ap, err := netip.ParseAddrPort(host); err == nil {
		return ap.Addr().Unmap().IsLoopback()
	}
	if a, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return a.Unmap().IsLoopback()
	}
	name, _, _ := strings.Cut(host, ":")
	return strings.EqualFold(name, "localhost")
}
