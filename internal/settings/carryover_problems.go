package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"nactor/internal/sys/shell"
)

// criticalPrefixes begin the settings that decide data, addresses or security.
var criticalPrefixes = []string{
	keyDBNum, keyDBURL, keyDBUser, keyDBPassword, keyEmbedded, keyPlatform22, keyPlatform, "spring.datasource.url", "jasypt.",
	"db.pool.config.catalog", "db.pool.config.schema", "db.pool.config.readOnly",
	"db.pool.config.dataSourceProperties.ssl", "db.pool.config.dataSourceProperties.useSSL", "db.pool.config.dataSourceProperties.requireSSL",
	keyPort, keyAddress, keyContextPath, keyMembers, keyLookup, "nacos.server.", "nacos.inetutils.", "address.server.",
	"spring.mvc.servlet.path", "nacos.core.member.meta.raftPort",
	KeyManagementAuth, "nacos.core.auth.", "nacos.security.", "spring.security.", "server.ssl.", "tls.", "nacos.remote.server.rpc.tls.",
}

// launchPrefixes begin the properties that configure the JVM or locate the other settings, and those
// that startup.sh and a rollback add.
var launchPrefixes = []string{
	"java.", "jdk.", "sun.", "com.sun.", "file.", "user.", "log4j", "io.netty.", "networkaddress.", "loader.", "logging.config",
	"spring.config.", "spring.profiles", "nacos.home", keyStandalone, "server.max-http-request-header-size",
	"nacos.naming.data.warmup", "nacos.naming.empty-service.clean.initial-delay-ms", "server.tomcat.max-swallow-size",
	"spring.main.sources", "nacos.naming.use-new-raft.first", "nacos.naming.distro.loadDataRetryDelayMillis", "nacos.core.protocol.distro.data.load.retryDelayMs",
	"nacos.naming.clean.loadDataRetryDelayMillis",
}

// stockExemptions are in the files of some releases of Nacos. This server is stricter without them.
var stockExemptions = []string{"nacos.security.ignore.urls", "nacos.core.auth.enable.userAgentAuthWhite"}

// clientPrefixes begin variables that a machine has for its applications, such as NACOS_SERVER_ADDR.
var clientPrefixes = []string{"nacos.server.", "address.server.", "spring.datasource.", "spring.security."}

func isCritical(name string) bool { return hasKeyPrefix(name, criticalPrefixes) }

func hasKeyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(normalizeKey(name), normalizeKey(prefix)) })
}

func (t *Carryover) report(p Problem) {
	if !slices.Contains(t.Problems, p) {
		t.Problems = append(t.Problems, p)
	}
}

func (t *Carryover) reject(key, from, problem string) {
	t.report(Problem{fmt.Sprintf("%s, from %s, %s", key, from, problem), "give Java a value that Nactor accepts, and restart it", isCritical(key)})
}

// checkUnsupported reports the sources that cannot be read, and the settings that this server lacks.
func (t *Carryover) checkUnsupported() {
	for _, reason := range t.java.unread {
		t.report(Problem{"Java may have more settings, but " + reason, "move them to " + mainFile + ", and restart Java", true})
	}
	seen := map[string]bool{}
	for _, s := range t.java.sources {
		isFile := !slices.Contains([]string{argumentSource, systemSource, environmentSource}, s.name)
		byCritical := map[bool][]string{}
		for _, name := range slices.Sorted(maps.Keys(s.values)) {
			if !seen[normalizeKey(name)] && t.isUnsupported(s, name) {
				isStock := isFile && slices.Contains(stockExemptions, name)
				forClients := s.name == environmentSource && hasKeyPrefix(name, clientPrefixes)
				critical := isCritical(name) && !isStock && !forClients
				byCritical[critical] = append(byCritical[critical], name)
			}
			seen[normalizeKey(name)] = true
		}
		for _, critical := range []bool{true, false} {
			if names := byCritical[critical]; names != nil {
				t.report(Problem{fmt.Sprintf("Nactor does not support %s, from %s", strings.Join(names, ", "), s.name),
					"if you can do without, remove that from Java's settings; see docs/settings.md", critical})
			}
		}
	}
}

