package settings

func namingKeys(c *Config) []Key {
	return []Key{
		{
			Name: "nacos.naming.expireInstance", Default: "true",
			field:       into(&c.ExpireInstance, boolean),
			Description: "false: instances that miss heartbeats become unhealthy but are not removed.",
		},
		{
			Name: "nacos.naming.clean.empty-service.expired-time", Default: "60000",
			field:       into(&c.EmptyServiceTTL, lifetime),
			Description: "Services without instances, overrides and metadata are removed after this time, in ms.",
		},
		{
			Name: "nacos.naming.clean.empty-service.interval", Default: "0",
			field:       into(&c.EmptyServiceSweep, lifetime),
			Description: "Expired services are removed at this interval, in ms. 0: as soon as they expire.",
		},
		{
			Name: "nacos.naming.clean.expired-metadata.expired-time", Default: "60000",
			field:       into(&c.OverrideTTL, lifetime),
			Description: "An operator's override, such as offline or a weight, expires this long after its instance has gone, in ms.",
		},
		{
			Name: "nacos.naming.clean.expired-metadata.interval", Default: "0",
			field:       into(&c.OverrideSweep, lifetime),
			Description: "Expired overrides are removed at this interval, in ms. 0: as soon as they expire.",
		},
		{
			Name: "nactor.limit.instances-per-service", Default: "0",
			field:       into(&c.MaxInstances, integer(0, maxCount)),
			Description: "Maximum instances per service. Further registrations are rejected. 0: no limit.",
		},
		{
			Name: "nactor.check.this-host", Default: "false",
			field: into(&c.CheckThisHost, boolean),
			Description: "true: health checks of persistent instances may also target loopback addresses. That lets users probe " +
				"the ports that this machine does not expose.",
		},
		{
			Name: "nacos.naming.push.pushTaskDelay", Default: "500",
			field: into(&c.PushDelay, millis),
			Description: "How long further changes of a service are batched after a push, in ms. " +
				"A push also waits this long if the service has lost more than half of its available instances.",
		},
		{
			Name:  "nactor.push.trusted-networks",
			field: into(&c.PushTrusted, networks),
			Description: "Networks, such as `10.0.0.0/8`, in which a 1.x client may receive UDP pushes at an address other " +
				"than the one it connects from. For clients behind a proxy.",
		},
	}
}

const (
	keyMembers       = "nacos.member.list"
	keyLookup        = "nacos.core.member.lookup.type"
	keyAddressDomain = "address.server.domain"
	keyAddressPort   = "address.server.port"
	keyAddressURL    = "address.server.url"
	keyClusterKey    = "nactor.cluster.key"
	keyEncryptKey    = "nactor.cluster.encrypt-key"
	keyJoin          = "nactor.cluster.join"
	keyExpect        = "nactor.cluster.bootstrap-expect"
)

func clusterKeys(c *Config) []Key {
	return []Key{
		{
			Name:        keyMembers,
			Description: "Cluster member list, `ip:port,ip:port`. Used if there is neither `-c` nor `conf/cluster.conf`.",
		},
		{
			Name: keyLookup,
			Description: "`address-server`: get the member list from the [address server](cluster-reference.md#address-server). " +
				"`file`: never use the address server. Empty: use the address server if there is no other member list.",
		},
		{Name: keyAddressDomain, Description: "Host of the address server. There is no default."},
		{Name: keyAddressPort, Default: "8080", Description: "Port of the address server."},
		{
			Name:        keyAddressURL,
			Description: "Path of the member list on the address server. Empty: the context path and `/serverlist`.",
		},
		{
			Name: keyClusterKey,
			Description: "Shared secret that authenticates nodes to each other, at least 16 characters. Required unless " +
				"all nodes are on loopback addresses, and none requires a login.",
		},
		{
			Name: keyEncryptKey,
			Description: "Separate gossip encryption key, base64 of 16, 24 or 32 bytes. Empty: derived from " +
				"`nactor.cluster.key`.",
		},
		{Name: keyJoin, Description: "Same as `--join`."},
		{
			Name: keyExpect,
			Description: "Same as `--bootstrap-expect`: a [new cluster](clustering.md#start-a-cluster) forms once this many " +
				"nodes have joined each other. Empty or 0: the member list decides.",
		},
		{
			Name: "nactor.cluster.min-voters", Default: "0",
			field: into(&c.MinVoters, integer(0, maxExpect)),
			Description: "Minimum number of raft voters. " +
				"A node that is stopped stays a voter if fewer voters than this would [remain](clustering.md#add-or-remove-nodes). " +
				"0: the value of `--bootstrap-expect`.",
		},
		{
			Name: "nactor.cluster.remote", Default: "false",
			field: into(&c.Remote, boolean),
			Description: "Marks this node as [remote](zones.md#mark-a-far-node-as-remote): it votes and serves its clients, " +
				"but the clients of other nodes do not wait for it.",
		},
		{
			Name: "nactor.replication.min-acks", Default: "1",
			field: into(&c.MinAcks, integer(0, 100)),
			Description: "Other nodes that must acknowledge a registration before the client gets a response. The response " +
				"is sent anyway after 3 s, or if there are fewer nodes.",
		},
		{
			Name: "nacos.core.protocol.raft.data.election_timeout_ms", Default: "2500",
			field: into(&c.ElectionTimeout, lifetime),
			Description: "How long the raft leader may be silent before it is [replaced](cluster-reference.md#election-timeout), in ms. " +
				"Less than 1000 counts as 1000.",
		},
		{
			Name: "nactor.store.dead-server-timeout", Default: "600000",
			field:       into(&c.DeadServerTimeout, millis),
			Description: "A dead node is removed from the raft group after this time, in ms, if three other voters remain.",
		},
	}
}

const keyAsVersion = "nactor.as-version"

func upgradeKeys(c *Config) []Key {
	return []Key{
		{
			Name: keyAsVersion, Default: NacosVersion,
			Description: "`1.4.2`: act as a Nacos 1.4.2 node, which keeps its cluster in 1.x mode. For trying the upgrade " +
				"without Java, as [`nactor demo`](../README.md#install-run-test) does.",
		},
		{
			Name: "nacos.core.support.upgrade.from.1x", Default: "true",
			field: into(&c.UpgradeFrom1X, boolean),
			Description: "false on all nodes: a new cluster starts in 2.0 mode, without double write, and rejects 1.x " +
				"nodes. A node on which this is false stays unready while it is true on other nodes, and reports why.",
		},
		{
			Name: "nactor.upgrade.check-interval", Default: "5000",
			field:       into(&c.UpgradeCheckInterval, millisAtLeast(100)),
			Description: "Interval between checks of whether this node is ready to upgrade to 2.0, in ms; at least 100.",
		},
	}
}
