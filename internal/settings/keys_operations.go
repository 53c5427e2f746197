package settings

const (
	keyLogLevel       = "nactor.log.level"
	keyLogLevelNaming = "nactor.log.level.naming"
	keyLogLevelRaft   = "nactor.log.level.raft"
	keyLogLevelPush   = "nactor.log.level.push"
)

func loggingKeys(c *Config) []Key {
	return []Key{
		{Name: keyLogLevel, Default: "info", Description: "Log level: `debug`, `info`, `warn` or `error`."},
		{Name: keyLogLevelNaming, Description: "Level of `naming-server.log`. Empty: `nactor.log.level`."},
		{Name: keyLogLevelRaft, Description: "Level of `naming-raft.log`."},
		{Name: keyLogLevelPush, Description: "Level of `naming-push.log`."},
		{
			Name: "nactor.log.max-size-mb", Default: "50",
			field:       into(&c.Logging.MaxSizeMB, integer(1, 10_000)),
			Description: "Size at which a log file is rotated, in MB.",
		},
		{
			Name: "nactor.log.max-files", Default: "10",
			field:       into(&c.Logging.MaxFiles, integer(1, 1000)),
			Description: "Rotated files to keep for each log.",
		},
	}
}

func rolloutKeys(c *Config) []Key {
	return []Key{
		{
			Name:  "nactor.rollout.prometheus.url",
			field: into(&c.PrometheusURL, httpURL),
			Description: "The Prometheus that evaluates the queries of rollouts, such as `http://prometheus:9090`. " +
				"The URL may include a user and a password. Set it on all nodes.",
		},
		{
			Name: "nactor.rollout.prometheus.allow-writers", Default: "false",
			field: into(&c.PrometheusForWriters, boolean),
			Description: "true: any user who may write a config may use a Prometheus query in its rollouts, and can thereby " +
				"probe any metric. false: only administrators may use queries.",
		},
	}
}

const (
	keyWebhookURL        = "nactor.webhook.url" // this and the next four also with .0, .1, …
	keyWebhookFormat     = "nactor.webhook.format"
	keyWebhookSecret     = "nactor.webhook.secret"
	keyWebhookKinds      = "nactor.webhook.kinds"
	keyWebhookNamespaces = "nactor.webhook.namespaces"
	keyWebhookConsoleURL = "nactor.webhook.console-url"
)

func webhookKeys(c *Config) []Key {
	return []Key{
		{
			Name: keyWebhookURL,
			Description: "URL of a [webhook](webhooks.md), the same on all nodes. For more targets, append `.1` to `.9` to " +
				"the names of this setting and the next four settings.",
		},
		{
			Name:        keyWebhookFormat,
			Description: "`json`, `slack`, `dingtalk`, `feishu` or `wecom`. Empty: the provider that the URL belongs to, or else `json`.",
		},
		{
			Name:        keyWebhookSecret,
			Description: "Key that signs the messages. For `json`, choose your own key. For a chat provider, use the signing key of its bot.",
		},
		{
			Name: keyWebhookKinds,
			Description: "Comma-separated kinds of messages to send, such as `node.lost`, " +
				"or a prefix such as `service` for all `service.*` kinds. Empty: all.",
		},
		{
			Name:        keyWebhookNamespaces,
			Description: "Comma-separated IDs or names of the namespaces to report on; `public` for the default namespace. Empty: all.",
		},
		{
			Name: keyWebhookConsoleURL,
			Description: "URL of the console for links in messages, such as `https://nacos.example.org/nacos/`. " +
				"Empty: `" + keyOIDCExternalURL + "`, or else no links.",
		},
		{
			Name: "nactor.webhook.unavailable-delay", Default: "30000",
			field: into(&c.WebhookDelay, millisAtLeast(1000)),
			Description: "How long a service must have no instance that is healthy and online " +
				"before a webhook reports it, in ms; at least 1000.",
		},
	}
}
