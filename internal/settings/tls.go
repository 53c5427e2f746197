package settings

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/tlsport"
)

// TLS configures the encryption of a client port.
type TLS struct {
	Enabled         bool
	AllowPlain      bool // accept plaintext from all addresses
	AllowLocalPlain bool // always accept plaintext from this machine, for probes and scripts
	tlsport.Files

	Origin string // the setting that names the certificate, with its source
}

// Check returns an error if TLS is enabled, and its files cannot be used.
func (t TLS) Check() error {
	if !t.Enabled {
		return nil
	}
	if err := t.Files.Check(); err != nil {
		return fmt.Errorf("%s asks for TLS, which cannot be provided: %w", t.Origin, err)
	}
	return nil
}

// origin names the first of the settings that is set, with its source.
func (r *reader) origin(keys ...string) string {
	key := r.firstSet(keys...)
	_, source, _ := r.p.Lookup(key)
	return key + " (" + source + ")"
}

// httpTLS reads Spring's server.ssl settings, which Nacos uses.
// As in Spring, a certificate alone enables TLS.
func (r *reader) httpTLS() TLS {
	clientAuth := strings.ToLower(r.string(keySSLClientAuth))
	need := clientAuth != "none" && clientAuth != "want" // an invalid value must not open the port
	hasCertificate := slices.ContainsFunc([]string{keySSLCert, keySSLKey, keySSLStore, keySSLBundle}, r.isSet)
	if !r.boolOr(keySSL, hasCertificate || need) {
		if need {
			r.warn(keySSLClientAuth, "has no effect, because "+keySSL+" is false")
		}
		for _, k := range keys { // turned off on purpose, so the rest needs no warning
			if r.isSet(keySSL) && strings.HasPrefix(k.Name, "server.ssl.") {
				r.p.markRead(k.Name)
			}
		}
		return TLS{AllowPlain: true}
	}
	t := TLS{
		Enabled: true, AllowPlain: r.bool(keySSLPlain), AllowLocalPlain: true,
		Files: r.httpFiles(clientAuth), Origin: r.origin(keySSLBundle, keySSLStore, keySSLCert),
	}
	if need && t.AllowPlain {
		r.warn(keySSLPlain, "lets clients without a certificate in, over plain HTTP")
	}
	return t
}

// sslKeys names the settings of the HTTP port's certificates: server.ssl.*, or those of a bundle.
type sslKeys struct {
	cert, key                                string
	store, storePassword, alias, keyPassword string
	trustCert, trustStore, trustPassword     string
	protocols, ciphers                       string
}

func (r *reader) sslKeys() sslKeys {
	name := r.string(keySSLBundle)
	if name == "" {
		for _, key := range []string{"server.ssl.key-store-type", "server.ssl.trust-store-type"} {
			r.p.markRead(key) // the content tells the type
		}
		return sslKeys{
			keySSLCert, keySSLKey, keySSLStore, keySSLStorePassword, keySSLAlias, keySSLKeyPassword,
			keySSLTrustCert, keySSLTrustStore, keySSLTrustPassword, keySSLProtocols, keySSLCiphers,
		}
	}
	pem, jks := "spring.ssl.bundle.pem."+name+".", "spring.ssl.bundle.jks."+name+"."
	used := pem
	if r.isSet(jks + "keystore.location") {
		used = jks
	}
	for _, key := range []string{"keystore.type", "truststore.type", "reload-on-update"} {
		r.p.markRead(used + key) // files are always reloaded
	}
	// Spring ignores server.ssl.ciphers beside a bundle. Applying them errs on the safe side.
	return sslKeys{
		cert:          pem + "keystore.certificate",
		key:           pem + "keystore.private-key",
		store:         jks + "keystore.location",
		storePassword: jks + "keystore.password",
		alias:         jks + "key.alias",
		keyPassword:   jks + "key.password",
		trustCert:     pem + "truststore.certificate",
		trustStore:    jks + "truststore.location",
		trustPassword: jks + "truststore.password",
		protocols:     r.either(used+"options.enabled-protocols", keySSLProtocols),
		ciphers:       r.either(used+"options.ciphers", keySSLCiphers),
	}
}

