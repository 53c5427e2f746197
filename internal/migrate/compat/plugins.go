package compat

import (
	"archive/zip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/settings"
)

// pluginKinds are Nacos's extension points, by the package of their interfaces.
var pluginKinds = []struct{ pkg, name, advice string }{
	{"plugin.encryption.", "encryption", "its configs are served as stored, so every client needs the plugin"},
	{"plugin.auth.", "authentication", "use passwords, LDAP or OpenID Connect; see docs/authentication.md"},
	{"plugin.config.", "config change", "publications no longer pass through it; see docs/webhooks.md and docs/safe-config-changes.md"},
	{"plugin.control.", "control", "its limits no longer apply; see docs/limits.md"},
	{"plugin.environment.", "environment", "settings that it decrypts or computes must be given in plain text, or as environment variables"},
	{"plugin.trace.", "trace", "use docs/events.md or docs/webhooks.md instead"},
	{"plugin.datasource.", datasource, "only MySQL, MariaDB and PostgreSQL are supported; move the data with nactor import"},
	{"api.cmdb.", "CMDB", "selectors no longer filter instances"},
	{"api.selector.", "selector", "selectors no longer filter instances"},
}

const datasource = "datasource"

var (
	// stockJar matches the plugins that Nacos ships, whose functions are built in or named elsewhere.
	stockJar = regexp.MustCompile(`(?i)^(default-(auth|control)-plugin-\d|` +
		`nacos-(default-|(ldap|oidc)-auth-|qdrant-ai-|datasource-plugin-((ext-)?base|oracle-\d)))`)
	// databaseJar matches the drivers and datasource plugins of the databases that need none here.
	databaseJar = regexp.MustCompile(`(?i)mysql|mariadb|postgres|derby`)
)

// plugins reports the jars that Nacos would load.
func plugins(p *settings.Properties) (out []Finding) {
	var jars []string
	for dir := range strings.SplitSeq("plugins,"+p.Value("NACOS_EXT_PLUGIN_DIRS")+","+p.Value("loader.path"), ",") {
		dir = strings.TrimSpace(dir)
		if dir != "" {
			jars = append(jars, findJars(fromHome(p, dir), 2)...)
		}
	}
	slices.Sort(jars)
	var others sample
	for _, jar := range slices.Compact(jars) {
		name, base, services := settings.InHome(p.Home(), jar), filepath.Base(jar), servicesOf(jar)
		var kind, advice string
		for _, k := range pluginKinds {
			if strings.Contains(services, "com.alibaba.nacos."+k.pkg) {
				kind, advice = k.name, k.advice
				break
			}
		}
		switch {
		case strings.HasPrefix(base, "nacos-aes-encryption-plugin"), strings.Contains(services, aesPlugin):
			if !Decrypts(p) {
				out = append(out, note("plugins", "the AES encryption plugin "+name+" is not loaded", aesAdvice))
			}
		case stockJar.MatchString(base), databaseJar.MatchString(base) && (kind == "" || kind == datasource):
		case kind != "":
			out = append(out, note("plugins", "the "+kind+" plugin "+name+" is not loaded", advice))
		default:
			others.add(name)
		}
	}
	if others.count > 0 {
		out = append(out, note("plugins", "Java plugins and libraries are not loaded ("+others.String()+")",
			"check that nothing depends on them, and remove them"))
	}
	return out
}

const aesPlugin = "com.alibaba.nacos.plugin.encryption.AesEncryptionPluginService"

// findJars returns the jars at a path, down to a depth of directories. It follows symbolic links.
func findJars(path string, depth int) (jars []string) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && strings.EqualFold(filepath.Ext(path), ".jar") {
		return []string{path}
	}
	if depth == 0 {
		return nil
	}
	entries, _ := os.ReadDir(path) // most homes have no plugins
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "..") { // Kubernetes keeps a second copy of a mounted volume there
			jars = append(jars, findJars(filepath.Join(path, e.Name()), depth-1)...)
		}
	}
	return jars
}

// servicesOf returns the interfaces that a jar implements for Java's service loader, and the classes
// of its encryption plugins. It is "" for an unreadable jar.
func servicesOf(jar string) string {
	z, err := zip.OpenReader(jar)
	if err != nil {
		return ""
	}
	defer z.Close()
	var text strings.Builder
	for _, f := range z.File {
		name, ok := strings.CutPrefix(f.Name, "META-INF/services/")
		if !ok {
			continue
		}
		text.WriteString("\n" + name + "\n")
		if !strings.HasSuffix(name, ".EncryptionPluginService") {
			continue
		}
		if r, err := f.Open(); err == nil {
			_, _ = io.CopyN(&text, r, 16<<10) // ends with EOF
			r.Close()
		}
	}
	return text.String()
}
