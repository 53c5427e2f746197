package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// guard covers the settings of Spring Boot and Nacos that begin with a prefix. They concern TLS,
// authentication, paths or membership, so none may be ignored silently: each is read in any
// spelling that Spring accepts, or causes a warning.
type guard struct {
	prefix  string
	same    string // the value that asks for what this server does anyway; "*" for any value
	instead string // what this server does
}

const (
	ownPermissions = "each route has fixed permissions, see docs/authentication.md"
	ownAddress     = "the client's address is that of its connection, and a proxied request is never trusted as local"
	onlyOneFile    = "only conf/application.properties is read"
)

// The first guard that matches applies.
var guards = []guard{
	{"server.error.", "*", ""},
	{"server.tomcat.accesslog.", "*", ""},
	{"server.tomcat.basedir", "*", ""},
	{"server.tomcat.mbeanregistry.", "*", ""},
	{"server.tomcat.uri-encoding", "UTF-8", ""},
	{"server.servlet.encoding.", "*", ""},
	{"server.forward-headers-strategy", "none", ownAddress},
	{"server.use-forward-headers", "false", ownAddress},
	{"server.tomcat.remoteip.", "", ownAddress},
	{"server.ssl.protocol", "TLS", "use " + keySSLProtocols},
	{"server.ssl.", "", ""},
	{"server.http2.", "false", "the HTTP port serves HTTP/1.1"},
	{"server.servlet.", "", ""},
	{"server.tomcat.", "", ""},
	{"server.context-path", ContextPath, "use " + keyContextPath},
	{"server.", "", ""},
	{"spring.ssl.", "", ""},
	{"spring.mvc.servlet.", "", ""},
	{"spring.security.", "false", "use " + keyAuth},
	{"spring.config.", "", onlyOneFile},
	{"spring.profiles.", "", onlyOneFile},
	{"spring.application.json", "", onlyOneFile},
	{"management.server.", "", "the actuator endpoints are on the HTTP port"},
	{"management.endpoint", "", "the endpoints are /actuator/health and /actuator/prometheus"},
	{"management.security", "false", ownPermissions},
	{"management.port", "", ""},
	{"management.address", "", ""},
	{"management.context-path", "", ""},
	{"tls.", "false", "use server.ssl.* and nacos.remote.server.rpc.tls.*"},
	{"nacos.remote.server.rpc.tls.", "", ""},
	{"nacos.remote.peer.", "false", "traffic between nodes is authenticated and encrypted with " + keyClusterKey},
	{"nacos.remote.client.", "false", ""},
	{"nacos.security.ignore.urls", "/,/error,/**/*.css,/**/*.js,/**/*.html,/**/*.map,/**/*.svg,/**/*.png,/**/*.ico,/console-ui/public/**," +
		"/v1/auth/**,/v1/console/health/**,/actuator/**,/v1/console/server/**", ownPermissions},
	{"nacos.security.", "", ownPermissions},
	{"nacos.core.auth.caching.enabled", "*", ""}, // changes take effect immediately
	{"nacos.core.auth.plugin.nacos.token.cache.enable", "*", ""},
	{"nacos.core.auth.ldap.ignore.partial.result.exception", "*", ""}, // referrals are always ignored
	{"nacos.core.auth.enable.userAgentAuthWhite", "false", "a User-Agent authenticates no one"},
	{"nacos.core.auth.controller-method-cache.", "*", ""}, // how Java finds the permission of a route
	{"nacos.core.auth.", "", ""},
	{"nacos.plugin.auth.nacos.caching.enabled", "*", ""},
	{"nacos.plugin.auth.nacos.token.cache.enable", "*", ""},
	{"nacos.plugin.auth.nacos.token.fingerprint.required", "*", ""}, // tokens end with their account in any case
	{"nacos.plugin.auth.nacos.anonymous.ai.enabled", "false", ""},
	{"nacos.plugin.auth.ldap.ignore-partial-result-exception", "*", ""},
	{"nacos.plugin.auth.", "", ""},
	{"nacos.auth.", "", "see nacos.core.auth.* in docs/settings.md"},
	{"nacos.plugin.datasource.log.", "*", ""},
	{"nacos.plugin.datasource.db.pool.", "*", ""},
	{"nacos.plugin.datasource.db.query-timeout", "3", ""},
	{"nacos.plugin.datasource", "", ""},
	{"spring.datasource.url", "", "use " + keyDBURL},
	{"nacos.plugin.control.", "", ""},
	{"nacos.core.param.check.", "true", "parameters are always checked"},
	{"nacos.core.api.compatibility.", "true", "the v1 and v2 APIs are always served"},
	{"nacos.prometheus.metrics.enabled", "true", "Prometheus service discovery is served to those who may read services"},
	{"nacos.console.remote.", "*", ""}, // only for a separate console
	{
		"nacos.console.port", "",
		"the web console is on the HTTP port. For probes and scripts that need the v3 console API on its own port, set " + keyConsolePort,
	},
	{"nacos.console.", "", "the console is on the HTTP port, at the context path"},
	{"nacos.server.grpc.port.offset", "1000", "the gRPC port is the HTTP port + 1000"},
	{"nacos.server.", "", ""},
	{"nacos.remote.grpc.listen.ip", "", "use " + keyAddress},
	{"nacos.inetutils.", "", ""},
	{"nacos.preferHostnameOverIp", "false", "use " + keyPreferHostname},
	{"nacos.core.member.", "", ""},
	{"nacos.member", "", ""},
	{"nacos.core.address-server.", "", "the address server is retried for two minutes"},
	{"address.server.", "", ""},
	{"nacos.naming.dns.forward-refresh-interval-seconds", "*", ""}, // host names are resolved for each query
	{"nacos.naming.dns.", "", ""},
	{"nacos.istio.mcp.server.enabled", "false", ""},
	{"nacos.k8s.sync.enabled", "false", ""},
	{"nacos.ai.mcp.registry.enabled", "false", ""},
	{"nacos.ai.skill.registry.enabled", "false", ""},
	{"nacos.ai.ard.enabled", "false", ""},
}

