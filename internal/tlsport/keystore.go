package tlsport

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// keyStore is a PKCS#12 or JKS file as Java's KeyStore presents it. Its certificates are in DER,
// because Go rejects some that Java accepts, which matters only if they are used.
type keyStore struct {
	keys     []keyEntry
	trusted  [][]byte
	unmarked [][]byte // neither trusted entries nor known issuers of a key; Java ignores them
}

// keyEntry is a private key with its certificates. Each key may have its own password.
type keyEntry struct {
	alias   string
	chain   [][]byte                              // the key's own certificate first
	decrypt func(password string) ([]byte, error) // returns the key in PKCS#8
}

var errPassword = errors.New("the password is wrong")

// parseKeyStore reads a file, whose content tells its type. As in Java, its integrity is not
// checked without a password.
func parseKeyStore(data []byte, password string) (*keyStore, error) {
	switch {
	case bytes.HasPrefix(data, []byte(jksMagic)):
		return parseJKS(data, password)
	case bytes.HasPrefix(data, []byte("\xce\xce\xce\xce")):
		return nil, unsupported("the type JCEKS")
	}
	return parsePKCS12(data, password)
}

// unsupported is the error for a file that Java may be able to read.
func unsupported(what string) error {
	return fmt.Errorf("%s is not supported: convert the file with keytool -importkeystore -deststoretype PKCS12", what)
}

// fromKeyStore reads the server's key and certificate chain.
func (f Files) fromKeyStore() (tls.Certificate, error) {
	data, err := os.ReadFile(f.KeyStore)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("key store: %w", err)
	}
	cert, err := f.serverKey(data)
	if err != nil {
		return cert, fmt.Errorf("key store %s: %w", f.KeyStore, err)
	}
	return cert, nil
}

func (f Files) serverKey(data []byte) (cert tls.Certificate, err error) {
	store, err := parseKeyStore(data, f.KeyStorePassword)
	if err != nil && f.KeyStorePassword == "" && f.KeyPassword != "" {
		store, err = parseKeyStore(data, f.KeyPassword)
	}
	if err != nil {
		return cert, err
	}
	entry, err := store.selectKey(f.KeyAlias)
	if err != nil {
		return cert, err
	}
	der, err := entry.decrypt(cmp.Or(f.KeyPassword, f.KeyStorePassword))
	if errors.Is(err, errPassword) && f.KeyPassword != "" { // keytool ignores -keypass for PKCS#12
		der, err = entry.decrypt(f.KeyStorePassword)
	}
	if err == nil {
		cert.PrivateKey, err = x509.ParsePKCS8PrivateKey(der)
	}
	if err == nil && len(entry.chain) > 0 {
		cert.Leaf, err = x509.ParseCertificate(entry.chain[0])
	}
	if err != nil {
		return cert, fmt.Errorf("the key %q: %w", entry.alias, err)
	}
	if cert.Leaf == nil || !certifies(cert.Leaf, cert.PrivateKey) {
		return cert, fmt.Errorf("the key %q has no certificate that matches it", entry.alias)
	}
	cert.Certificate = entry.chain
	return cert, nil
}

// selectKey returns the only key, whatever its alias, or else the first that alias selects.
func (s *keyStore) selectKey(alias string) (keyEntry, error) {
	var aliases []string
	for _, k := range s.keys {
		if len(s.keys) == 1 || alias == "" || strings.EqualFold(k.alias, alias) {
			return k, nil
		}
		aliases = append(aliases, k.alias)
	}
	if len(aliases) == 0 {
		return keyEntry{}, errors.New("it has no private key")
	}
	return keyEntry{}, fmt.Errorf("no key has the alias %q; there are %q", alias, aliases)
}

func certifies(c *x509.Certificate, key crypto.PrivateKey) bool {
	signer, isSigner := key.(crypto.Signer)
	public, isKey := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return isSigner && isKey && public.Equal(signer.Public())
}

// clientCAs reads the trusted certificates from a PEM file or a trust store.
func (f Files) clientCAs() (*x509.CertPool, error) {
	data, err := os.ReadFile(f.ClientCA)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if text, err := readPEM(f.ClientCA); err == nil && pool.AppendCertsFromPEM(text) {
		return pool, nil
	}
	certs, err := trustedIn(data, f.ClientCAPassword)
	if err != nil {
		return nil, fmt.Errorf("%s has no PEM certificates, and cannot be read as a trust store: %w", f.ClientCA, err)
	}
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool, nil
}

// trustedIn returns what Java trusts: the trusted entries, and the certificate of each key. The
// issuers of a key are not among them, so a public CA does not vouch for clients by accident.
func trustedIn(data []byte, password string) ([]*x509.Certificate, error) {
	store, err := parseKeyStore(data, password)
	if err != nil {
		return nil, err
	}
	if len(store.trusted)+len(store.keys) == 0 && len(store.unmarked) > 0 {
		return nil, errors.New("its certificates are not marked as trusted, so Java ignores them too: add them with keytool -importcert")
	}
	certs := slices.Clone(store.trusted)
	for _, k := range store.keys {
		certs = append(certs, k.chain[:min(1, len(k.chain))]...)
	}
	if len(certs) == 0 {
		return nil, errors.New("it is empty")
	}
	return x509.ParseCertificates(slices.Concat(certs...))
}
