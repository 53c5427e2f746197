package settings

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/shell"
)

// Nacos reads settings from more sources than this server does. If one of them asks for a login, TLS,
// a listen address or a database that this server would not provide, it must not start. This file
// finds what Nacos would really apply; unapplied.go warns about what it only might.

// demand is a setting that Nacos's other sources must not contradict.
type demand struct {
	key      string
	asks     func(value string) bool // for something that needs to be provided
	provided bool
}

// checkDemands records an error for each thing that Nacos would provide in this home, and c does not.
func (r *reader) checkDemands(c *Config) {
	java := r.p.asNacos(c.Mode)
	for _, err := range java.invalid {
		r.addError(fmt.Errorf("%w. Nacos would read that file, and it may ask for a login: move its settings to %s, and remove it", err, mainFile))
	}
	r.checkLoginsDecided(java)
	flags := r.p.definiteFlags()
	check := func(demands []demand, effect string) {
		for _, d := range demands {
			if _, source, _ := r.p.Lookup(d.key); d.provided || source == "--set" {
				continue
			}
			if value, from := demanded(flags, java, d); from != "" {
				r.addError(&Error{
					Key: d.key, Value: value, Source: from,
					Problem: effect + ", but this server does not read it from there, and does not start without it: " +
						"move it to " + mainFile + " with the settings that it needs, or remove it",
				})
			}
		}
	}
	check(r.protectionDemands(c, java), "would protect Nacos")
	check(r.databaseDemands(c), "would select the database of Nacos")
}

func (r *reader) protectionDemands(c *Config, java *javaSettings) []demand {
	isGiven := func(value string) bool { return value != "" }
	httpsDecided := c.HTTP.Enabled || r.isSet(keySSL) || isFalse(java.value(keySSL))
	limitsAddress := func(value string) bool {
		addr, _ := ipaddr.Parse(value)
		return value != "" && !addr.IsUnspecified() && ipaddr.Canonical(value) != ipaddr.Canonical(c.BindAddress)
	}
	return []demand{
		{keyAuth, isTrue, c.Access.Required},
		{keyAdminAuth, isTrue, c.Access.AdminAPI},
		{keyConsoleAuth, isTrue, c.Access.ConsoleAPI},
		{keyAddress, limitsAddress, false},
		{keySSL, isTrue, c.HTTP.Enabled},
		{keySSLCert, isGiven, httpsDecided},
		{keySSLStore, isGiven, httpsDecided},
		{keySSLBundle, isGiven, httpsDecided},
		{keySSLClientAuth, needsCertificate, !c.HTTP.Enabled || needsCertificate(r.p.Value(keySSLClientAuth))},
		{keyTLS, isTrue, c.GRPC.Enabled},
		{keyTLSMutual, isTrue, !c.GRPC.Enabled || r.p.isOn(r.p.Value(keyTLSMutual))},
		{keyTLSPlain, isFalse, !c.GRPC.Enabled || !c.GRPC.AllowPlain},
	}
}

func (r *reader) databaseDemands(c *Config) []demand {
	probe := &reader{p: r.p} // the errors have been reported
	urlKey, url := probe.indexed(keyDBURL, 0)
	url = cmp.Or(url, probe.imageURL())
	_, urlSource, _ := r.p.Lookup(urlKey)
	urlDecided := c.Storage != External || urlSource == "--set" // in Nacos too, a URL alone selects nothing
	otherURL := func(value string) bool { return value != "" && !sameDatabase(value, url) }

	_, platformSource, _ := r.p.Lookup(r.either(keyPlatform, keyPlatform22))
	otherPlatform := func(value string) bool {
		platform := platformOf(value)
		return platform != "" && platform != c.Database.Platform
	}
	return []demand{
		{keyPlatform, otherPlatform, platformSource == "--set"},
		{keyPlatform22, otherPlatform, platformSource == "--set"},
		{keyPlatform33, otherPlatform, platformSource == "--set"},
		{keyDBURL, otherURL, urlDecided},
		{dbPrefix33 + "url", otherURL, urlDecided},
	}
}

func isFalse(value string) bool { return value != "" && !isTrue(value) }

// asNacos returns the sources of a Nacos that is started in this home, with these variables.
func (p *Properties) asNacos(mode Mode) *javaSettings {
	args := slices.Concat([]string{"java"}, splitOptions(p.env["JAVA_OPT"]), []string{"-jar", "nacos-server.jar"}, splitOptions(p.env["JAVA_OPT_EXT"]))
	if mode == Standalone {
		args = append(args, "--"+keyStandalone+"=true")
	}
	// The locations are relative, because the path of the home may have a comma or a wildcard.
	if len(springFiles(filepath.Join(p.home, "init.d"))) > 0 { // as the images up to 2.1.0 do
		args = append(args, "--spring.config.name=application,custom", "--spring.config.additional-location=file:init.d/")
	}
	args = append(args, "--spring.config.additional-location=file:conf/")
	c := JavaCommand{Args: args}
	for name, value := range p.env {
		c.Env = append(c.Env, name+"="+value)
	}
	return readJava(p.home, c, func(text string) string { return ApplyChanges(text, p.pending) })
}

// javaVariables are passed to Java by the JVM itself, or by Nacos's scripts.
var javaVariables = []string{"JAVA_OPT", "JAVA_OPT_EXT", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"}

// startupScript may still be that of Nacos, with flags that its operator has added.
const startupScript = "bin/startup.sh"

// definiteFlags returns the flags that Java would get in any case: those in its variables, and those
// that the startup script always reaches.
func (p *Properties) definiteFlags() (flags []source) {
	sh := p.shell()
	sh.OnlyCertain = true
	for _, name := range javaVariables {
		flags = append(flags, source{variableSource + name, javaFlags(p.env[name])})
	}
	commands := slices.DeleteFunc(readScript(sh, p.home, startupScript), shell.Command.Prints)
	for i := range commands {
		commands[i].Input = "" // Java takes no flags from a here-document
	}
	return append(flags, source{startupScript, scriptFlags(commands)})
}

// demanded returns the value with which a source asks for something, and the source's name, which
// is "" if none does. The file with the highest precedence decides among the files. A flag or a
// variable can ask for a login, but cannot cancel a file's demand for it.
func demanded(flags []source, java *javaSettings, d demand) (value, from string) {
	for i, s := range slices.Concat(flags, java.sources) {
		isFile := i >= len(flags) && !slices.Contains([]string{argumentSource, inlineSource, systemSource}, s.name)
		items := java.findList(s, d.key)
		if items == nil {
			continue
		}
		value, _, brokenErr := java.expand(items[0])
		switch {
		case s.name == environmentSource && slices.Contains(loginSwitches, d.key):
		case s.name == environmentSource, s.name == mainFile: // this server has read these itself
			return "", ""
		case s.name == DefaultSource: // the version of Nacos is only a guess
		case brokenErr != nil && isFile: // Nacos would not start either
			return items[0], s.name
		case d.asks(value):
			return value, s.name
		case isFile:
			return "", ""
		}
	}
	return "", ""
}