func (r *reader) httpFiles(clientAuth string) tlsport.Files {
	k := r.sslKeys()
	f := tlsport.Files{
		Cert: r.file(k.cert), Key: r.file(k.key), Policy: r.tlsPolicy(k.protocols, k.ciphers),
		KeyStore: r.file(k.store), KeyStorePassword: r.string(k.storePassword), KeyAlias: r.string(k.alias),
		KeyPassword: r.string(k.keyPassword),
	}
	if f.KeyStore == "" && (f.Cert == "" || f.Key == "") {
		r.problem(r.firstSet(keySSLBundle, keySSL, keySSLStore, keySSLCert, keySSLKey, keySSLClientAuth),
			"needs certificates: set "+k.cert+" and "+k.key+", or "+k.store)
	}
	trust, password := r.file(r.either(k.trustCert, k.trustStore)), r.string(k.trustPassword)
	noTrust := "needs trusted CA certificates: set " + k.trustCert + " or " + k.trustStore
	switch {
	case clientAuth == "none":
	case clientAuth != "want" && clientAuth != "need":
		r.problem(keySSLClientAuth, "is not one of none, want and need")
	case trust != "":
		f.ClientCA, f.ClientCAPassword, f.OptionalClient = trust, password, clientAuth == "want"
	case clientAuth == "want":
		r.warn(keySSLClientAuth, noTrust)
	default:
		r.problem(keySSLClientAuth, noTrust)
	}
	return f
}

func needsCertificate(clientAuth string) bool { return strings.EqualFold(clientAuth, "need") }

// grpcTLS reads the settings of Nacos 2.2 and later. Unlike in Nacos, plaintext from other machines is
// no way around TLS on this port, or around the client certificates of the HTTP port, unless it is asked for.
func (r *reader) grpcTLS(http TLS) TLS {
	t := TLS{Enabled: r.bool(keyTLS), AllowPlain: r.bool(keyTLSPlain), AllowLocalPlain: r.p.Value(keyTLSPlain) == ""}
	mutual := r.bool(keyTLSMutual)
	httpIsMutual := http.Enabled && needsCertificate(r.p.Value(keySSLClientAuth))
	switch {
	case !httpIsMutual, t.Enabled && mutual:
	case t.Enabled, t.AllowPlain:
		r.warn(keySSLClientAuth, "does not apply to gRPC: to require certificates there too, see docs/authentication.md#tls")
	default:
		r.warn(keySSLClientAuth, "closes gRPC to other machines: for 2.x clients, set "+keyTLS+"=true, or accept plaintext with "+keyTLSPlain+"=true")
	}
	if !t.Enabled {
		asksForTLS := mutual || r.isSet(keyTLSCert) || (isFalse(r.p.Value(keyTLSPlain)) && !httpIsMutual)
		if asksForTLS {
			r.warn(r.firstSet(keyTLSCert, keyTLSMutual, keyTLSPlain), "has no effect: gRPC is not encrypted unless "+keyTLS+" is true")
		}
		t.AllowPlain = t.AllowPlain || !httpIsMutual
		return t
	}
	t.Origin = r.origin(keyTLSCert)
	t.Files = tlsport.Files{
		Cert: r.file(keyTLSCert), Key: r.file(keyTLSKey),
		Policy: r.tlsPolicy(keyTLSProtocols, keyTLSCiphers), NextProtos: []string{"h2"},
	}
	if t.Cert == "" || t.Key == "" {
		r.problem(keyTLS, "needs certificates: set "+keyTLSCert+" and "+keyTLSKey)
	}
	if mutual {
		t.ClientCA, t.AnyClient = r.file(keyTLSClientCA), r.bool(keyTLSTrustAll)
		if t.ClientCA == "" && !t.AnyClient {
			r.problem(keyTLSMutual, "needs trusted CA certificates: set "+keyTLSClientCA)
		}
		if !httpIsMutual && !r.p.AuthEnabled() {
			r.warn(keyTLSMutual, "does not apply to HTTP, which serves the same data without a login: set "+keySSLClientAuth+"=need too")
		}
		if t.AllowPlain {
			r.warn(keyTLSMutual, "does not stop clients without TLS: once all have their certificates, remove "+keyTLSPlain)
		}
	}
	return t
}

// tlsPolicy reads the lists of protocol versions and cipher suites.
func (r *reader) tlsPolicy(protocolsKey, ciphersKey string) (p tlsport.Policy) {
	apply := func(key string, limit func([]string) (string, error)) {
		if note, err := limit(r.list(key)); err != nil {
			r.problem(key, err.Error())
		} else if note != "" {
			r.warn(key, note)
		}
	}
	apply(protocolsKey, p.LimitProtocols)
	apply(ciphersKey, p.LimitCiphers)
	return p
}

// file reads a file path, with or without one of Spring's prefixes. A relative path is resolved
// against the home directory, because the server may be started from anywhere. conf/ stands for
// the class path.
func (r *reader) file(key string) string {
	name := r.string(key)
	if strings.Contains(name, "-----BEGIN") || strings.HasPrefix(name, "base64:") {
		r.addError(&Error{Key: key, Value: "(not shown)", Problem: "is not a path: put the content into a file"})
		return ""
	}
	if resource, ok := strings.CutPrefix(name, "classpath:"); ok {
		return filepath.Join(r.home, "conf", resource)
	}
	name = strings.TrimPrefix(name, "file:")
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(r.home, name)
}
