package settings

import "strings"

// What becomes of the parameters in an address: the reason why one is refused; "" for one that is heeded, that asks for
// what is done anyway, or that only makes Java's driver faster. Others are named in a warning.
var (
	mysqlParams = parameters(`user password connectTimeout socketTimeout serverTimezone connectionTimeZone forceConnectionTimeZoneToSession preserveInstants sessionVariables
		useSSL requireSSL verifyServerCertificate sslMode ssl-mode serverSslCert trustCertificateKeyStoreUrl trustCertificateKeyStoreType trustCertificateKeyStorePassword
		characterEncoding useUnicode autoReconnect autoReconnectForPools maxReconnects initialTimeout failOverReadOnly allowPublicKeyRetrieval useLegacyDatetimeCode zeroDateTimeBehavior tinyInt1isBit
		enabledTLSProtocols tlsVersions enabledSslProtocolSuites tcpKeepAlive tcpNoDelay allowMultiQueries rewriteBatchedStatements useServerPrepStmts cachePrepStmts prepStmtCacheSize
		prepStmtCacheSqlLimit useCursorFetch defaultFetchSize useLocalSessionState useLocalTransactionState cacheResultSetMetadata cacheServerConfiguration elideSetAutoCommits
		maintainTimeStats useInformationSchema nullCatalogMeansCurrent nullDatabaseMeansCurrent noAccessToProcedureBodies remarks useAffectedRows useJDBCCompliantTimezoneShift
		createDatabaseIfNotExist logger profileSQL`,
		map[string]string{
			"clientCertificateKeyStoreUrl":    noClientCertificate,
			"keyStore":                        noClientCertificate,
			"trustStore":                      "name the certificate of the authority, as PEM, in serverSslCert",
			"fallbackToSystemTrustStore":      "",
			"serverRSAPublicKeyFile":          "use TLS, with sslMode=VERIFY_CA",
			"serverRsaPublicKeyFile":          "use TLS, with sslMode=VERIFY_CA",
			"socketFactory":                   noClass,
			"authenticationPlugins":           noClass,
			"defaultAuthenticationPlugin":     "",
			"connectionLifecycleInterceptors": noClass,
			"queryInterceptors":               noClass,
			"statementInterceptors":           noClass,
			"socksProxyHost":                  "the server connects to the database itself",
			"dnsSrv":                          "write the names of the servers",
			"readOnly":                        "the server has to write",
		})
	postgresqlParams = parameters(`user password connectTimeout currentSchema ApplicationName options ssl sslmode sslrootcert sslcert sslkey sslfactory targetServerType
		tcpKeepAlive tcpNoDelay reWriteBatchedInserts socketTimeout loginTimeout cancelSignalTimeout stringtype characterEncoding useUnicode
		prepareThreshold preparedStatementCacheQueries preparedStatementCacheSizeMiB preferQueryMode autosave binaryTransfer defaultRowFetchSize hostRecheckSeconds
		assumeMinServerVersion gssEncMode logUnclosedConnections disableColumnSanitiser allowEncodingChanges`,
		map[string]string{
			"socketFactory":                 noClass,
			"authenticationPluginClassName": noClass,
			"sslpassword":                   "write the key without a password, for this account's eyes only",
			"loadBalanceHosts":              "write the servers in the order of preference",
			"readOnly":                      "the server has to write",
		})
)

const (
	noClass             = "it names a class of Java"
	noClientCertificate = "sign in with a user and a password"
)

func parameters(taken string, refused map[string]string) map[string]string {
	for name := range strings.FieldsSeq(taken) {
		refused[name] = ""
	}
	return refused
}
