package tlsport

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// Java's key stores and trust stores are PKCS#12 or JKS files. The content tells which.

func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}) }

func openJKS(data []byte, password string) (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases())
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil {
		return store, fmt.Errorf("the password is wrong, or the file is damaged: %w", err)
	}
	return store, nil
}

// fromKeyStore reads the server's key and certificate chain.
func (f Files) fromKeyStore() (cert tls.Certificate, err error) {
	data, err := os.ReadFile(f.KeyStore)
	if err != nil {
		return cert, fmt.Errorf("key store: %w", err)
	}
	if isJKS(data) {
		cert, err = f.fromJKS(data)
	} else {
		cert, err = f.fromPKCS12(data)
	}
	if err != nil {
		return cert, fmt.Errorf("key store %s: %w", f.KeyStore, err)
	}
	return cert, nil
}

func (f Files) fromJKS(data []byte) (cert tls.Certificate, err error) {
	store, err := openJKS(data, cmp.Or(f.KeyStorePassword, f.KeyPassword))
	if err != nil {
		return cert, err
	}
	aliases := slices.DeleteFunc(store.Aliases(), func(alias string) bool { return !store.IsPrivateKeyEntry(alias) })
	i := slices.IndexFunc(aliases, f.selects)
	if i < 0 {
		return cert, fmt.Errorf("no key has the alias %q; there are %q", f.KeyAlias, aliases)
	}
	entry, err := store.GetPrivateKeyEntry(aliases[i], []byte(cmp.Or(f.KeyPassword, f.KeyStorePassword)))
	if err != nil {
		return cert, fmt.Errorf("the password of the key %q is wrong: %w", aliases[i], err)
	}
	for _, c := range entry.CertificateChain {
		cert.Certificate = append(cert.Certificate, c.Content)
	}
	cert.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	return cert, err
}

func (f Files) selects(alias string) bool {
	return f.KeyAlias == "" || strings.EqualFold(alias, f.KeyAlias)
}

// fromPKCS12 reads the only key, whatever its alias, or else the one that KeyAlias selects.
func (f Files) fromPKCS12(data []byte) (tls.Certificate, error) {
	password := cmp.Or(f.KeyStorePassword, f.KeyPassword)
	key, leaf, chain, err := pkcs12.DecodeChain(data, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return tls.Certificate{}, errors.New("the password is wrong")
	}
	if err == nil {
		cert := tls.Certificate{PrivateKey: key, Leaf: leaf, Certificate: [][]byte{leaf.Raw}}
		for _, c := range chain {
			cert.Certificate = append(cert.Certificate, c.Raw)
		}
		return cert, nil
	}
	//lint:ignore SA1019 no other function returns several keys, or their aliases
	blocks, pemErr := pkcs12.ToPEM(data, password)
	if pemErr != nil {
		return tls.Certificate{}, fmt.Errorf("%w; copy the server's key into a PKCS12 file of its own with keytool -importkeystore -deststoretype PKCS12", err)
	}
	return f.selectKey(blocks)
}

// selectKey returns the selected key among the entries of a PKCS#12 file. Each key's certificate
// has its alias, and is followed by its chain, which has none or another.
func (f Files) selectKey(blocks []*pem.Block) (tls.Certificate, error) {
	i := slices.IndexFunc(blocks, func(b *pem.Block) bool { return b.Type == "PRIVATE KEY" && f.selects(b.Headers["friendlyName"]) })
	if i < 0 {
		return tls.Certificate{}, fmt.Errorf("no key has the alias %q", f.KeyAlias)
	}
	var chain []byte
	inChain := false
	for _, b := range blocks {
		if id := b.Headers["localKeyId"]; id != "" {
			inChain = id == blocks[i].Headers["localKeyId"]
		}
		if inChain && b.Type == "CERTIFICATE" {
			chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: b.Type, Bytes: b.Bytes})...)
		}
	}
	return tls.X509KeyPair(chain, pem.EncodeToMemory(&pem.Block{Type: blocks[i].Type, Bytes: blocks[i].Bytes}))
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
	trusted := trustedInPKCS12
	if isJKS(data) {
		trusted = trustedInJKS
	}
	certs, err := trusted(data, f.ClientCAPassword)
	if err == nil && len(certs) == 0 {
		err = errors.New("it is empty")
	}
	if err != nil {
		return nil, fmt.Errorf("%s has no PEM certificates, and cannot be read as a trust store: %w", f.ClientCA, err)
	}
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool, nil
}

// trustedInJKS returns what Java trusts: the trusted entries, and the certificate of each key.
func trustedInJKS(data []byte, password string) ([]*x509.Certificate, error) {
	store, err := openJKS(data, password)
	if err != nil {
		return nil, err
	}
	var der []byte
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			der = append(der, entry.Certificate.Content...)
		} else if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			der = append(der, chain[0].Content...)
		}
	}
	return x509.ParseCertificates(der)
}

// trustedInPKCS12 is like trustedInJKS. In a file that also has a key, the library does not tell
// trusted entries from the key's chain. The issuers of the key are left out then: a public CA must
// not vouch for clients unless the operator asked for it.
func trustedInPKCS12(data []byte, password string) ([]*x509.Certificate, error) {
	certs, err := pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return certs, nil
	}
	_, leaf, others, keyErr := pkcs12.DecodeChain(data, password)
	if keyErr != nil {
		return nil, err
	}
	for last := leaf; len(others) > 0 && last.CheckSignatureFrom(others[0]) == nil && !bytes.Equal(last.RawIssuer, last.RawSubject); {
		last, others = others[0], others[1:]
	}
	return append(others, leaf), nil
}
