package settings

// The files keys_*.go and dns.go declare every setting. Those that Nacos has keep its keys, and those that it takes as
// Java system properties (-Dnacos.standalone) are set with --set or the environment. A key has a
// constant only if other code refers to it.

// sections returns the settings by the headings of docs/settings.md, bound to the fields of c.
func sections(c *Config) []section {
	return []section{
		{"Network", networkKeys(c)},
		{"Mode and storage", storageKeys(c)},
		{"Authentication", authKeys(c)},
		{"TLS", tlsKeys(c)},
		{"Service discovery", namingKeys(c)},
		{"DNS", dnsKeys(c)},
		{"Rollouts", rolloutKeys(c)},
		{"Cluster", clusterKeys(c)},
		{"Upgrade", upgradeKeys(c)},
		{"Logging", loggingKeys(c)},
		{"Webhooks", webhookKeys(c)},
	}
}
