package settings

import (
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/sys/shell"
)

// Nacos reads settings from more sources than this server does. If one of them asks for a login or
// for TLS, and this server would provide none, it must not start. This file finds what Nacos would
// really apply; unapplied.go warns about what it only might.

// demand is a setting that asks for a protection.
type demand struct {
	key      string
	asks     func(value string) bool
	provided bool
}

// checkDemands records an error for each protection that Nacos would provide in this home, and c does not.
func (r *reader) checkDemands(c *Config) {
	java := r.p.asNacos(c.Mode)
	flags := r.p.definiteFlags()
	isGiven := func(value string) bool { return value != "" }
	needsCertificate := func(value string) bool { return strings.EqualFold(value, "need") }
	httpsDecided := c.HTTP.Enabled || r.isSet(keySSL) || isFalse(java.value(keySSL))
	for _, d := range []demand{
		{keyAuth, isTrue, c.Access.Required},
		{keyAdminAuth, isTrue, c.Access.AdminAPI},
		{keyConsoleAuth, isTrue, c.Access.ConsoleAPI},
		{keySSL, isTrue, c.HTTP.Enabled},
		{keySSLCert, isGiven, httpsDecided},
		{keySSLStore, isGiven, httpsDecided},
		{keySSLBundle, isGiven, httpsDecided},
		{keySSLClientAuth, needsCertificate, !c.HTTP.Enabled || needsCertificate(r.p.Value(keySSLClientAuth))},
		{keyTLS, isTrue, c.GRPC.Enabled},
		{keyTLSMutual, isTrue, !c.GRPC.Enabled || r.p.isOn(r.p.Value(keyTLSMutual))},
		{keyTLSPlain, isFalse, !c.GRPC.Enabled || !c.GRPC.AllowPlain},
	} {
		if _, source, _ := r.p.Lookup(d.key); d.provided || source == "--set" {
			continue
		}
		if value, from := demanded(flags, java, d); from != "" {
			r.addError(&Error{
				Key: d.key, Value: value, Source: from,
				Problem: "would protect Nacos, but this server does not read it from there, and does not start unprotected: " +
					"move it to " + mainFile + " with the settings that it needs, or remove it",
			})
		}
	}
}

func isFalse(value string) bool { return value != "" && !isTrue(value) }

// asNacos returns the sources of a Nacos that is started in this home, with these variables.
func (p *Properties) asNacos(mode Mode) *javaSettings {
	args := slices.Concat([]string{"java"}, splitOptions(p.env["JAVA_OPT"]), []string{"-jar", "nacos-server.jar"}, splitOptions(p.env["JAVA_OPT_EXT"]))
	if mode == Standalone {
		args = append(args, "--"+keyStandalone+"=true")
	}
	if older := filepath.Join(p.home, "init.d"); len(springFiles(older)) > 0 { // as the images up to 2.1.0 do
		args = append(args, "--spring.config.name=application,custom", "--spring.config.additional-location=file:"+older+"/")
	}
	args = append(args, "--spring.config.additional-location=file:"+filepath.Join(p.home, "conf")+"/")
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

// demanded returns the value with which a source asks for a protection, and the source's name, which
// is "" if none does. The file with the highest precedence decides among the files. A flag or a
// variable can ask for a login, but cannot cancel a file's demand for it.
func demanded(flags []source, java *javaSettings, d demand) (value, from string) {
	for i, s := range slices.Concat(flags, java.sources) {
		isFile := i >= len(flags) && !slices.Contains([]string{argumentSource, inlineSource, systemSource}, s.name)
		raw, found := java.find(s, d.key)
		value, _, _ := java.expand(raw) // Nacos would not start with a broken reference
		switch {
		case !found:
		case s.name == environmentSource && slices.Contains(loginSwitches, d.key):
		case s.name == environmentSource, s.name == mainFile: // this server has read these itself
			return "", ""
		case s.name == DefaultSource: // the version of Nacos is only a guess
		case d.asks(value):
			return value, s.name
		case isFile:
			return "", ""
		}
	}
	return "", ""
}
