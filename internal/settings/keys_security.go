package settings

import "nactor/internal/auth/oidc"

const (
	keyAuth            = "nacos.core.auth.enabled"
	keyAdminAuth       = "nacos.core.auth.admin.enabled"
	keyConsoleAuth     = "nacos.core.auth.console.enabled"
	keyAuthType        = "nacos.core.auth.system.type"
	keyTokenSecret     = "nacos.core.auth.plugin.nacos.token.secret.key"
	keyTokenSecret20   = "nacos.core.auth.default.token.secret.key"
	keyOwnTokenSecret  = "nactor.auth.token-key"
	keyTokenTTL        = "nacos.core.auth.plugin.nacos.token.expire.seconds"
	keyTokenTTL20      = "nacos.core.auth.default.token.expire.seconds"
	keyIdentityHeader  = "nacos.core.auth.server.identity.key"
	keyIdentityValue   = "nacos.core.auth.server.identity.value"
	keyAdminPassword   = "nactor.auth.admin-password"
	keyTrusted         = "nactor.auth.trusted-networks"
	keyTrustedHosts    = "nactor.auth.trusted-hosts"
	keyLDAPURL         = "nacos.core.auth.ldap.url"
	keyLDAPBaseDN      = "nacos.core.auth.ldap.basedc"
	keyLDAPBindDN      = "nacos.core.auth.ldap.userDn"
	keyLDAPPassword    = "nacos.core.auth.ldap.password"
	keyLDAPAttribute   = "nacos.core.auth.ldap.filter.prefix"
	keyLDAPCase        = "nacos.core.auth.ldap.case.sensitive"
	keyLDAPTimeout     = "nacos.core.auth.ldap.timeout"
	keyLDAPStartTLS    = "nactor.auth.ldap.start-tls"
	keyLDAPCA          = "nactor.auth.ldap.ca-file"
	keyOIDCIssuer      = "nacos.core.auth.plugin.oidc.issuer-uri"
	keyOIDCClientID    = "nacos.core.auth.plugin.oidc.client-id"
	keyOIDCSecret      = "nacos.core.auth.plugin.oidc.client-secret"
	keyOIDCScope       = "nacos.core.auth.plugin.oidc.scope"
	keyOIDCUsername    = "nacos.core.auth.plugin.oidc.username-claim"
	keyOIDCRoles       = "nacos.core.auth.plugin.oidc.roles-claim"
	keyOIDCAdminRole   = "nacos.core.auth.plugin.oidc.admin-role"
	keyOIDCKeysTTL     = "nacos.core.auth.plugin.oidc.jwks-cache-ttl-seconds"
	keyOIDCExternalURL = "nactor.auth.oidc.external-url"
)

// KeyManagementAuth is the setting of [Access.Management].
const KeyManagementAuth = "nactor.auth.protect-management"

// KeyAllowedNetworks is the setting of [Access.Allowed].
const KeyAllowedNetworks = "nactor.auth.allowed-networks"

const defaultTokenTTL = "18000"

