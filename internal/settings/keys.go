package settings

// Key is a property that this version reads.
type Key struct {
	Name    string
	Default string
	About   string // Markdown, as in docs/settings.md
}

// The keys by name. Nacos's own where Nacos has the setting; where it takes the setting
// as a Java system property (-Dnacos.standalone), --set and the environment take it here.
const (
	keyPort             = "server.port"
	keyMainPort         = "nacos.server.main.port"
	keyAddress          = "server.address"
	keyContextPath      = "server.servlet.contextPath"
	keyContextPath2     = "server.servlet.context-path"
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
	keyDBPoolInit       = "db.pool.config.connectionInitSql" // refused
	keyMembers          = "nacos.member.list"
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
	keySSL              = "server.ssl.enabled"
	keySSLCert          = "server.ssl.certificate"
	keySSLKey           = "server.ssl.certificate-private-key"
	keySSLStore         = "server.ssl.key-store"
	keySSLStorePassword = "server.ssl.key-store-password"
	keySSLPlain         = "nactor.ssl.plain"
	keyTLS              = "nacos.remote.server.rpc.tls.enableTls"
	keyTLSPlain         = "nacos.remote.server.rpc.tls.compatibility"
	keyTLSCert          = "nacos.remote.server.rpc.tls.certChainFile"
	keyTLSKey           = "nacos.remote.server.rpc.tls.certPrivateKey"
	keyTLSMutual        = "nacos.remote.server.rpc.tls.mutualAuthEnable"
	keyTLSClientCA      = "nacos.remote.server.rpc.tls.trustCollectionCertFile"
	keyTLSTrustAll      = "nacos.remote.server.rpc.tls.trustAll"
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
	keyCheckThisHost    = "nactor.check.this-host"
	keyPushTrusted      = "nactor.push.trusted-networks"
	keyHTTPMaxConns     = "nactor.http.max-connections"
	keyHTTPMaxPerIP     = "nactor.http.max-connections-per-ip"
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
	{keyPort, "8848", "HTTP port. The [other ports](operations.md#ports) follow from it. 0: any free ports."},
	{keyMainPort, "8848", "The same, by its name since Nacos 3.0."},
	{keyAddress, "", "Address to listen on. Empty: all."},
	{keyContextPath, ContextPath, "Cannot be changed."},
	{keyContextPath2, ContextPath, "The same."},
	{keyIP, "", "Address or name of this node for other nodes. Empty: what the list of nodes calls this machine, else its first address that is not loopback."},
	{keyServerIP, "", "The same. If both are set, this one counts."},
	{keyPreferHostname, "false", "true: use the host name instead of the address."},
	{keyPreferred, "", "Beginnings of addresses, or regular expressions, with commas between them: only these are chosen from."},
	{keyIgnored, "", "Network interfaces, as regular expressions with commas between them, whose addresses are not chosen."},
	{keySiteLocal, "false", "true: only private addresses are chosen from."},
	{keyStandalone, "false", "The same as `-m standalone`, which `startup.sh` needs: without, it starts a cluster."},
	{keyEmbedded, "false", "The same as `-p embedded`."},
	{keyPlatform, "", "`mysql` (MariaDB too) or `postgresql`: namespaces, users and configurations are kept in the database that `db.url` names, with `-p embedded` too. [Database](database.md) has the steps."},
	{keyPlatform22, "", "The same, by its name since Nacos 2.2."},
	{keyDBNum, "1", "Databases that hold the same data. The first one that can be written to is used."},
	{keyDBURL, "", "Address of the database, as Nacos has it: `jdbc:mysql://10.0.0.9:3306/nacos?useSSL=false`. `db.url.0`, `db.url.1`, … if there are several."},
	{keyDBUser, "", "User of the database. `db.user.1`, … if the second one has another."},
	{keyDBPassword, "", "Password of that user. `db.password.1`, … if the second one has another."},
	{keyDBPoolTimeout, "3000", "How long to wait for a connection to the database, in ms."},
	{keyDBPoolMax, "20", "Largest number of connections to the database."},
	{keyDBPoolIdle, "2", "Connections that are kept open."},
	{keyDBPoolIdleTime, "600000", "How long an unused connection is kept, in ms; `0`: for ever."},
	{keyDBPoolLifeTime, "1800000", "How long any connection is kept, in ms; `0`: for ever."},
	{keyMembers, "", "Nodes of the cluster, `ip:port,ip:port`. Used without `-c` and `conf/cluster.conf`."},
	{keyFunctions, "all", "`naming` or `config`: serve only that. The same as `-f`."},
	{keyRetention, "30", "Days for which the history of configurations is kept."},
	{keyLimits, "", "true: the limits of `/v1/cs/capacity` hold. Empty: they do, but not in a database, where Nacos has written limits that it never enforced."},
	{keyAuth, "false", "true: clients have to sign in. [Security](security.md) has the steps."},
	{keyAuthType, "nacos", "Cannot be changed."},
	{keyTokenSecret, "", "Key that signs tokens, the same on all nodes: base64 of 32 bytes or more. `nactor secret` prints one."},
	{keyTokenSecret20, "", "The same, by its name before Nacos 2.1. If both are set, this is the key of the Java nodes of the cluster."},
	{keyTokenTTL, "18000", "How long a token is valid, in seconds."},
	{keyTokenTTL20, "18000", "The same, by its name before Nacos 2.1."},
	{keyIdentityHeader, "", "Header by which Java nodes of the cluster know each other. Needed only beside them."},
	{keyIdentityValue, "", "Value of that header."},
	{keyAdminPassword, "", "Password for the first administrator, `nacos`. Used only while there is no administrator."},
	{keyTrusted, thisMachine, "Addresses and networks that need no token for the work of administrators while sign-in is off. `none`: nobody."},
	{keySSL, "false", "true: HTTP with TLS. Plain HTTP then works only from this machine."},
	{keySSLCert, "", "File with the certificate and its chain, PEM. Relative names are below the home."},
	{keySSLKey, "", "File with the key, PEM, not encrypted."},
	{keySSLStore, "", "PKCS12 file with both, instead of the two files."},
	{keySSLStorePassword, "", "Password of that file."},
	{keySSLPlain, "false", "true: plain HTTP works from everywhere, on the same port."},
	{keyTLS, "false", "true: gRPC with TLS."},
	{keyTLSPlain, "true", "false: 2.x clients without TLS are refused."},
	{keyTLSCert, "", "File with the certificate and its chain, PEM."},
	{keyTLSKey, "", "File with the key, PEM, not encrypted."},
	{keyTLSMutual, "false", "true: 2.x clients need a certificate too."},
	{keyTLSClientCA, "", "File with the authorities that sign the certificates of clients, PEM."},
	{keyTLSTrustAll, "false", "true: any certificate of a client is accepted."},
	{keyExpireInstance, "true", "false: instances without heartbeats turn unhealthy but are not removed."},
	{keyEmptyService, "60000", "Services without instances and metadata are removed after this time, in ms."},
	{keyMaxInstances, "10000", "Instances of one service. More are refused. 0: no limit."},
	{keyPushDelay, "500", "After a push, changes of the service are gathered for this time, in ms, before the next."},
	{keyAsVersion, NacosVersion, "`1.4.2`: run as a node of Nacos 1.4.2. [Upgrade](upgrade.md) has the steps."},
	{keyMinAcks, "1", "Other nodes that must have a registration before the client gets its answer. It gets it after 3 s anyway, or if there are fewer nodes."},
	{keyClusterKey, "", "Secret that all nodes share, 16 characters or more. Needed unless all nodes are on one machine."},
	{keyEncryptKey, "", "Separate key for gossip, base64 of 16, 24 or 32 bytes. Empty: made from `nactor.cluster.key`."},
	{keyJoin, "", "The same as `--join`."},
	{keyDeadServer, "600000", "A dead node is removed from the store after this time, in ms, if three others are left."},
	{keyStoreMinFree, "16MB", "Persistent changes are refused when the disk has less free space than this."},
	{keyGRPCMaxMessage, "10485760", "Largest message of a 2.x client, in bytes."},
	{keyGRPCMaxClients, "50000", "2.x clients of this node. More are sent to another node. 0: no limit. Nacos's file `data/loader/limitRule` replaces this."},
	{keyGRPCMaxPerIP, "0", "2.x clients from one address. 0: no limit."},
	{keyCheckThisHost, "false", "true: health checks of persistent instances also reach this machine. Without it, users could probe its ports."},
	{keyPushTrusted, "", "Networks, such as `10.0.0.0/8`, where a 1.x client may receive UDP pushes at another address than it connects from. For clients behind a proxy."},
	{keyHTTPMaxConns, "20000", "Open HTTP connections. More are refused."},
	{keyHTTPMaxPerIP, "5000", "Open HTTP connections from one address. Raise it behind a load balancer that hides the addresses of clients."},
	{keyStoreSnapshot, "8192", "Entries in the log of the store before it is compacted (cluster). It is also compacted at 32 MiB, which keeps `raft.db` at about 100 MB or less."},
	{keyUpgradeFrom1X, "true", "false on all nodes: a new cluster becomes ready in 2.0, without double write, and refuses 1.X nodes. If other nodes have true, a node with false stays unready and says why."},
	{keyUpgradeCheck, "5000", "Time between two checks whether this node is ready for 2.0, in ms, at least 100."},
	{keyDoubleWrite, "1000", "Without effect: nothing waits for double write."},
	{keyLogLevel, "info", "`debug`, `info`, `warn` or `error`."},
	{keyLogLevelNaming, "", "Level of `naming-server.log`. Empty: `nactor.log.level`."},
	{keyLogLevelRaft, "", "Level of `naming-raft.log`."},
	{keyLogLevelPush, "", "Level of `naming-push.log`."},
	{keyLogMaxSize, "50", "Size at which a log file is rotated."},
	{keyLogMaxFiles, "10", "Rotated files that are kept of each log."},
}

// Keys lists the properties that this version reads, in the order of the documentation.
// Do not modify.
func Keys() []Key { return keys }

func known(name string) bool {
	for _, k := range keys {
		if k.Name == name {
			return true
		}
	}
	return false
}
