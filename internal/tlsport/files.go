package tlsport

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"nactor/internal/textfile"
)

// Files are where certificates are. Either Cert and Key are set, PEM both, or KeyStore.
type Files struct {
	Cert, Key        string // the server's, with the chain below it, and the key
	KeyStore         string // both in PKCS#12, as Java has them
	KeyStorePassword string

	ClientCA   string // PEM: clients must show a certificate that one of these has signed; "": they need none
	AnyClient  bool   // clients must show a certificate, whoever has signed it
	NextProtos []string
}

// lookEvery is how often changed files are looked for, while clients connect.
const lookEvery = 10 * time.Second

// certificates are the newest ones that could be read.
type certificates struct {
	files  Files
	logger *slog.Logger

	mu     sync.Mutex
	looked time.Time
	stamp  string // of the files that config was made from
	config *tls.Config
}

// Load reads the files and returns a configuration that follows them. Files that cannot be read
// later leave the old certificates in use, and an error in the log.
func Load(f Files, logger *slog.Logger) (*tls.Config, error) {
	c := &certificates{files: f, logger: logger}
	if err := c.read(); err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: f.NextProtos, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.now(time.Now()), nil }}, nil
}

// now returns the configuration for a client that connects.
func (c *certificates) now(t time.Time) *tls.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.Sub(c.looked) < lookEvery {
		return c.config
	}
	c.looked = t
	if stamp := c.files.stamp(); stamp != c.stamp {
		if err := c.read(); err != nil {
			c.logger.Error("the new certificates cannot be used, the old ones stay", "err", err)
			return c.config
		}
		c.logger.Info("certificates were read again")
	}
	return c.config
}

func (c *certificates) read() error {
	stamp := c.files.stamp()
	config, err := c.files.config()
	if err == nil {
		c.config, c.stamp, c.looked = config, stamp, time.Now()
	}
	return err
}

// stamp changes with the files.
func (f Files) stamp() string {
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
	c := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: f.NextProtos, Certificates: []tls.Certificate{cert}}
	switch {
	case f.AnyClient:
		c.ClientAuth = tls.RequireAnyClientCert
	case f.ClientCA != "":
		text, err := readPEM(f.ClientCA)
		if err != nil {
			return nil, fmt.Errorf("certificates that clients are checked by: %w", err)
		}
		c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
		if !c.ClientCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no certificates in PEM form", f.ClientCA)
		}
	}
	return c, nil
}

func (f Files) certificate() (tls.Certificate, error) {
	if f.KeyStore != "" {
		return f.fromStore()
	}
	chain, err := readPEM(f.Cert)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("certificate of the server: %w", err)
	}
	key, err := readPEM(f.Key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("key of the server: %w", err)
	}
	if block, _ := pem.Decode(key); block != nil && strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED") {
		return tls.Certificate{}, fmt.Errorf("the key in %s is encrypted: write it in the clear with openssl pkey -in %s -out …, for this account's eyes only", f.Key, f.Key)
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return cert, fmt.Errorf("certificate and key of the server, %s and %s: %w", f.Cert, f.Key, err)
	}
	return cert, nil
}

// readPEM reads a file in PEM form that an editor may have saved.
func readPEM(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	text, err := textfile.DecodeJava(data) // beside the certificates there may be anything
	if err != nil {
		return nil, fmt.Errorf("%s is not in PEM form, which is text: openssl x509 or openssl pkey, with -inform DER, makes it so", name)
	}
	return []byte(textfile.Lines(text)), nil
}

// fromStore reads a key store of Java's, which is PKCS#12 since Java 9.
func (f Files) fromStore() (tls.Certificate, error) {
	data, err := os.ReadFile(f.KeyStore)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("key store: %w", err)
	}
	key, leaf, chain, err := pkcs12.DecodeChain(data, f.KeyStorePassword)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return tls.Certificate{}, fmt.Errorf("key store %s: the password is wrong", f.KeyStore)
	}
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("key store %s: %w; it must be PKCS12 with one key: keytool -importkeystore -deststoretype PKCS12 makes one of a JKS", f.KeyStore, err)
	}
	cert := tls.Certificate{PrivateKey: key, Leaf: leaf, Certificate: [][]byte{leaf.Raw}}
	for _, c := range chain {
		cert.Certificate = append(cert.Certificate, c.Raw)
	}
	return cert, nil
}
