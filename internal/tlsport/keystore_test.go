package tlsport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"nactor/internal/tlsport/tlsporttest"
)

func TestJavaStores(t *testing.T) {
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	client, clientKey := ca.Issue(t, "client")
	jks := keystore.New()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, alias := range []string{"a", "b"} {
		cert, key := ca.Issue(t, alias)
		der, err := x509.MarshalPKCS8PrivateKey(key)
		must(err)
		must(jks.SetPrivateKeyEntry(alias, keystore.PrivateKeyEntry{PrivateKey: der, CertificateChain: []keystore.Certificate{{Type: "X509", Content: cert.Raw}}}, []byte("of the key")))
	}
	must(jks.SetTrustedCertificateEntry("client", keystore.TrustedCertificateEntry{Certificate: keystore.Certificate{Type: "X509", Content: client.Raw}}))
	var b bytes.Buffer
	must(jks.Store(&b, []byte("secret")))
	p12, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{client}, "secret")
	must(err)
	f := Files{KeyStore: filepath.Join(dir, "store.jks"), KeyStorePassword: "secret", KeyAlias: "B", KeyPassword: "of the key", ClientCAPassword: "secret"}
	must(os.WriteFile(f.KeyStore, b.Bytes(), 0o600))
	must(os.WriteFile(filepath.Join(dir, "trust.p12"), p12, 0o600))

	stranger, strangerKey := ca.Issue(t, "stranger")
	for _, trust := range []string{"store.jks", "trust.p12"} {
		for _, f.OptionalClient = range []bool{false, true} {
			f.ClientCA = filepath.Join(dir, trust)
			addr := echo(t, f, false)
			for i, cert := range []tls.Certificate{{Certificate: [][]byte{client.Raw}, PrivateKey: clientKey}, {}, {Certificate: [][]byte{stranger.Raw}, PrivateKey: strangerKey}} {
				name := ""
				got, err := roundTrip(tls.Dial("tcp", addr, &tls.Config{
					RootCAs:              ca.Pool(),
					GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
					VerifyConnection:     func(s tls.ConnectionState) error { name = s.PeerCertificates[0].Subject.CommonName; return nil },
				}))
				if name != "b" || (got == "hello\n") != (i == 0 || i == 1 && f.OptionalClient) {
					t.Errorf("%s, optional %t, client %d: server %q, %q, %v", trust, f.OptionalClient, i, name, got, err)
				}
			}
		}
	}
	f.KeyAlias = "c"
	if err := f.Check(); err == nil || !strings.Contains(err.Error(), `["a" "b"]`) {
		t.Errorf("an unknown alias: %v", err)
	}
}

func TestPolicy(t *testing.T) {
	const gcm, all13 = tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, " TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384 TLS_CHACHA20_POLY1305_SHA256"
	for _, tt := range []struct {
		protocols, ciphers string
		lo, hi             uint16
		suites             []uint16
		note               string
	}{
		{"TLSv1.3", "", tls.VersionTLS13, tls.VersionTLS13, nil, ""},
		{"TLSv1.1 TLSv1.2", "", tls.VersionTLS12, tls.VersionTLS12, nil, "never offered"},
		{"", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", tls.VersionTLS12, tls.VersionTLS12, []uint16{gcm}, ""},
		{"", "ECDHE-RSA-AES128-GCM-SHA256:AES128-GCM-SHA256" + all13, tls.VersionTLS12, 0, []uint16{gcm, tls.TLS_RSA_WITH_AES_128_GCM_SHA256}, ""},
		{"", "TLS_AES_256_GCM_SHA384", tls.VersionTLS13, tls.VersionTLS13, nil, "does not limit TLS 1.3"},
		{"", "ECDHE-RSA-AES128-GCM-SHA256 TLS_RSA_WITH_RC4_128_SHA", tls.VersionTLS12, tls.VersionTLS12, []uint16{gcm}, "not offered: TLS_RSA_WITH_RC4"},
	} {
		var p Policy
		var c tls.Config
		note, err := p.LimitProtocols(strings.Fields(tt.protocols))
		note2, err2 := p.LimitCiphers(strings.Fields(tt.ciphers))
		p.apply(&c)
		if note += note2; err != nil || err2 != nil || c.MinVersion != tt.lo || c.MaxVersion != tt.hi || !slices.Equal(c.CipherSuites, tt.suites) ||
			!strings.Contains(note, tt.note) || tt.note == "" && note != "" {
			t.Errorf("%q %q: %+v, %q, %v, %v", tt.protocols, tt.ciphers, p, note, err, err2)
		}
	}
}