func (t *Carryover) isUnsupported(s source, name string) bool {
	g := guardOf(name)
	switch s.name {
	case jarSource, DefaultSource:
		return false
	case mainFile: // doctor lists the others, most of which Nacos ships
		if (g == nil && !isCritical(name)) || newSpelling(name) != "" {
			return false
		}
	case environmentSource: // most variables are not for Nacos
		if g == nil || similar(name) != "" || t.java.variables[name] || isImageVariable(name) || injectedByKubernetes(name, s.values[name]) {
			return false
		}
	}
	isLaunch := slices.ContainsFunc(launchPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	if isLaunch || t.java.used[listName(name)] {
		return false
	}
	value, _, _ := t.java.expand(s.values[name]) // Java cannot have used a broken one
	asHere := g != nil && (g.same == "*" || strings.EqualFold(value, g.same))
	return value != "" && !asHere
}

// scriptVariables are exported by Nacos's startup.sh, and end with it.
var scriptVariables = []string{"FUNCTION_MODE", "MEMBER_LIST", "EMBEDDED_STORAGE"}

// checkVariables reports the variables that would give a setting another value than it has in Java,
// which ignores them or prefers a flag.
func (t *Carryover) checkVariables(lasting environment) {
	plain := t.properties()
	names := slices.Concat(carriedKeys(), []string{keyContextPath}, indexedDBNames(keyDBURL), indexedDBNames(keyDBUser), indexedDBNames(keyDBPassword))
	env := newEnvironment(t.java.command.Env)
	maps.Copy(env, lasting)
	maps.DeleteFunc(env, func(name, _ string) bool { return strings.HasPrefix(name, "NACTOR_") }) // those are meant to override
	for _, key := range names {
		for _, variable := range plain.overriders(key, env) {
			t.java.variables[variable] = true
			t.Misread = append(t.Misread, variable)
			if !slices.Contains(scriptVariables, variable) {
				comesBack := lasting[variable] != ""
				t.report(Problem{fmt.Sprintf("the variable %s would give %s another value than it has in Java", variable, key),
					"unset it wherever Nactor is started", comesBack && isCritical(key)})
			}
		}
	}
}

// findLost sets t.Lost. It compares expanded values, so a placeholder counts as the setting that it fills.
func (t *Carryover) findLost(lasting []string) {
	unchanged := Properties{home: t.java.home, file: normalizeDBKeys(t.file), fileName: mainFile}
	restarted := unchanged
	restarted.env = newEnvironment(lasting)
	restarted.emptyEnv = emptyVariables(lasting)
	for _, name := range slices.Concat(scriptVariables, assignedByScript(t.java.home)) {
		delete(restarted.env, name)
	}
	restarted.keepLoginsOn()
	for _, key := range carriedKeys() {
		if !t.properties().agrees(&unchanged, key) && !t.properties().agrees(&restarted, key) {
			_, from := t.java.lookup(key)
			t.Lost = append(t.Lost, Change{Key: key, Source: from})
		}
	}
}

// assignedByScript returns the variables that Java's startup.sh sets. That script is replaced.
func assignedByScript(home string) (names []string) {
	for _, c := range readScript(shell.Shell{}, home, startupScript) {
		for _, a := range c.Assigned {
			names = append(names, a.Name)
		}
	}
	return names
}

// agrees reports whether other has the same value of a setting, for all databases of p.
func (p *Properties) agrees(other *Properties, key string) bool {
	if !isIndexedDBKey(key + ".0") {
		return sameSetting(key, p.effective(key), other.effective(key))
	}
	for i := range read(&reader{p: p}, keyDBNum, integer(1, 16)) {
		ours := &reader{p: p}
		theirs := &reader{p: other}
		_, want := ours.indexed(key, i)
		if _, got := theirs.indexed(key, i); got != want || len(theirs.errs) > len(ours.errs) {
			return false
		}
	}
	return true
}

// overriders returns the variables that change the value of a setting.
func (p *Properties) overriders(key string, env environment) (variables []string) {
	candidates := append(envNames(key), "JAVA_OPT", "JAVA_OPT_EXT")
	for _, v := range imageVariables {
		if v.key == key {
			candidates = append(candidates, v.name)
		}
	}
	if key == keyTokenSecret || key == keyTokenTTL { // Java has the older names, which stay in use
		return nil
	}
	for _, name := range candidates {
		if env[name] == "" {
			continue
		}
		with := *p
		with.env = environment{name: env[name]}
		with.javaOptions = with.env.javaOptions()
		with.keepLoginsOn()
		if !sameSetting(key, p.effective(key), with.effective(key)) {
			variables = append(variables, name)
		}
	}
	return variables
}

// effective is like [Properties.Value], but considers the other names of a setting.
func (p *Properties) effective(key string) string {
	r := &reader{p: p}
	switch list := strings.TrimSuffix(key, ".0"); list {
	case keyContextPath, keyContextPath2:
		return r.contextPath()
	case keyDBURL, keyDBUser, keyDBPassword:
		_, value := r.indexed(list, 0)
		return value
	}
	return p.Value(key)
}
