package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// environment is the process's environment, as a source of properties.
type environment map[string]string

func newEnvironment(environ []string) environment {
	env := make(environment, len(environ))
	for _, e := range environ {
		// An empty variable counts as unset: scripts export names that they have no value for.
		name, value, _ := strings.Cut(e, "=")
		value = strings.TrimSpace(value) // a secret may end in a newline
		if name != "" && value != "" {
			env[name] = value
		}
	}
	return env
}

func emptyVariables(environ []string) map[string]bool {
	empty := map[string]bool{}
	for _, e := range environ {
		if name, value, _ := strings.Cut(e, "="); strings.TrimSpace(value) == "" {
			empty[name] = true
		}
	}
	return empty
}

// lookup finds the variable that sets the property key, under any of its names.
func (env environment) lookup(key string) (value, name string, ok bool) {
	if len(env) == 0 {
		return "", "", false
	}
	for _, name := range envNames(key) {
		if value, ok := env[name]; ok && !serviceLink(name, value) {
			return value, name, true
		}
	}
	if guardOf(key) != nil { // Spring also accepts server_ssl_keystore and server.ssl.keyStore
		want := normalizeKey(key)
		for _, name := range slices.Sorted(maps.Keys(env)) {
			if normalizeKey(name) == want && strings.ContainsAny(name, "_.") && !serviceLink(name, env[name]) {
				return env[name], name, true
			}
		}
	}
	return env.image(key)
}

// envNames returns the variables that set a property, highest precedence first: those with the
// NACTOR_ prefix, then those without, each in the spellings that current and older versions of
// Spring's relaxed binding accept. For nacos.naming.expireInstance these include
// NACOS_NAMING_EXPIRE_INSTANCE and NACOS_NAMING_EXPIREINSTANCE.
func envNames(key string) []string {
	words := envName(splitCamel(key))
	flat := envName(key)
	joined := envName(strings.ReplaceAll(key, "-", ""))
	var names []string
	if !strings.HasPrefix(key, "nactor.") {
		names = append(names, "NACTOR_"+words, "NACTOR_"+flat, "NACTOR_"+joined)
	}
	return append(names, words, flat, joined, key)
}

func envName(key string) string {
	return strings.Map(func(r rune) rune {
		if r == '.' || r == '-' {
			return '_'
		}
		return unicode.ToUpper(r)
	}, key)
}

// splitCamel turns expireInstance into expire-Instance.
func splitCamel(key string) string {
	var b strings.Builder
	lower := false
	for _, r := range key {
		if lower && unicode.IsUpper(r) {
			b.WriteByte('-')
		}
		lower = unicode.IsLower(r)
		b.WriteRune(r)
	}
	return b.String()
}

// inKubernetes reports whether the server runs in a pod.
func (env environment) inKubernetes() bool { return env["KUBERNETES_SERVICE_HOST"] != "" }

// serviceLink reports whether a variable is a service link, which Kubernetes injects into every
// pod. Without this check, a service called nactor-server would set the port.
func serviceLink(name, value string) bool {
	return strings.HasSuffix(name, "_PORT") && (strings.HasPrefix(value, "tcp://") || strings.HasPrefix(value, "udp://"))
}

// injectedByKubernetes reports whether a variable may be one of those that describe a service.
func injectedByKubernetes(name, value string) bool {
	return serviceLink(name, value) || strings.Contains(name, "_SERVICE_") || strings.Contains(name, "_PORT_")
}

// The sources that [Properties.Lookup] names.
const (
	javaOptionsSource = "JAVA_OPT"
	variableSource    = "environment variable " // followed by its name
)

var securityPrefixes = []string{"server.ssl.", "spring.ssl.", "nacos.remote.server.rpc.tls.", "nacos.core.auth.", authPrefix33}

// javaOptions returns the TLS and authentication settings among the -D flags that Nacos's scripts
// pass to Java. Ignoring those would leave the server open.
func (env environment) javaOptions() map[string]string {
	out := map[string]string{}
	for flag := range strings.FieldsSeq(env["JAVA_OPT"] + " " + env["JAVA_OPT_EXT"]) {
		key, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(flag, "-D"), "--"), "=")
		if slices.ContainsFunc(securityPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			out[key] = strings.Trim(value, `"'`)
		}
	}
	return out
}

// warnings reports variables that look like Nactor settings but have no effect.
func (env environment) warnings() []string {
	// These are for the systemd unit and the other commands.
	known := map[string]bool{"NACTOR_ARGS": true, "NACTOR_TOKEN": true, "NACTOR_USER": true, "NACTOR_PASSWORD": true, "NACTOR_PASSWORD_FILE": true}
	for _, k := range keys {
		for _, key := range namesOf(k.Name) {
			for _, name := range envNames(key) {
				known[name] = true
			}
		}
	}
	var out []string
	for name, value := range env {
		switch {
		case serviceLink(name, value) && known[name]:
			out = append(out, fmt.Sprintf("environment variable %s=%s looks like a Kubernetes service link and is ignored", name, value))
		case !strings.HasPrefix(name, "NACTOR_") || known[name] || newSpelling(name[len("NACTOR_"):]) != "" || injectedByKubernetes(name, value):
		default:
			out = append(out, fmt.Sprintf("environment variable %s sets no property that this version reads", name))
		}
	}
	slices.Sort(out)
	return append(out, env.imageWarnings()...)
}
