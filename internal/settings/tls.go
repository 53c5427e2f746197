package settings

import (
	"path/filepath"
	"strings"

	"nactor/internal/tlsport"
)

// TLS configures the encryption of a client port.
type TLS struct {
	Enabled         bool
	AllowPlain      bool // also accept plaintext connections
	AllowLocalPlain bool // always accept plaintext from this machine, for probes and scripts
	tlsport.Files
}

// httpTLS reads Spring's server.ssl settings, which Nacos uses.
func (r *reader) httpTLS() TLS {
	t := TLS{Enabled: r.bool(keySSL, false), AllowPlain: r.bool(keySSLPlain, false), AllowLocalPlain: true, Files: tlsport.Files{
		Cert: r.file(keySSLCert), Key: r.file(keySSLKey), KeyStore: r.file(keySSLStore), KeyStorePassword: r.string(keySSLStorePassword, ""),
	}}
	if t.Enabled && t.KeyStore == "" && (t.Cert == "" || t.Key == "") {
		r.problem(keySSL, "needs certificates: set "+keySSLCert+" and "+keySSLKey+", or "+keySSLStore)
	}
	return t
}

// grpcTLS reads the settings of Nacos 2.2 and later.
func (r *reader) grpcTLS() TLS {
	t := TLS{Enabled: r.bool(keyTLS, false), AllowPlain: r.bool(keyTLSPlain, true), Files: tlsport.Files{
		Cert: r.file(keyTLSCert), Key: r.file(keyTLSKey), NextProtos: []string{"h2"},
	}}
	if r.bool(keyTLSMutual, false) {
		t.ClientCA, t.AnyClient = r.file(keyTLSClientCA), r.bool(keyTLSTrustAll, false)
		if t.Enabled && t.ClientCA == "" && !t.AnyClient {
			r.problem(keyTLSMutual, "needs trusted CA certificates: set "+keyTLSClientCA)
		}
	}
	if t.Enabled && (t.Cert == "" || t.Key == "") {
		r.problem(keyTLS, "needs certificates: set "+keyTLSCert+" and "+keyTLSKey)
	}
	return t
}

// file reads a file path, with or without Spring's file: prefix. A relative path is resolved
// against the home directory, because the server may be started from anywhere.
func (r *reader) file(key string) string {
	name := strings.TrimPrefix(r.string(key, ""), "file:")
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(r.home, name)
}
