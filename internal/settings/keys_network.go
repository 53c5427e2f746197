package settings

import (
	"strconv"

	"nactor/internal/configs"
)

const defaultPort = "8848"

const (
	keyShutdownDelay  = "nactor.shutdown.delay"
	keyPort           = "server.port"
	keyMainPort       = "nacos.server.main.port"
	keyAddress        = "server.address"
	keyContextPath    = "server.servlet.contextPath"
	keyContextPath2   = "server.servlet.context-path"
	keyContextPath3   = "nacos.server.contextPath"
	keyConsole        = "nacos.console.ui.enabled"
	keyConsolePort    = "nactor.http.console-port"
	keyDeployment     = "nacos.deployment.type"
	keyExposed        = "management.endpoints.web.exposure.include"
	keyHidden         = "management.endpoints.web.exposure.exclude"
	keyIP             = "nacos.inetutils.ip-address"
	keyServerIP       = "nacos.server.ip"
	keyPreferHostname = "nacos.inetutils.prefer-hostname-over-ip"
	keyPreferred      = "nacos.inetutils.preferred-networks"
	keyIgnored        = "nacos.inetutils.ignored-interfaces"
	keySiteLocal      = "nacos.inetutils.use-only-site-local-interfaces"
	keyGRPCMaxClients = "nactor.grpc.max-clients"
	keyHTTPMaxConns   = "nactor.http.max-connections"
	keyHTTPMaxPerIP   = "nactor.http.max-connections-per-ip"
	keyTomcatMaxConns = "server.tomcat.max-connections"
	keyMaxHeader      = "server.max-http-header-size"
	keyMaxBody        = "server.tomcat.max-http-form-post-size"
	keyMaxContent     = "maxContent"
	keyGRPCMaxMessage = "nacos.remote.server.grpc.maxinbound.message.size"
)

