package settings

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// imageVariable is an environment variable of Nacos's container images whose name differs from its
// property's. Ignoring one could leave the server without authentication, or standalone by mistake.
type imageVariable struct {
	name, key string
	values    map[string]string // maps the accepted values to property values; nil accepts all unchanged
}

// If several variables set the same property, the first wins.
var imageVariables = []imageVariable{
	{"MODE", keyStandalone, map[string]string{"standalone": "true", "cluster": "false"}}, // other programs use MODE with other values
	{"NACOS_APPLICATION_PORT", keyPort, nil},
	{"NACOS_SERVER_PORT", keyPort, nil},
	{"NACOS_CONSOLE_PORT", keyNacosConsolePort, nil},
	{"PREFER_HOST_MODE", keyPreferHostname, map[string]string{"hostname": "true", "ip": "false"}},
	{"PREFERRED_NETWORKS", keyPreferred, nil},
	{"IGNORED_INTERFACES", keyIgnored, nil},
	{"USE_ONLY_SITE_INTERFACES", keySiteLocal, nil},
	{"MEMBER_LIST", keyMembers, nil},
	{"FUNCTION_MODE", keyFunctions, map[string]string{"naming": "naming", "config": "config", "all": "all", "microservice": "all", "ai": "ai"}},
	{"MYSQL_DATABASE_NUM", keyDBNum, nil},
	{"MYSQL_SERVICE_USER", keyDBUser, nil},
	{"MYSQL_SERVICE_PASSWORD", keyDBPassword, nil},
	{"DB_POOL_CONNECTION_TIMEOUT", keyDBPoolTimeout, nil},
	{"NACOS_AUTH_ENABLE", keyAuth, nil},
	{"NACOS_AUTH_ADMIN_ENABLE", keyAdminAuth, nil},
	{"NACOS_AUTH_CONSOLE_ENABLE", keyConsoleAuth, nil},
	{"NACOS_AUTH_SYSTEM_TYPE", keyAuthType, nil},
	{"NACOS_AUTH_TOKEN", keyTokenSecret, nil},
	{"NACOS_AUTH_TOKEN_EXPIRE_SECONDS", keyTokenTTL, nil},
	{"NACOS_AUTH_IDENTITY_KEY", keyIdentityHeader, nil},
	{"NACOS_AUTH_IDENTITY_VALUE", keyIdentityValue, nil},
}

// unsupportedImageVariables are the images' variables that have no effect on Nactor.
var unsupportedImageVariables = []string{
	"JVM_XMS", "JVM_XMX", "JVM_XMN", "JVM_MS", "JVM_MMS", "JAVA_OPT", "JAVA_OPT_EXT", "NACOS_DEBUG",
	"NACOS_EXT_PLUGIN_DIRS", "CUSTOM_SEARCH_NAMES",
	"TOMCAT_ACCESSLOG_ENABLED", "NACOS_SECURITY_IGNORE_URLS", "NACOS_AUTH_CACHE_ENABLE", "NACOS_AUTH_USER_AGENT_AUTH_WHITE_ENABLE",
	"NACOS_AUTH_ALLOW_ANONYMOUS_AI_ENABLED",
	"NACOS_CONSOLE_CONTEXTPATH", "NACOS_CONSOLE_CONTEXT_PATH", "NACOS_CORE_PARAM_CHECK_ENABLED",
	"NACOS_AI_REGISTRY_ENABLED", "NACOS_AI_REGISTRY_PORT", "NACOS_AI_PIPELINE_SKILL_SCANNER_ENABLED",
	"MYSQL_MASTER_SERVICE_HOST", "MYSQL_SLAVE_SERVICE_HOST",
}

func isImageVariable(name string) bool {
	supported := slices.ContainsFunc(imageVariables, func(v imageVariable) bool { return v.name == name })
	return supported || clusterVariable(name) || slices.Contains(unsupportedImageVariables, name)
}

// image finds the variable of Nacos's images that sets a property.
func (env environment) image(key string) (value, name string, ok bool) {
	for _, v := range imageVariables {
		value := env[v.name]
		if v.key != key || value == "" || serviceLink(v.name, value) {
			continue
		}
		if v.values != nil {
			value = v.values[value]
		}
		if value != "" {
			return value, v.name, true
		}
	}
	return "", "", false
}

// imageWarnings reports the variables of Nacos's images that are set but unsupported.
func (env environment) imageWarnings() (out []string) {
	var names []string
	for _, name := range unsupportedImageVariables {
		if env[name] != "" {
			names = append(names, name)
		}
	}
	if _, _, ok := env.image(keyFunctions); !ok && env["FUNCTION_MODE"] != "" {
		names = append(names, "FUNCTION_MODE="+env["FUNCTION_MODE"])
	}
	if len(names) > 0 {
		except := ""
		if len(env.javaOptions()) > 0 {
			except = ", except for TLS and authentication settings"
		}
		out = append(out, fmt.Sprintf("these environment variables of Nacos's images are not supported and are "+
			"ignored%s: %s", except, strings.Join(names, ", ")))
	}
	return out
}

// imageMembers returns the member list that Nacos's images would write to cluster.conf, and its
// source. The list is "" if they would write none.
func (env environment) imageMembers(port int) (list, name string) {
	const servers = "NACOS_SERVERS"
	if list := env[servers]; list != "" {
		return strings.Join(strings.Fields(list), ","), "environment variable " + servers
	}
	host, _ := os.Hostname()
	return env.statefulSet(host, port), "NACOS_REPLICAS and SERVICE_NAME"
}

var podName = regexp.MustCompile(`^(.+)-\d+$`)

// statefulSet returns the pod addresses that Nacos's Kubernetes manifests would discover. host is
// this pod's name.
func (env environment) statefulSet(host string, port int) string {
	replicas, err := strconv.Atoi(env["NACOS_REPLICAS"])
	set := podName.FindStringSubmatch(host)
	inStatefulSet := set != nil && env["SERVICE_NAME"] != "" && env["POD_NAMESPACE"] != ""
	if err != nil || !inStatefulSet || replicas > 99 {
		return ""
	}
	domain := env["DOMAIN_NAME"]
	if domain == "" {
		domain = "cluster.local"
	}
	var names []string
	for i := range replicas {
		names = append(names, fmt.Sprintf("%s-%d.%s.%s.svc.%s:%d", set[1], i, env["SERVICE_NAME"], env["POD_NAMESPACE"], domain, port))
	}
	return strings.Join(names, ",")
}

// MembersAdvice says which variables would give a node in a container its member list.
func (c *Config) MembersAdvice() string {
	if c.Raw.env["SERVICE_NAME"] == "" {
		return "In a container, set NACOS_SERVERS or MODE=standalone"
	}
	return "Nacos's peer-finder plugin is not used. A new StatefulSet needs POD_NAMESPACE, NACOS_REPLICAS (the number of pods) and NACTOR_CLUSTER_KEY"
}

// clusterVariable reports whether name is an image variable that configures a cluster.
func clusterVariable(name string) bool {
	return slices.Contains([]string{"NACOS_SERVERS", "MEMBER_LIST", "NACOS_REPLICAS"}, name)
}
