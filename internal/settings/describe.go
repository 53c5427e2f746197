package settings

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// shareable are the settings without a default whose values a bug report may show. A setting that has
// a default is no secret, and all others are hidden, so a new secret needs no entry anywhere.
var shareable = []string{
	keyAddress, keyConsolePort, keyHidden, keyIP, keyServerIP, keyPreferred, keyIgnored, keyTomcatMaxConns,
	keyPlatform, keyPlatform22, keyLimits, keyTrustedHosts, KeyAllowedNetworks, keyLDAPCA, keyOIDCIssuer, keyOIDCExternalURL,
	keySSL, keySSLCert, keySSLStore, keySSLBundle, keySSLTrustCert, keySSLTrustStore, keySSLProtocols, keySSLCiphers,
	keyTLSPlain, keyTLSProtocols, keyTLSCiphers, keyMembers, keyLookup, keyAddressDomain, keyJoin,
	keyWebhookFormat, keyWebhookKinds, keyWebhookNamespaces, keyWebhookConsoleURL, keyLogLevelNaming, keyLogLevelRaft, keyLogLevelPush,
}

// LoadProperties reads the settings without validating them.
func LoadProperties(o Options) (*Properties, error) {
	p, err := loadProperties(o.Home, o)
	if err == nil {
		(&reader{p: p}).applyNewNames()
	}
	return p, err
}

// Describe returns the settings that are set, with their sources, for a bug report. It also returns the
// secrets among the values that it hides, so that they can be masked elsewhere.
func (p *Properties) Describe() (text string, secrets []string) {
	var b strings.Builder
	for _, k := range keys {
		shown := k.Default != "" || slices.Contains(shareable, k.Name)
		for _, name := range slices.Concat(namesOf(k.Name), indexedDBNames(k.Name)) {
			raw, source, ok := p.Lookup(name)
			if !ok {
				continue
			}
			value, _ := p.value(name) // "" if a reference is broken, which doctor reports
			if secretKey.MatchString(name) {
				secrets = append(secrets, value)
			}
			if !shown || secretKey.MatchString(name) {
				raw = "(hidden)"
			}
			fmt.Fprintf(&b, "%s = %s  # %s\n", name, raw, source) // not expanded: it may refer to a secret
		}
	}
	return b.String(), secrets
}

// indexedDBNames returns the names of a setting for the first ten database servers.
func indexedDBNames(key string) (names []string) {
	for i := range 10 {
		if name := key + "." + strconv.Itoa(i); isIndexedDBKey(name) {
			names = append(names, name)
		}
	}
	return names
}