func authKeys(c *Config) []Key {
	return []Key{
		{
			Name: keyAuth, Default: "false",
			Description: "true: require [authentication](authentication.md). Unset: [serve only private networks](authentication.md#protected-mode). " +
				"If the file turns authentication on, an environment variable cannot turn it off. [Settings of Nacos 3](authentication.md#settings-of-nacos-3) need a value.",
		},
		{
			Name: keyAdminAuth, Default: "false",
			Description: "true: like `nactor.auth.protect-management`. An explicit false leaves `/v3/admin` open while another setting protects management.",
		},
		{Name: keyConsoleAuth, Default: "false", Description: "Like `nacos.core.auth.admin.enabled`, for `/v3/console`."},
		{
			Name: KeyManagementAuth, Default: "false",
			Description: "true: require a login for [the console and the management APIs](authentication.md#protect-only-management), " +
				"but not from applications, as Nacos 3 does.",
		},
		{
			Name: keyAuthType, Default: "nacos",
			Description: "`ldap`: also log in [LDAP users](authentication.md#ldap). `oidc`: also log in with [OpenID " +
				"Connect](authentication.md#openid-connect-sso).",
		},
		{
			Name: keyTokenSecret,
			Description: "Key that signs tokens: base64 of at least 32 bytes, the same on all nodes. `nactor secret` " +
				"generates one.",
		},
		{
			Name: keyTokenSecret20,
			Description: "Name of the token key before Nacos 2.1. If both names are set, this setting holds the key of " +
				"the cluster's Java nodes.",
		},
		{
			Name: keyOwnTokenSecret,
			Description: "Token key that takes precedence over both of Nacos's token key settings. Nacos ignores it, so you can " +
				"add it while Nacos 2.1 or later still runs with a publicly known key.",
		},
		{Name: keyTokenTTL, Default: defaultTokenTTL, Description: "Token lifetime, in seconds."},
		{
			Name: keyTokenTTL20, Default: defaultTokenTTL,
			Description: "Name of the token lifetime before Nacos 2.1.",
		},
		{
			Name: keyIdentityHeader,
			Description: "Header with which the cluster's Java nodes authenticate each other. Needed only in a mixed " +
				"cluster.",
		},
		{Name: keyIdentityValue, Description: "Value of the server identity header."},
		{
			Name:        keyAdminPassword,
			Description: "Initial password of the first administrator, `nacos`. Used only while there is no administrator.",
		},
		{
			Name: KeyAllowedNetworks,
			Description: "Public addresses and networks, such as `203.0.113.0/24`, that [protected mode](authentication.md#protected-mode) and DNS " +
				"serve like private ones. They do not become administrators. A value, or `none`, keeps protected mode on with `nacos.core.auth.enabled=false`.",
		},
		{
			Name: keyTrusted, Default: "127.0.0.1,::1",
			Description: "Addresses and networks that may perform admin operations without a token while authentication is " +
				"off. `none`: no address. Unset: on Linux, only root and the server's user are trusted.",
		},
		{
			Name: keyTrustedHosts,
			Description: "Host names, besides `localhost` and IP addresses, that callers in `nactor.auth.trusted-networks` " +
				"and browsers on the server's machine may use in the URL.",
		},
		{
			Name: keyLDAPURL, Default: "ldap://localhost:389",
			Description: "URL of the LDAP server, `ldap://` or `ldaps://`.",
		},
		{Name: keyLDAPBaseDN, Default: "dc=example,dc=org", Description: "DN below which users are searched."},
		{
			Name: keyLDAPBindDN,
			Description: "DN of the account that searches; empty to search anonymously. With `{0}` for the username: the " +
				"DN of each user, without a search.",
		},
		{Name: keyLDAPPassword, Description: "Password of the account that searches."},
		{Name: keyLDAPAttribute, Default: "uid", Description: "Attribute that holds the username."},
		{Name: keyLDAPCase, Default: "true", Description: "false: convert LDAP usernames to lower case."},
		{Name: keyLDAPTimeout, Default: "3000", Description: "Timeout of an LDAP login, in ms."},
		{Name: keyLDAPStartTLS, Default: "false", Description: "true: require StartTLS on `ldap://` connections."},
		{
			Name: keyLDAPCA,
			Description: "PEM file with the CAs that the LDAP server's certificate is verified against. Empty: the " +
				"system's CAs.",
		},
		{Name: keyOIDCIssuer, Description: "Issuer of the OpenID Connect provider, exactly as in its tokens."},
		{Name: keyOIDCClientID, Description: "ID under which this server is registered with the provider."},
		{Name: keyOIDCSecret, Description: "Client secret that belongs to the client ID. Empty for a public client."},
		{Name: keyOIDCScope, Default: "openid profile email", Description: "Scopes that a login requests."},
		{
			Name: keyOIDCUsername, Default: "preferred_username",
			Description: "Claim with the display name. If a token lacks that claim: `preferred_username`, `email` or `sub`.",
		},
		{
			Name: keyOIDCRoles, Default: oidc.DefaultRolesClaim,
			Description: "Claim with the roles, or a dotted path to it. The default falls back to `realm_access.roles`, " +
				"the client's roles in `resource_access`, and `groups`.",
		},
		{Name: keyOIDCAdminRole, Default: "nacos-admin", Description: "Role in the roles claim that makes a user an administrator."},
		{
			Name: keyOIDCKeysTTL, Default: "3600",
			Description: "How long the provider's keys are cached. A new key is fetched at once.",
		},
		{
			Name: keyOIDCExternalURL,
			Description: "URL of the console in users' browsers, such as `https://nacos.example.org/nacos/`. Empty: the " +
				"URL at which the login begins.",
		},
	}
}

