package settings

// Key is a property that this version reads.
type Key struct {
	Name        string
	Default     string
	Description string // Markdown, as in docs/settings.md
}

// The property keys. Settings that Nacos has keep its keys. Those that Nacos takes as Java system
// properties (-Dnacos.standalone) are set with --set or the environment.
const (
	keyPort             = "server.port"
	keyMainPort         = "nacos.server.main.port"
	keyAddress          = "server.address"
	keyContextPath      = "server.servlet.contextPath"
	keyContextPath2     = "server.servlet.context-path"
	keyContextPath3     = "nacos.server.contextPath"
	keyConsole          = "nacos.console.ui.enabled"
	keyConsolePort      = "nactor.http.console-port"
	keyAdminAuth        = "nacos.core.auth.admin.enabled"
	keyConsoleAuth      = "nacos.core.auth.console.enabled"
	keyDeployment       = "nacos.deployment.type"
	keyExposed          = "management.endpoints.web.exposure.include"
	keyHidden           = "management.endpoints.web.exposure.exclude"
	keyIP               = "nacos.inetutils.ip-address"
	keyServerIP         = "nacos.server.ip"
	keyPreferHostname   = "nacos.inetutils.prefer-hostname-over-ip"
	keyPreferred        = "nacos.inetutils.preferred-networks"
	keyIgnored          = "nacos.inetutils.ignored-interfaces"
	keySiteLocal        = "nacos.inetutils.use-only-site-local-interfaces"
	keyStandalone       = "nacos.standalone"
	keyEmbedded         = "embeddedStorage"
	keyPlatform         = "spring.datasource.platform"
	keyPlatform22       = "spring.sql.init.platform"
	keyDBNum            = "db.num"
	keyDBURL            = "db.url" // this and the next two also with .0, .1, …
	keyDBUser           = "db.user"
	keyDBPassword       = "db.password"
	keyDBPoolTimeout    = "db.pool.config.connectionTimeout"
	keyDBPoolMax        = "db.pool.config.maximumPoolSize"
	keyDBPoolIdle       = "db.pool.config.minimumIdle"
	keyDBPoolIdleTime   = "db.pool.config.idleTimeout"
	keyDBPoolLifeTime   = "db.pool.config.maxLifetime"
	keyDBPoolInit       = "db.pool.config.connectionInitSql"
	keyDBRepair         = "nactor.db.repair"
	keyMembers          = "nacos.member.list"
	keyLookup           = "nacos.core.member.lookup.type"
	keyAddressDomain    = "address.server.domain"
	keyAddressPort      = "address.server.port"
	keyAddressURL       = "address.server.url"
	keyFunctions        = "nacos.functionMode"
	keyRetention        = "nacos.config.retention.days"
	keyLimits           = "isCapacityLimitCheck"
	keyAuth             = "nacos.core.auth.enabled"
	keyAuthType         = "nacos.core.auth.system.type"
	keyTokenSecret      = "nacos.core.auth.plugin.nacos.token.secret.key"
	keyTokenSecret20    = "nacos.core.auth.default.token.secret.key"
	keyTokenTTL         = "nacos.core.auth.plugin.nacos.token.expire.seconds"
	keyTokenTTL20       = "nacos.core.auth.default.token.expire.seconds"
	keyIdentityHeader   = "nacos.core.auth.server.identity.key"
	keyIdentityValue    = "nacos.core.auth.server.identity.value"
	keyAdminPassword    = "nactor.auth.admin-password"
	keyTrusted          = "nactor.auth.trusted-networks"
	keyLDAPURL          = "nacos.core.auth.ldap.url"
	keyLDAPBaseDN       = "nacos.core.auth.ldap.basedc"
	keyLDAPBindDN       = "nacos.core.auth.ldap.userDn"
	keyLDAPPassword     = "nacos.core.auth.ldap.password"
	keyLDAPAttribute    = "nacos.core.auth.ldap.filter.prefix"
	keyLDAPCase         = "nacos.core.auth.ldap.case.sensitive"
	keyLDAPTimeout      = "nacos.core.auth.ldap.timeout"
	keyLDAPStartTLS     = "nactor.auth.ldap.start-tls"
	keyLDAPCA           = "nactor.auth.ldap.ca-file"
	keyOIDCIssuer       = "nacos.core.auth.plugin.oidc.issuer-uri"
	keyOIDCClientID     = "nacos.core.auth.plugin.oidc.client-id"
	keyOIDCSecret       = "nacos.core.auth.plugin.oidc.client-secret"
	keyOIDCScope        = "nacos.core.auth.plugin.oidc.scope"
	keyOIDCUsername     = "nacos.core.auth.plugin.oidc.username-claim"
	keyOIDCRoles        = "nacos.core.auth.plugin.oidc.roles-claim"
	keyOIDCAdminRole    = "nacos.core.auth.plugin.oidc.admin-role"
	keyOIDCKeysTTL      = "nacos.core.auth.plugin.oidc.jwks-cache-ttl-seconds"
	keyOIDCExternalURL  = "nactor.auth.oidc.external-url"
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
	keyExpireInstance   = "nacos.naming.expireInstance"
	keyEmptyService     = "nacos.naming.clean.empty-service.expired-time"
	keyMaxInstances     = "nactor.limit.instances-per-service"
	keyPushDelay        = "nacos.naming.push.pushTaskDelay"
	keyAsVersion        = "nactor.as-version"
	keyMinAcks          = "nactor.replication.min-acks"
	keyClusterKey       = "nactor.cluster.key"
	keyEncryptKey       = "nactor.cluster.encrypt-key"
	keyJoin             = "nactor.cluster.join"
	keyDeadServer       = "nactor.store.dead-server-timeout"
	keyStoreMinFree     = "nactor.store.min-free"
	keyGRPCMaxMessage   = "nacos.remote.server.grpc.maxinbound.message.size"
	keyGRPCMaxClients   = "nactor.grpc.max-clients"
	keyGRPCMaxPerIP     = "nactor.grpc.max-clients-per-ip"
	keyConfigPatterns   = "nacos.config.fuzzy.watch.max.pattern.count"
	keyConfigMatches    = "nacos.config.fuzzy.watch.max.pattern.match.config.count"
	keyServicePatterns  = "nacos.naming.fuzzy.watch.max.pattern.count"
	keyServiceMatches   = "nacos.naming.fuzzy.watch.max.pattern.match.service.count"
	keyCheckThisHost    = "nactor.check.this-host"
	keyPushTrusted      = "nactor.push.trusted-networks"
	keyHTTPMaxConns     = "nactor.http.max-connections"
	keyHTTPMaxPerIP     = "nactor.http.max-connections-per-ip"
	keyTomcatMaxConns   = "server.tomcat.max-connections"
	keyMaxHeader        = "server.max-http-header-size"
	keyMaxBody          = "server.tomcat.max-http-form-post-size"
	keyMaxContent       = "maxContent"
	keyMaxMetadata      = "nacos.naming.service.metadata.length"
	keyStoreSnapshot    = "nactor.store.snapshot-threshold"
	keyUpgradeFrom1X    = "nacos.core.support.upgrade.from.1x"
	keyUpgradeCheck     = "nactor.upgrade.check-interval"
	keyDoubleWrite      = "nactor.double-write.delay"
	keyLogLevel         = "nactor.log.level"
	keyLogLevelNaming   = "nactor.log.level.naming"
	keyLogLevelRaft     = "nactor.log.level.raft"
	keyLogLevelPush     = "nactor.log.level.push"
	keyLogMaxSize       = "nactor.log.max-size-mb"
	keyLogMaxFiles      = "nactor.log.max-files"
)