// guardPrefix is the prefix of a guard in the forms that names are compared with.
type guardPrefix struct {
	relaxed string
	// Variables have no dots. This is empty for a prefix of one word, which would match those of other programs.
	variable string
}

// guardPrefixes has an entry for each of guards.
var guardPrefixes = sync.OnceValue(func() []guardPrefix {
	prefixes := make([]guardPrefix, len(guards))
	for i, g := range guards {
		prefixes[i].relaxed = relaxed(g.prefix)
		if strings.Contains(strings.TrimSuffix(g.prefix, "."), ".") {
			prefixes[i].variable = normalizeKey(g.prefix)
		}
	}
	return prefixes
})

// guardOf returns the guard of a key or environment variable, or nil.
func guardOf(name string) *guard {
	words := relaxed(name)
	isVariable := !strings.Contains(name, ".")
	for i, prefix := range guardPrefixes() {
		matchesVariable := isVariable && prefix.variable != "" && strings.HasPrefix(words, prefix.variable)
		if matchesVariable || strings.HasPrefix(words, prefix.relaxed) {
			return &guards[i]
		}
	}
	return nil
}

// unsupported warns about the guarded settings that have not been read. Call it last.
func (p *Properties) unsupported() (out []string) {
	check := func(name, value, source string) {
		g := guardOf(name)
		if g == nil || p.read[normalizeKey(withoutIndex(name))] {
			return
		}
		if expanded, err := (&expander{p: p}).expand(value, nil); err == nil {
			value = strings.TrimSpace(expanded)
		}
		same, problem := g.same, "not supported, "+cmp.Or(g.instead, "ignored")
		if i := slices.IndexFunc(keys, func(k Key) bool { return normalizeKey(k.Name) == normalizeKey(withoutIndex(name)) }); i >= 0 {
			same, problem = keys[i].Default, "has no effect with the other settings"
		} else if newSpelling(name) != "" {
			problem = "has no effect with the other settings"
		}
		if value != "" && same != "*" && !strings.EqualFold(value, same) {
			out = append(out, fmt.Sprintf("%s: %s (%s)", name, problem, source))
		}
	}
	for source, layer := range map[string]map[string]string{p.fileName: p.file, "--set": p.set, javaOptionsSource: p.javaOptions} {
		for key, value := range layer {
			if isKnownKey(key) || isRelaxedKey(key) || mistyped(key) == "" { // otherwise it has a warning already
				check(key, value, source)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.env)) {
		if !isImageVariable(name) && !injectedByKubernetes(name, p.env[name]) {
			check(name, p.env[name], "environment variable")
		}
	}
	slices.Sort(out)
	return out
}