func networkKeys(c *Config) []Key {
	return []Key{
		{
			Name: keyPort, Default: defaultPort,
			Description: "HTTP port. The [other ports](operations.md#ports) are derived from it. 0: any free ports, as [for tests](testing.md).",
		},
		{Name: keyMainPort, Default: defaultPort, Description: "Name of `server.port` since Nacos 3.0."},
		{Name: keyAddress, Description: "Listen address. Empty: all addresses."},
		{
			Name: keyContextPath, Default: ContextPath,
			Description: "Context path of the API and the console, the same on all nodes; `/` for the root. `/nacos` is " +
				"always served too.",
		},
		{Name: keyContextPath2, Default: ContextPath, Description: "Alias of `server.servlet.contextPath`."},
		{Name: keyContextPath3, Default: ContextPath, Description: "Name of the context path since Nacos 3.0."},
		{Name: keyConsole, Default: "true", Description: "false: do not serve the web console."},
		{
			Name:  keyConsolePort,
			field: into(&c.ConsolePort, integer(1, 65535)),
			Description: "A second HTTP port that serves `/v3/console` and `/v3/auth`, as port 8080 of Nacos 3 does. " +
				"Empty: no second port, except in place of Nacos's image, where port 8080 serves " +
				"[only the health probes](installation.md#replace-nacoss-image).",
		},
		{Name: keyDeployment, Default: "merged", Description: "`server`: do not serve the web console."},
		{
			Name: keyExposed, Default: "*",
			Description: "`/actuator/prometheus` is served only if this list has `prometheus` or `*`. Setting a " +
				"separate `management.server.port` also turns it off.",
		},
		{
			Name:        keyHidden,
			Description: "`prometheus` or `*`: do not serve `/actuator/prometheus`. `/actuator/health` is always served.",
		},
		{
			Name: keyIP,
			Description: "IP address or host name that this node advertises to other nodes. Empty: this machine's entry in " +
				"the member list, else the address from which it reaches the node in `--join`, else its first non-loopback address.",
		},
		{
			Name:        keyServerIP,
			Description: "Alias of `nacos.inetutils.ip-address`; takes precedence if both are set.",
		},
		{
			Name: keyPreferHostname, Default: "false",
			Description: "true: advertise the host name instead of the IP address.",
		},
		{
			Name:        keyPreferred,
			Description: "Comma-separated address prefixes or regular expressions. The advertised address must match one.",
		},
		{
			Name:        keyIgnored,
			Description: "Comma-separated regular expressions for network interfaces whose addresses are never advertised.",
		},
		{Name: keySiteLocal, Default: "false", Description: "true: advertise only a private address."},
		{
			Name: keyHTTPMaxConns, Default: "20000",
			Description: "Maximum open HTTP connections. Further connections are rejected.",
		},
		{
			Name: keyHTTPMaxPerIP, Default: "10000",
			Description: "Maximum open HTTP connections per IP address. Raise it behind a load balancer that hides client " +
				"addresses.",
		},
		{Name: keyTomcatMaxConns, Description: "Raises the defaults of `nactor.http.max-connections` and `nactor.http.max-connections-per-ip`."},
		{
			Name: keyMaxHeader, Default: "512KB",
			Description: "Maximum size of the URL and headers of a request. Can only be raised. Also as " +
				"`server.max-http-request-header-size`.",
		},
		{
			Name: keyMaxBody, Default: "2MB",
			Description: "Maximum size of a request body. Config requests may be three times as large. Can only be raised. " +
				"Also as `spring.servlet.multipart.max-file-size`.",
		},
		{
			Name: keyMaxContent, Default: strconv.Itoa(configs.MaxContent),
			Description: "Maximum size of a config's content, in bytes. Can only be raised.",
		},
		{
			Name: keyShutdownDelay, Default: "0",
			field: into(&c.ShutdownDelay, millis),
			Description: "How long the server goes on serving after SIGTERM, in ms. Its readiness probe fails meanwhile, so that load balancers stop routing to it. " +
				"Unset: 5000 for a cluster node in Kubernetes.",
		},
		{
			Name: "nactor.admission.enabled", Default: "true",
			field:       into(&c.Admission, boolean),
			Description: "Delay and reject requests [under overload](limits.md#overload). If `false`, only the fixed limits apply.",
		},
		{
			Name:  "nactor.http.trusted-proxies",
			field: into(&c.TrustedProxies, networks),
			Description: "Networks of proxies, such as `10.0.0.0/24`, whose `X-Forwarded-For` names the client for its " +
				"[fair share](limits.md#overload). Otherwise all clients of a proxy count as one address.",
		},
		{
			Name: "server.compression.enabled", Default: "false",
			field: into(&c.HTTPCompression, boolean),
			Description: "Compress [large instance lists](service-discovery.md#large-services) for HTTP clients that ask for gzip. " +
				"The Java client 1.3.2 asks for it, but cannot read it.",
		},
		{
			Name: "nactor.grpc.compression.enabled", Default: "true",
			field:       into(&c.GRPCCompression, boolean),
			Description: "Compress [large instance lists](service-discovery.md#large-services) for 2.x clients that accept gzip.",
		},
		{
			Name: keyGRPCMaxClients, Default: "50000",
			field: into(&c.GRPCMaxClients, integer(0, maxCount)),
			Description: "Maximum 2.x client connections per node. Further clients are redirected to another node. 0: no " +
				"limit. Nacos's file `data/loader/limitRule` overrides this.",
		},
		{
			Name: "nactor.grpc.max-clients-per-ip", Default: "0",
			field:       into(&c.GRPCMaxPerIP, integer(0, maxCount)),
			Description: "Maximum 2.x client connections per IP address. 0: no limit.",
		},
		{
			Name: "nacos.config.fuzzy.watch.max.pattern.count", Default: "20",
			field:       into(&c.ConfigWatchPatterns, integer(1, maxCount)),
			Description: "Maximum fuzzy watch patterns for configs, per connection.",
		},
		{
			Name: "nacos.config.fuzzy.watch.max.pattern.match.config.count", Default: "500",
			field:       into(&c.ConfigWatchMatches, integer(1, maxCount)),
			Description: "Maximum configs that one pattern reports.",
		},
		{
			Name: "nacos.naming.fuzzy.watch.max.pattern.count", Default: "20",
			field:       into(&c.ServiceWatchPatterns, integer(1, maxCount)),
			Description: "Maximum fuzzy watch patterns for services, per connection.",
		},
		{
			Name: "nacos.naming.fuzzy.watch.max.pattern.match.service.count", Default: "500",
			field:       into(&c.ServiceWatchMatches, integer(1, maxCount)),
			Description: "Maximum services that one pattern reports.",
		},
		{
			Name: keyGRPCMaxMessage, Default: "10485760",
			Description: "Maximum size of a gRPC message from a 2.x client, in bytes. " +
				"`nacos.remote.server.grpc.sdk.max-inbound-message-size` raises it too.",
		},
	}
}
