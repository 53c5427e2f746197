package tlsport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"nactor/internal/tlsport/tlsporttest"
)

// testdata/generate.sh makes the files with keytool and openssl, and records how Java reads them.
func TestStoresAreReadAsInJava(t *testing.T) {
	names := func(certs []*x509.Certificate) (out []string) {
		for _, c := range certs {
			out = append(out, c.Subject.CommonName)
		}
		return out
	}
	for line := range strings.Lines(string(fixture(t, "java.txt"))) {
		v := strings.Split(strings.TrimSpace(line), "|")
		data, wantChain, wantTrusted := fixture(t, v[0]), strings.Fields(v[4]), strings.Fields(v[5])
		if len(wantChain) > 0 {
			cert, err := Files{KeyStorePassword: v[1], KeyAlias: v[2], KeyPassword: v[3]}.serverKey(data)
			chain, _ := x509.ParseCertificates(slices.Concat(cert.Certificate...))
			if got := names(chain); err != nil || !slices.Equal(got, wantChain) {
				t.Errorf("%s serves %q, %v", v, got, err)
			}
		}
		trusted, err := trustedIn(data, v[1])
		if got := slices.Compact(slices.Sorted(slices.Values(names(trusted)))); err != nil || !slices.Equal(got, wantTrusted) {
			t.Errorf("%s trusts %q, %v", v, got, err)
		}
	}
}

func fixture(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Neither keytool nor openssl puts another certificate before that of the key, but other programs do.
func TestCertificateOfTheKeyComesLast(t *testing.T) {
	bags, err := readBags(fixture(t, "chain.p12"), "changeit")
	if err != nil {
		t.Fatal(err)
	}
	slices.Reverse(bags)
	certs, err := certBags(bags)
	if err != nil || certs[0].cert.Subject.CommonName != "root" {
		t.Fatal(certs, err)
	}
	if chain := chainOf(bags[0].leaf(certs), certs); len(chain) != 3 || chain[0].Subject.CommonName != "server" {
		t.Errorf("%d certificates, starting with %s", len(chain), chain[0].Subject)
	}
}

func TestStoreErrorsNameTheCause(t *testing.T) {
	store := func(name, password string) Files {
		return Files{KeyStore: filepath.Join("testdata", name), KeyStorePassword: password}
	}
	trust := func(name, password string) Files {
		f := store("chain.p12", "changeit")
		f.ClientCA, f.ClientCAPassword = filepath.Join("testdata", name), password
		return f
	}
	for want, f := range map[string]Files{
		"chain.p12: the password is wrong":        store("chain.p12", "x"),
		"two-keys.jks: the password is wrong":     store("two-keys.jks", "x"),
		`the key "server": the password is wrong`: store("key-password.p12", "changeit"),
		"it has no private key":                   store("trust.p12", "changeit"),
		"JCEKS is not supported":                  store("store.jceks", "changeit"),
		`there are ["other" "server"]`:            {KeyStore: "testdata/two-keys.jks", KeyStorePassword: "changeit", KeyAlias: "c"},
		"not marked as trusted":                   trust("unmarked.p12", "changeit"),
		"no password is set":                      trust("trust.p12", ""),
		"trust store: the password is wrong":      trust("plain-trust.p12", "x"),
	} {
		if err := f.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	for _, name := range []string{"two-keys.jks", "plain-trust.p12"} {
		data := fixture(t, name)
		for n := range data {
			if _, err := parseKeyStore(data[:n], ""); err == nil {
				t.Fatalf("%s is accepted with %d of %d bytes", name, n, len(data))
			}
		}
	}
}

func TestUnusedJKSCertificateIsNotParsed(t *testing.T) {
	data := fixture(t, "two-keys.jks")
	store, err := parseKeyStore(data, "")
	if err != nil {
		t.Fatal(err)
	}
	data[bytes.Index(data, store.keys[0].chain[0])] = 0 // of the key "other"
	if _, err := (Files{KeyAlias: "server", KeyPassword: "changeit"}).serverKey(data); err != nil {
		t.Error(err)
	}
	if _, err := (Files{KeyAlias: "other", KeyPassword: "changeit"}).serverKey(data); err == nil {
		t.Error("a damaged certificate is served")
	}
}

func TestIssuerInAnotherEncodingIsServed(t *testing.T) {
	bags, err := readBags(fixture(t, "chain.p12"), "changeit")
	certs, err2 := certBags(bags)
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	certs[0].cert.RawIssuer = []byte("another encoding")
	if chain := storeOf(bags, certs).keys[0].chain; len(chain) != 3 {
		t.Errorf("%d certificates", len(chain))
	}
}

// These settings do not work in Java, but have worked here.
func TestLenientKeySettings(t *testing.T) {
	for _, f := range []Files{
		{KeyPassword: "changeit"},
		{KeyStorePassword: "changeit", KeyPassword: "ignored"},
		{KeyStorePassword: "changeit", KeyAlias: "ignored"},
	} {
		if _, err := f.serverKey(fixture(t, "chain.p12")); err != nil {
			t.Errorf("%+v: %v", f, err)
		}
	}
}

func TestTrustStoreAdmitsClients(t *testing.T) {
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	server, serverKey := ca.Issue(t, "server")
	client, clientKey := ca.Issue(t, "client")
	stranger, strangerKey := ca.Issue(t, "stranger")
	f := Files{KeyStore: filepath.Join(dir, "key.p12"), ClientCA: filepath.Join(dir, "trust.p12"), ClientCAPassword: "secret"}
	keys, err1 := pkcs12.LegacyDES.Encode(serverKey, server, nil, "")
	trusted, err2 := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{client}, "secret")
	if err := errors.Join(err1, err2, os.WriteFile(f.KeyStore, keys, 0o600), os.WriteFile(f.ClientCA, trusted, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, f.OptionalClient = range []bool{false, true} {
		addr := echo(t, f, false)
		for i, cert := range []tls.Certificate{
			{Certificate: [][]byte{client.Raw}, PrivateKey: clientKey}, {}, {Certificate: [][]byte{stranger.Raw}, PrivateKey: strangerKey},
		} {
			got, err := roundTrip(tls.Dial("tcp", addr, &tls.Config{
				RootCAs:              ca.Pool(),
				GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
			}))
			if (got == "hello\n") != (i == 0 || i == 1 && f.OptionalClient) {
				t.Errorf("optional %t, client %d: %q, %v", f.OptionalClient, i, got, err)
			}
		}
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
