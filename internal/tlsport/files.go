package tlsport

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"nactor/internal/sys/textfile"
)

// Files names the certificate files. Set either Cert and Key, both PEM, or KeyStore.
type Files struct {
	Cert, Key        string // the server's certificate chain and private key
	KeyStore         string // both in a PKCS#12 or JKS file, as Java uses
	KeyStorePassword string
	KeyAlias         string // selects one of several keys in KeyStore; default: the first
	KeyPassword      string // default: KeyStorePassword

	ClientCA         string // PEM or a trust store; if set, clients need a certificate signed by one of these CAs
	ClientCAPassword string // of a trust store
	OptionalClient   bool   // clients may also come without a certificate
	AnyClient        bool   // clients need a certificate, but it is not verified

	Policy     Policy
	NextProtos []string
}

// Check returns the error that [Load] would return.
func (f Files) Check() error {
	_, err := f.config()
	return err
}

// ReloadInterval is how often to call [Certificates.Refresh].
const ReloadInterval = 10 * time.Second

// ExpiryWarning is how long before its expiry a certificate needs attention.
const ExpiryWarning = 14 * 24 * time.Hour

// Certificates holds the most recent certificates that loaded successfully.
type Certificates struct {
	files       Files
	logger      *slog.Logger
	fingerprint string // of the files that config was loaded from
	config      atomic.Pointer[tls.Config]
}

// Load reads the files.
func Load(f Files, logger *slog.Logger) (*Certificates, error) {
	c := &Certificates{files: f, logger: logger}
	return c, c.reload()
}

// Config returns a TLS config that always serves the current certificates.
func (c *Certificates) Config() *tls.Config {
	current := func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.config.Load(), nil }
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: c.files.NextProtos, GetConfigForClient: current}
}

// Expiry returns when the first certificate of the current chain expires.
func (c *Certificates) Expiry() (first time.Time) {
	for _, der := range c.config.Load().Certificates[0].Certificate {
		if cert, err := x509.ParseCertificate(der); err == nil && (first.IsZero() || cert.NotAfter.Before(first)) {
			first = cert.NotAfter
		}
	}
	return first
}

// Refresh reloads the files if they have changed. If that fails, it logs an error and keeps the old
// certificates. It must not be called concurrently.
func (c *Certificates) Refresh() {
	if c.files.fingerprint() == c.fingerprint {
		return
	}
	if err := c.reload(); err != nil {
		c.logger.Error("cannot load the new certificates, keeping the old ones", "err", err)
		return
	}
	c.logger.Info("certificates reloaded")
}

func (c *Certificates) reload() error {
	fingerprint := c.files.fingerprint()
	config, err := c.files.config()
	if err == nil {
		c.config.Store(config)
		c.fingerprint = fingerprint
	}
	return err
}

// fingerprint returns a string that changes when one of the files does.
func (f Files) fingerprint() string {
	var b strings.Builder
	for _, name := range []string{f.Cert, f.Key, f.KeyStore, f.ClientCA} {
		if info, err := os.Stat(name); name != "" && err == nil {
			fmt.Fprintf(&b, "%d %d;", info.ModTime().UnixNano(), info.Size())
		}
	}
	return b.String()
}

func (f Files) config() (*tls.Config, error) {
	cert, err := f.certificate()
	if err != nil {
		return nil, err
	}
	c := &tls.Config{NextProtos: f.NextProtos, Certificates: []tls.Certificate{cert}}
	f.Policy.apply(c)
	switch {
	case f.AnyClient:
		c.ClientAuth = tls.RequireAnyClientCert
	case f.ClientCA != "":
		c.ClientCAs, err = f.clientCAs()
		if err != nil {
			return nil, fmt.Errorf("client CA certificates: %w", err)
		}
		c.ClientAuth = tls.RequireAndVerifyClientCert
		if f.OptionalClient {
			c.ClientAuth = tls.VerifyClientCertIfGiven
		}
	}
	return c, nil
}

func (f Files) certificate() (tls.Certificate, error) {
	if f.KeyStore != "" {
		return f.fromKeyStore()
	}
	chain, err := readPEM(f.Cert)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("server certificate: %w", err)
	}
	key, err := readPEM(f.Key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("server key: %w", err)
	}
	if block, _ := pem.Decode(key); block != nil && strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED") {
		return tls.Certificate{}, fmt.Errorf("the key in %s is encrypted: decrypt it with openssl pkey -in %s -out …, "+
			"and make it readable only by this account", f.Key, f.Key)
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return cert, fmt.Errorf("server certificate and key, %s and %s: %w", f.Cert, f.Key, err)
	}
	return cert, nil
}

// readPEM reads a PEM file, tolerating the encodings and line endings of text editors.
func readPEM(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	text, err := textfile.DecodeJava(data) // text outside the PEM blocks may be in any encoding
	if err != nil {
		return nil, fmt.Errorf("%s is not a PEM file: convert it with openssl x509 or openssl pkey, using -inform DER", name)
	}
	return []byte(textfile.NormalizeNewlines(text)), nil
}
