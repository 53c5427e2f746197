package settings

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nactor/internal/tlsport/tlsporttest"
)

// loadLines loads a standalone server. A line that begins with $ is an environment variable.
func loadLines(t *testing.T, dir, lines string) (*Config, error) {
	t.Helper()
	o, file := Options{Home: dir, Mode: "standalone", Environ: []string{}}, ""
	for line := range strings.SplitSeq(lines, "\n") {
		if variable, ok := strings.CutPrefix(line, "$"); ok {
			o.Environ = append(o.Environ, variable)
		} else {
			file += line + "\n"
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "conf", "application.properties"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(o)
}

func TestUnsupportedSettingsAreNamed(t *testing.T) {
	dir := home(t, nil)
	for line := range strings.FieldsSeq(`
		server.ssl.ciphers=x server.ssl.trustStore=x nacos.remote.server.rpc.tls.protocols=TLSv1.3 address.server.domain=127.0.0.1
		server.ssl.key-store-provider=x server.ssl.protocol=TLSv1.3 server.ssl.serverNameBundles[0].bundle=a $SERVER_SSL_TRUSTSTOREPROVIDER=x
		spring.ssl.bundle.pem.unused.keystore.certificate=a server.forward-headers-strategy=native server.tomcat.remoteip.internal-proxies=a
		server.tomcat.remote-ip-header=a server.servlet.session.cookie.secure=true server.context-path=/a server.future=1 spring.mvc.servlet.path=/a
		spring.security.user.password=hunter2 spring.profiles.active=prod $SPRING_APPLICATION_JSON={} $SPRING_CONFIG_LOCATION=file:///a
		management.server.address=127.0.0.1 management.server.port=-1 management.endpoints.web.base-path=/a tls.enable=true
		nacos.remote.peer.rpc.tls.enableTls=true nacos.remote.server.rpc.tls.sslProvider=JDK nacos.remote.server.rpc.tls.mutualAuthEnable=true
		nacos.remote.server.rpc.tls.certPrivateKeyPassword=hunter2 nacos.remote.server.rpc.tls.compatibility=false nacos.security.ignore.urls=/
		nacos.core.auth.enable.userAgentAuthWhite=true nacos.core.auth.ldap.password=hunter2 nacos.core.auth.system.type=custom
		nacos.console.port=8080
		nacos.deployment.type=console nacos.core.api.compatibility.admin.enabled=false nacos.server.grpc.port.offset=1 nacos.core.member.meta.site=a`) {
		name, _, _ := strings.Cut(strings.TrimPrefix(line, "$"), "=")
		c, err := loadLines(t, dir, keyAuth+"=false\n"+line)
		if err != nil {
			t.Errorf("%s: %v", line, err)
		} else if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], name) || strings.Contains(c.Warnings[0], "hunter2") {
			t.Errorf("%s: %q", line, c.Warnings)
		}
	}
	// Values that ask for what the server does anyway, and the variables of other programs.
	c, err := loadLines(t, dir, "server.error.include-message=ALWAYS\nserver.tomcat.basedir=file:.\nnacos.core.auth.caching.enabled=true\n"+
		"nacos.core.auth.enable.userAgentAuthWhite=${WHITE:false}\nnacos.console.contextPath=\nserver.ssl.enabled=false\nserver.ssl.keyStore=a\n"+
		"nacos.core.auth.controller-method-cache.legacy-enabled=false\nnacos.plugin.auth.nacos.token.fingerprint.required=true\n"+
		"$SERVER_NAME=a\n$TLS_VERSION=1\n$NACOS_SERVER_SERVICE_HOST=10.0.0.1\n$NACOS_SERVERS=a\n$NACOS_CONSOLE_PORT_80_TCP=tcp://10.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Warnings) > 0 {
		t.Errorf("%q", c.Warnings)
	}
}

func TestContextPath(t *testing.T) {
	dir := home(t, nil)
	for lines, want := range map[string]string{
		"server.servlet.contextPath=/registry/":                             "/registry",
		"server.servlet.contextPath=/":                                      "/",
		"server.servlet.contextPath=":                                       "/",
		"server.servlet.context_path=a/b":                                   "/a/b",
		"server.servlet.contextPath=/nacos\nserver.servlet.context-path=/a": "/a",
		"server.servlet.contextPath=/nacos\nnacos.server.contextPath=/a":    "/a",
		"nacos.server.context-path=/a":                                      "/a",
		"server.servlet.contextPath=/b\n$SERVER_SERVLET_CONTEXTPATH=/a":     "/a",
		"server.servlet.context-path=/b\n$SERVER_SERVLET_CONTEXTPATH=/a":    "/a",
	} {
		c, err := loadLines(t, dir, lines)
		if err != nil {
			t.Fatal(err)
		}
		if c.ContextPath != want || len(c.Warnings) != strings.Count(lines, "$") { // each variable disagrees with the file
			t.Errorf("%q: %s %q", lines, c.ContextPath, c.Warnings)
		}
	}
}