const (
	keySSL              = "server.ssl.enabled"
	keySSLCert          = "server.ssl.certificate"
	keySSLKey           = "server.ssl.certificate-private-key"
	keySSLStore         = "server.ssl.key-store"
	keySSLStorePassword = "server.ssl.key-store-password"
	keySSLAlias         = "server.ssl.key-alias"
	keySSLKeyPassword   = "server.ssl.key-password"
	keySSLBundle        = "server.ssl.bundle"
	keySSLClientAuth    = "server.ssl.client-auth"
	keySSLTrustCert     = "server.ssl.trust-certificate"
	keySSLTrustStore    = "server.ssl.trust-store"
	keySSLTrustPassword = "server.ssl.trust-store-password"
	keySSLProtocols     = "server.ssl.enabled-protocols"
	keySSLCiphers       = "server.ssl.ciphers"
	keySSLPlain         = "nactor.ssl.plain"
	keyTLS              = "nacos.remote.server.rpc.tls.enableTls"
	keyTLSPlain         = "nacos.remote.server.rpc.tls.compatibility"
	keyTLSCert          = "nacos.remote.server.rpc.tls.certChainFile"
	keyTLSKey           = "nacos.remote.server.rpc.tls.certPrivateKey"
	keyTLSMutual        = "nacos.remote.server.rpc.tls.mutualAuthEnable"
	keyTLSClientCA      = "nacos.remote.server.rpc.tls.trustCollectionCertFile"
	keyTLSTrustAll      = "nacos.remote.server.rpc.tls.trustAll"
	keyTLSProtocols     = "nacos.remote.server.rpc.tls.protocols"
	keyTLSCiphers       = "nacos.remote.server.rpc.tls.ciphers"
)

func tlsKeys(c *Config) []Key {
	return []Key{
		{
			Name: keySSL,
			Description: "true: enable HTTPS; plain HTTP then works only from this machine. Empty: true if " +
				"a certificate is set.",
		},
		{
			Name: keySSLCert,
			Description: "PEM file with the HTTPS certificate chain. Relative paths start at the home directory, and " +
				"`classpath:` at `conf/`.",
		},
		{Name: keySSLKey, Description: "PEM file with the unencrypted HTTPS private key."},
		{
			Name:        keySSLStore,
			Description: "PKCS12 or JKS key store with the certificate and key, instead of the two PEM files.",
		},
		{Name: keySSLStorePassword, Description: "Password of the key store."},
		{Name: keySSLAlias, Description: "Alias of the key, if the key store has several."},
		{
			Name:        keySSLKeyPassword,
			Description: "Password of the key in the key store. Empty: the password of the key store.",
		},
		{
			Name: keySSLBundle,
			Description: "Name of an SSL bundle under `spring.ssl.bundle.pem` or `spring.ssl.bundle.jks`, instead of the " +
				"files set here.",
		},
		{
			Name: keySSLClientAuth, Default: "none",
			Description: "`need`: mutual TLS; HTTP clients on other machines need a certificate. `want`: verify a " +
				"certificate if the client has one.",
		},
		{
			Name:        keySSLTrustCert,
			Description: "PEM file with the CA certificates that client certificates are verified against.",
		},
		{Name: keySSLTrustStore, Description: "PKCS12 or JKS trust store, instead of the PEM file."},
		{Name: keySSLTrustPassword, Description: "Password of the trust store."},
		{Name: keySSLProtocols, Description: "`TLSv1.2` or `TLSv1.3`. Empty: both."},
		{
			Name: keySSLCiphers,
			Description: "Comma-separated cipher suites, by IANA or OpenSSL name. Either all suites of TLS 1.3 are " +
				"offered, or none. Empty: Go's defaults.",
		},
		{
			Name: keySSLPlain, Default: "false",
			Description: "true: also accept plain HTTP from any address, on the same port.",
		},
		{Name: keyTLS, Default: "false", Description: "true: enable TLS for gRPC."},
		{
			Name: keyTLSPlain,
			Description: "true: accept plaintext gRPC although gRPC has TLS, or HTTP needs client certificates. " +
				"Unset: accept it only over loopback. false: accept none.",
		},
		{Name: keyTLSCert, Description: "PEM file with the gRPC certificate chain."},
		{Name: keyTLSKey, Description: "PEM file with the unencrypted gRPC private key."},
		{Name: keyTLSMutual, Default: "false", Description: "true: mutual TLS; 2.x clients need a certificate."},
		{
			Name:        keyTLSClientCA,
			Description: "PEM file with the CA certificates that client certificates are verified against.",
		},
		{Name: keyTLSTrustAll, Default: "false", Description: "true: accept any client certificate."},
		{Name: keyTLSProtocols, Description: "Like `server.ssl.enabled-protocols`, for gRPC."},
		{Name: keyTLSCiphers, Description: "Like `server.ssl.ciphers`, for gRPC."},
	}
}