var keys = []Key{
	{keyPort, "8848", "HTTP port. The [other ports](operations.md#ports) are derived from it. 0: any free ports."},
	{keyMainPort, "8848", "Name of `server.port` since Nacos 3.0."},
	{keyAddress, "", "Listen address. Empty: all addresses."},
	{keyContextPath, ContextPath, "Context path of the API and the console, the same on all nodes; `/` for the root. `/nacos` is always served too."},
	{keyContextPath2, ContextPath, "Alias of `server.servlet.contextPath`."},
	{keyContextPath3, ContextPath, "Name of the context path since Nacos 3.0."},
	{keyConsole, "true", "false: do not serve the web console."},
	{keyConsolePort, "", "A second HTTP port that serves `/v3/console` and `/v3/auth`, as port 8080 of Nacos 3 does. Empty: none."},
	{keyDeployment, "merged", "`server`: do not serve the web console."},
	{keyExposed, "*", "`/actuator/prometheus` is served only if this list has `prometheus` or `*`. A `management.server.port` of its own also turns it off."},
	{keyHidden, "", "`prometheus` or `*`: do not serve `/actuator/prometheus`. `/actuator/health` is always served."},
	{keyIP, "", "IP address or host name that this node advertises to other nodes. Empty: this machine's entry in the member list, or else its first non-loopback address."},
	{keyServerIP, "", "Alias of `nacos.inetutils.ip-address`; takes precedence if both are set."},
	{keyPreferHostname, "false", "true: advertise the host name instead of the IP address."},
	{keyPreferred, "", "Comma-separated address prefixes or regular expressions. The advertised address must match one."},
	{keyIgnored, "", "Comma-separated regular expressions for network interfaces whose addresses are never advertised."},
	{keySiteLocal, "false", "true: advertise only a private address."},
	{keyStandalone, "false", "Same as `-m standalone`. `startup.sh` ignores this setting and needs the flag, or it starts in cluster mode."},
	{keyEmbedded, "false", "Same as `-p embedded`."},
	{keyPlatform, "", "`mysql` (also for MariaDB) or `postgresql`: store namespaces, users and configs in the external database at `db.url`, even with `-p embedded`. See the [database guide](database.md)."},
	{keyPlatform22, "", "Name of `spring.datasource.platform` since Nacos 2.2."},
	{keyDBNum, "1", "Number of database servers with the same data, for failover. The first writable one is used."},
	{keyDBURL, "", "JDBC URL, as in Nacos: `jdbc:mysql://10.0.0.9:3306/nacos?useSSL=false`. For several servers, use `db.url.0`, `db.url.1`, …"},
	{keyDBUser, "", "Database user. Use `db.user.1`, … for servers with a different one."},
	{keyDBPassword, "", "Database password. Use `db.password.1`, … for servers with a different one."},
	{keyDBPoolTimeout, "3000", "Database connect timeout, in ms."},
	{keyDBPoolMax, "20", "Maximum size of the database connection pool."},
	{keyDBPoolIdle, "2", "Idle connections to keep open."},
	{keyDBPoolIdleTime, "600000", "Idle timeout of a connection, in ms. 0: no limit."},
	{keyDBPoolLifeTime, "1800000", "Maximum lifetime of a connection, in ms. 0: no limit."},
	{keyDBPoolInit, "", "SQL statement to run on each new database connection."},
	{keyDBRepair, "false", "Allow the [repairs](database.md#changes-to-the-database) of Nacos's tables that the log suggests."},
	{keyMembers, "", "Cluster member list, `ip:port,ip:port`. Used if there is neither `-c` nor `conf/cluster.conf`."},
	{keyLookup, "", "`address-server`: get the member list from the [address server](clustering.md#address-server). `file`: do not. Empty: use it if there is no other member list."},
	{keyAddressDomain, "", "Host of the address server. There is no default."},
	{keyAddressPort, "8080", "Port of the address server."},
	{keyAddressURL, "", "Path of the member list on the address server. Empty: the context path and `/serverlist`."},
	{keyFunctions, "all", "`naming` or `config`: serve only service discovery or only configuration management. Same as `-f`."},
	{keyRetention, "30", "Retention of the config history, in days."},
	{keyLimits, "", "true: enforce the capacity limits of `/v1/cs/capacity`. Empty: enforced with embedded storage, but not with a database, where Nacos has written limits that it never enforced."},
	{keyAuth, "false", "true: require authentication. See the [security guide](authentication.md)."},
	{keyAdminAuth, "false", "true: require authentication on `/v3/admin` in any case. The v1 and v2 APIs are not affected."},
	{keyConsoleAuth, "false", "The same for `/v3/console`."},
	{keyAuthType, "nacos", "`ldap`: also log in [LDAP users](authentication.md#ldap). `oidc`: also log in with [OpenID Connect](authentication.md#openid-connect-sso)."},
	{keyTokenSecret, "", "Key that signs tokens: base64 of at least 32 bytes, the same on all nodes. `nactor secret` generates one."},
	{keyTokenSecret20, "", "Name of the token key before Nacos 2.1. If both are set, this one is the key of the cluster's Java nodes."},
	{keyTokenTTL, "18000", "Token lifetime, in seconds."},
	{keyTokenTTL20, "18000", "Name of the token lifetime before Nacos 2.1."},
	{keyIdentityHeader, "", "Header with which the cluster's Java nodes authenticate each other. Needed only in a mixed cluster."},
	{keyIdentityValue, "", "Value of the server identity header."},
	{keyAdminPassword, "", "Initial password of the first administrator, `nacos`. Used only while there is no administrator."},
	{keyTrusted, localhostOnly, "Addresses and networks that may perform admin operations without a token while authentication is off. `none`: no address."},
	{keyLDAPURL, "ldap://localhost:389", "URL of the LDAP server, `ldap://` or `ldaps://`."},
	{keyLDAPBaseDN, "dc=example,dc=org", "DN below which users are searched."},
	{keyLDAPBindDN, "", "DN of the account that searches; empty to search anonymously. With `{0}` for the username: the DN of each user, without a search."},
	{keyLDAPPassword, "", "Password of the account that searches."},
	{keyLDAPAttribute, "uid", "Attribute that holds the username."},
	{keyLDAPCase, "true", "false: convert LDAP usernames to lower case."},
	{keyLDAPTimeout, "3000", "Timeout of an LDAP login, in ms."},
	{keyLDAPStartTLS, "false", "true: require StartTLS on `ldap://` connections."},
	{keyLDAPCA, "", "PEM file with the CAs that the LDAP server's certificate is verified against. Empty: the system's."},
	{keyOIDCIssuer, "", "Issuer of the OpenID Connect provider, exactly as in its tokens."},
	{keyOIDCClientID, "", "ID under which this server is registered with the provider."},
	{keyOIDCSecret, "", "Secret of that client. Empty for a public client."},
	{keyOIDCScope, "openid profile email", "Scopes that a login requests."},
	{keyOIDCUsername, "preferred_username", "Claim with the display name. Without it: `preferred_username`, `email` or `sub`."},
	{keyOIDCRoles, "roles", "Claim with the roles, or a dotted path to it. The default falls back to `realm_access.roles`, the client's roles in `resource_access`, and `groups`."},
	{keyOIDCAdminRole, "nacos-admin", "Claimed role that makes an administrator."},
	{keyOIDCKeysTTL, "3600", "How long the provider's keys are cached. A new key is fetched at once."},
	{keyOIDCExternalURL, "", "URL of the console in users' browsers, such as `https://nacos.example.org/nacos/`. Empty: the URL at which the login begins."},
	{keySSL, "", "true: enable HTTPS; plain HTTP then works only from this machine. Empty: a certificate enables HTTPS, and plain HTTP stays open."},
	{keySSLCert, "", "PEM file with the HTTPS certificate chain. Relative paths start at the home directory, and `classpath:` at `conf/`."},
	{keySSLKey, "", "PEM file with the unencrypted HTTPS private key."},
	{keySSLStore, "", "PKCS12 or JKS key store with the certificate and key, instead of the two PEM files."},
	{keySSLStorePassword, "", "Password of the key store."},
	{keySSLAlias, "", "Alias of the key, if the key store has several."},
	{keySSLKeyPassword, "", "Password of the key in the key store. Empty: that of the key store."},
	{keySSLBundle, "", "Name of an SSL bundle under `spring.ssl.bundle.pem` or `spring.ssl.bundle.jks`, instead of the files set here."},
	{keySSLClientAuth, "none", "`need`: mutual TLS; HTTP clients on other machines need a certificate. `want`: verify a certificate if the client has one."},
	{keySSLTrustCert, "", "PEM file with the CA certificates that client certificates are verified against."},
	{keySSLTrustStore, "", "PKCS12 or JKS trust store, instead of the PEM file."},
	{keySSLTrustPassword, "", "Password of the trust store."},
	{keySSLProtocols, "", "`TLSv1.2` or `TLSv1.3`. Empty: both."},
	{keySSLCiphers, "", "Comma-separated cipher suites, by IANA or OpenSSL name. Those of TLS 1.3 are offered together or not at all. Empty: Go's defaults."},
	{keySSLPlain, "", "true: also accept plain HTTP from any address, on the same port. Empty: true unless `server.ssl.enabled` is true or client certificates are required."},
	{keyTLS, "false", "true: enable TLS for gRPC."},
	{keyTLSPlain, "true", "false: reject 2.x clients that do not use TLS."},
	{keyTLSCert, "", "PEM file with the gRPC certificate chain."},
	{keyTLSKey, "", "PEM file with the unencrypted gRPC private key."},
	{keyTLSMutual, "false", "true: mutual TLS; 2.x clients need a certificate."},
	{keyTLSClientCA, "", "PEM file with the CA certificates that client certificates are verified against."},
	{keyTLSTrustAll, "false", "true: accept any client certificate."},
	{keyTLSProtocols, "", "Like `server.ssl.enabled-protocols`, for gRPC."},
	{keyTLSCiphers, "", "Like `server.ssl.ciphers`, for gRPC."},
	{keyExpireInstance, "true", "false: instances that miss heartbeats become unhealthy but are not removed."},
	{keyEmptyService, "60000", "Services without instances and metadata are removed after this time, in ms."},
	{keyMaxInstances, "0", "Maximum instances per service. Further registrations are rejected. 0: no limit."},
	{keyPushDelay, "500", "Minimum interval between pushes of a service, in ms. Changes within it are batched."},
	{keyAsVersion, NacosVersion, "`1.4.2`: act as a Nacos 1.4.2 node, which keeps its cluster in 1.x mode. For trying the upgrade without Java, as [`nactor demo`](../README.md#install-run-test) does."},
	{keyMinAcks, "1", "Other nodes that must acknowledge a registration before the client gets a response. The response is sent anyway after 3 s, or if there are fewer nodes."},
	{keyClusterKey, "", "Shared secret that authenticates nodes to each other, at least 16 characters. Required unless all nodes are on loopback addresses."},
	{keyEncryptKey, "", "Separate gossip encryption key, base64 of 16, 24 or 32 bytes. Empty: derived from `nactor.cluster.key`."},
	{keyJoin, "", "Same as `--join`."},
	{keyDeadServer, "600000", "A dead node is removed from the raft group after this time, in ms, if three others remain."},
	{keyStoreMinFree, "16MB", "Persistent writes are rejected when free disk space falls below this."},
	{keyGRPCMaxMessage, "10485760", "Maximum size of a gRPC message from a 2.x client, in bytes. `nacos.remote.server.grpc.sdk.max-inbound-message-size` raises it too."},
	{keyGRPCMaxClients, "50000", "Maximum 2.x client connections per node. Further clients are redirected to another node. 0: no limit. Nacos's file `data/loader/limitRule` overrides this."},
	{keyGRPCMaxPerIP, "0", "Maximum 2.x client connections per IP address. 0: no limit."},
	{keyConfigPatterns, "20", "Maximum fuzzy watch patterns for configs, per connection."},
	{keyConfigMatches, "500", "Maximum configs that one pattern reports."},
	{keyServicePatterns, "20", "Maximum fuzzy watch patterns for services, per connection."},
	{keyServiceMatches, "500", "Maximum services that one pattern reports."},
	{keyCheckThisHost, "false", "true: health checks of persistent instances may also target this machine. That lets users probe its ports."},
	{keyPushTrusted, "", "Networks, such as `10.0.0.0/8`, in which a 1.x client may receive UDP pushes at an address other than the one it connects from. For clients behind a proxy."},
	{keyHTTPMaxConns, "20000", "Maximum open HTTP connections. Further ones are rejected."},
	{keyHTTPMaxPerIP, "10000", "Maximum open HTTP connections per IP address. Raise it behind a load balancer that hides client addresses."},
	{keyTomcatMaxConns, "", "Raises the defaults of both limits on HTTP connections."},
	{keyMaxHeader, "512KB", "Maximum size of the URL and headers of a request. Can only be raised. Also as `server.max-http-request-header-size`."},
	{keyMaxBody, "2MB", "Maximum size of a request body; three times as much for configs. Can only be raised. Also as `spring.servlet.multipart.max-file-size`."},
	{keyMaxContent, "10485760", "Maximum size of a config's content, in bytes. Can only be raised."},
	{keyStoreSnapshot, "8192", "Raft log entries between snapshots, in cluster mode. The log is also compacted at 32 MiB, which keeps `raft.db` at about 100 MB or less."},
	{keyUpgradeFrom1X, "true", "false on all nodes: a new cluster starts in 2.0 mode, without double write, and rejects 1.X nodes. If other nodes have true, a node with false stays unready and reports why."},
	{keyUpgradeCheck, "5000", "Interval between checks of whether this node is ready to upgrade to 2.0, in ms; at least 100."},
	{keyDoubleWrite, "1000", "Has no effect: double write is never delayed."},
	{keyLogLevel, "info", "Log level: `debug`, `info`, `warn` or `error`."},
	{keyLogLevelNaming, "", "Level of `naming-server.log`. Empty: `nactor.log.level`."},
	{keyLogLevelRaft, "", "Level of `naming-raft.log`."},
	{keyLogLevelPush, "", "Level of `naming-push.log`."},
	{keyLogMaxSize, "50", "Size at which a log file is rotated, in MB."},
	{keyLogMaxFiles, "10", "Rotated files to keep for each log."},
}

// Keys lists the properties that this version reads, in the order of the documentation.
// Do not modify.
func Keys() []Key { return keys }

func isKnownKey(name string) bool {
	for _, k := range keys {
		if k.Name == name {
			return true
		}
	}
	return false
}