func TestConsoleAndMetricsCanBeClosed(t *testing.T) {
	dir := home(t, nil)
	for lines, want := range map[string][2]bool{
		"management.endpoints.web.exposure.include=health, prometheus\nmanagement.server.port=8848": {true, true},
		"management.endpoints.web.exposure.include[0]=health":                                       {true, false},
		"management.endpoints.web.exposure.exclude=*":                                               {true, false},
		"management.endpoints.enabled-by-default=false":                                             {true, false},
		"$MANAGEMENT_SERVER_PORT=9090":                                                              {true, false},
		"$NACOS_CONSOLE_UI_ENABLED=false":                                                           {false, true},
		"nacos.deployment.type=server":                                                              {false, true},
	} {
		c, err := loadLines(t, dir, lines)
		if err != nil {
			t.Fatal(err)
		}
		if got := [2]bool{c.Console, c.Metrics}; got != want {
			t.Errorf("%q: %v", lines, got)
		}
	}
}

func TestHTTPS(t *testing.T) {
	dir := home(t, nil)
	conf := filepath.Join(dir, "conf")
	tlsporttest.NewAuthority(t, conf).IssueFiles(t, conf, "server")
	const (
		pem    = "server.ssl.certificate=classpath:cert.pem\nserver.ssl.certificatePrivateKey=file:conf/key.pem\n"
		on     = pem + "server.ssl.enabled=true\n"
		bundle = "server.ssl.bundle=web\nspring.ssl.bundle.pem.web.keystore.certificate=conf/cert.pem\nspring.ssl.bundle.pem.web.keystore.privateKey=conf/key.pem\n"
		trust  = "server.ssl.trust-certificate=conf/ca.pem\n"
	)
	for _, tt := range []struct{ lines, want, message string }{
		{pem, "tls", ""},
		{pem + "nactor.ssl.plain=true", "both", ""},
		{pem + "server.ssl.enabled=false", "plain", ""},
		{on, "tls", ""},
		{pem + "$server_ssl_enabled=true", "tls", ""},
		{pem + "$JAVA_OPT=-Xmx1g -Dserver.ssl.enabled=true", "tls", "JAVA_OPT"},
		{on + "$JAVA_OPT=-Dserver.ssl.enabled=false", "tls", "JAVA_OPT"},
		{on + `$JAVA_OPT=-Dserver.ssl.enabled="off"`, "tls", "JAVA_OPT"},
		{"server.ssl.key-store=classpath:gone.p12\nnactor.ssl.plain=true", "error", "server.ssl.key-store (conf/application.properties) asks for TLS"},
		{"server.ssl.bundle=gone", "error", "spring.ssl.bundle.pem.gone.keystore.certificate"},
		{bundle + "server.ssl.enabled=true", "tls", ""},
		{bundle + "server.ssl.client-auth=need\nspring.ssl.bundle.pem.web.truststore.certificate=conf/ca.pem", "mutual", "closes gRPC to other machines"},
		{pem + trust + "$SERVER_SSL_CLIENTAUTH=NEED", "mutual", "closes gRPC to other machines"},
		{on + trust + "server.ssl.client-auth=want", "tls", ""},
		{on + "server.ssl.enabled-protocols[0]=TLSv1.1\nserver.ssl.enabled-protocols[1]=TLSv1.2", "tls", "never offered"},
		{"server.ssl.client-auth=need", "error", "needs certificates"},
		{pem + "server.ssl.client-auth=need", "error", "needs trusted CA certificates"},
		{pem + trust + "server.ssl.client-auth=required", "error", "none, want and need"},
		{on + "server.ssl.ciphers=HIGH", "error", "no cipher suite"},
		{on + "server.ssl.certificate-private-key=-----BEGIN hunter2", "error", "put the content into a file"},
	} {
		got, message := "error", ""
		if c, err := loadLines(t, dir, tt.lines); err != nil {
			message = err.Error()
		} else if err := c.HTTP.Check(); err != nil {
			message = err.Error()
		} else {
			h := c.HTTP
			got = []string{"plain", "both", "mutual", "tls"}[slices.Index([]bool{!h.Enabled, h.AllowPlain, h.ClientCA != "" && !h.OptionalClient, true}, true)]
			message = strings.Join(c.Warnings, "\n")
		}
		if got != tt.want || !strings.Contains(message, tt.message) || tt.message == "" && message != "" || strings.Contains(message, "hunter2") {
			t.Errorf("%q: %s, %q; want %s, %q", tt.lines, got, message, tt.want, tt.message)
		}
	}
}
