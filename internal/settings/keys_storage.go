package settings

const (
	keyStandalone     = "nacos.standalone"
	keyEmbedded       = "embeddedStorage"
	keyPlatform       = "spring.datasource.platform"
	keyPlatform22     = "spring.sql.init.platform"
	keyDBNum          = "db.num"
	keyDBURL          = "db.url" // this and the next two also with .0, .1, …
	keyDBUser         = "db.user"
	keyDBPassword     = "db.password"
	keyDBPoolTimeout  = "db.pool.config.connectionTimeout"
	keyDBPoolMax      = "db.pool.config.maximumPoolSize"
	keyDBPoolIdle     = "db.pool.config.minimumIdle"
	keyDBPoolIdleTime = "db.pool.config.idleTimeout"
	keyDBPoolLifeTime = "db.pool.config.maxLifetime"
	keyDBPoolInit     = "db.pool.config.connectionInitSql"
	keyDBRepair       = "nactor.db.repair"
	keyCompatibleMode = "nacos.config.namespace.compatible.mode"
	keyFunctions      = "nacos.functionMode"
	keyLimits         = "isCapacityLimitCheck"
)

// KeyEncryption is the setting that replaces Nacos's AES plugin.
const KeyEncryption = "nactor.config.encryption"

func storageKeys(c *Config) []Key {
	return []Key{
		{
			Name: keyStandalone, Default: "false",
			Description: "Same as `-m standalone`. `startup.sh` ignores this setting and needs the flag, or it starts in " +
				"cluster mode.",
		},
		{Name: keyEmbedded, Default: "false", Description: "Same as `-p embedded`."},
		{
			Name: keyPlatform,
			Description: "`mysql` (also for MariaDB) or `postgresql`: store namespaces, users and configs in the external " +
				"database at `db.url`, even with `-p embedded`. See the [database guide](database.md).",
		},
		{Name: keyPlatform22, Description: "Name of `spring.datasource.platform` since Nacos 2.2."},
		{
			Name: keyDBNum, Default: "1",
			Description: "Number of database servers with the same data, for failover. The first writable one is used.",
		},
		{
			Name: keyDBURL,
			Description: "JDBC URL, as in Nacos: `jdbc:mysql://10.0.0.9:3306/nacos?useSSL=false`. For several servers, use " +
				"`db.url.0`, `db.url.1`, …",
		},
		{Name: keyDBUser, Description: "Database user. Use `db.user.1`, … for servers with a different user."},
		{
			Name:        keyDBPassword,
			Description: "Database password. Use `db.password.1`, … for servers with a different password.",
		},
		{Name: keyDBPoolTimeout, Default: "3000", Description: "Database connect timeout, in ms."},
		{Name: keyDBPoolMax, Default: "20", Description: "Maximum size of the database connection pool."},
		{Name: keyDBPoolIdle, Default: "2", Description: "Idle connections to keep open."},
		{
			Name: keyDBPoolIdleTime, Default: "600000",
			Description: "Idle timeout of a connection, in ms. 0: no limit.",
		},
		{
			Name: keyDBPoolLifeTime, Default: "1800000",
			Description: "Maximum lifetime of a connection, in ms. 0: no limit.",
		},
		{Name: keyDBPoolInit, Description: "SQL statement to run on each new database connection."},
		{
			Name: keyDBRepair, Default: "false",
			Description: "Allow the [repairs](database.md#changes-to-the-database) of Nacos's tables that the log " +
				"suggests.",
		},
		{
			Name: keyCompatibleMode, Default: "true",
			Description: "false: serve the [public namespace](database.md#the-public-namespace) only from the rows that Nacos 3.3 " +
				"reads. Set it on all nodes.",
		},
		{
			Name: keyFunctions, Default: "all",
			field: into(&c.Functions, functionMode),
			Description: "`naming` or `config`: serve only service discovery or only configuration management. Same as " +
				"`-f`. `microservice` and `ai` serve both, like `all`.",
		},
		{
			Name: "nacos.config.retention.days", Default: "30",
			field:       into(&c.HistoryRetention, days(1, 36_500)),
			Description: "Retention of the config history, in days.",
		},
		{
			Name:        KeyEncryption,
			field:       into(&c.EncryptAES, encryption),
			Description: "`aes`: encrypt and decrypt `cipher-aes-` configs as Nacos's AES plugin does. Set it on all nodes.",
		},
		{
			Name: keyLimits,
			Description: "true: enforce the capacity limits of `/v1/cs/capacity`. Empty: enforce them only with embedded storage, " +
				"because a database can contain limits that Nacos has written but never enforced.",
		},
		{
			Name: "nactor.events.max-size", Default: "256MB",
			field:       into(&c.EventsMaxSize, size),
			Description: "Disk space for the timeline of events on each node. 0: keep no events.",
		},
		{
			Name: "nactor.events.retention-days", Default: "30",
			field:       into(&c.EventsMaxAge, days(1, 36_500)),
			Description: "Retention of events, in days.",
		},
		{
			Name: "nactor.store.min-free", Default: "16MB",
			field:       into(&c.StoreMinFree, size),
			Description: "Persistent writes are rejected when free disk space falls below this.",
		},
		{
			Name: "nactor.store.snapshot-threshold", Default: "8192",
			field: into(&c.SnapshotThreshold, unsigned(1, maxCount)),
			Description: "Raft log entries between snapshots, in cluster mode. The log is also compacted at 32 MiB, which " +
				"keeps `raft.db` at about 100 MB or less.",
		},
	}
}
