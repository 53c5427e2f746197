package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnprotectedServerDoesNotStart(t *testing.T) {
	const (
		on, off, flag = keyAuth + "=true", keyAuth + "=false\n", "-D" + keyAuth + "=true"
		yml, ymlOn    = "conf/application.yml", "nacos:\n  core.auth:\n    enabled: true\n"
		https         = keySSLStore + "=a.p12\n"
		onOld         = keyPlatform + "=mysql\n" + server
		grpc          = keyTLS + "=true\n" + keyTLSCert + "=a\n" + keyTLSKey + "=b\n"
	)
	for _, tt := range []struct{ file, text, lines, key, source string }{
		{yml, "\ufeffa: 1\r\n---\r\n" + ymlOn, "", keyAuth, yml},
		{yml, ymlOn, "$NACOS_CORE_AUTH_ENABLED=false", keyAuth, yml},
		{yml, ymlOn, "$JAVA_OPT=-D" + keyAuth + "=false", keyAuth, yml},
		{"init.d/custom.properties", keyAuth + "=${AUTH:false}", "$AUTH=on", keyAuth, "init.d/custom.properties"},
		{"conf/application-standalone.properties", on, "", keyAuth, "conf/application-standalone.properties"},
		{"conf/application-prod.yaml", ymlOn, "spring.profiles.active=prod", keyAuth, "conf/application-prod.yaml"},
		{"config/application.properties", keyAdminAuth + "=true", "", keyAdminAuth, "config/application.properties"},
		{"conf/auth.properties", on, "spring.config.import=optional:auth.properties", keyAuth, "conf/auth.properties"},
		{"etc/application.properties", on, "$JAVA_OPT_EXT=--spring.config.additional-location=file:etc/", keyAuth, "etc/application.properties"},
		{startupScript, `JAVA_OPT="${JAVA_OPT} ` + flag + `"`, off, keyAuth, startupScript},
		{startupScript, "\ufeff[ -d a ] || exit 1\r\n  O=\"-Da='b #c' \\\r\n  " + flag + "\"\r\n", "", keyAuth, startupScript},
		{startupScript, "main() {\n  (java -D" + keyAuth + "=${AUTH:-true}) &\n}\nmain\nfi", "", keyAuth, startupScript},
		{"", "", `$SPRING_APPLICATION_JSON={"nacos":{"core":{"auth":{"enabled":true}}}}`, keyAuth, inlineSource},
		{"", "", off + "$JAVA_TOOL_OPTIONS=-Xmx1g " + flag, keyAuth, "environment variable JAVA_TOOL_OPTIONS"},
		{yml, "server.ssl.enabled: true", "", keySSL, yml},
		{yml, "server:\n  ssl:\n    keyStore: a.p12", "", keySSLStore, yml},
		{yml, "server.ssl.client-auth: need", https, keySSLClientAuth, yml},
		{"", "", KeyManagementAuth + "=${EMPTY}\n$EMPTY=", KeyManagementAuth, mainFile},
		{"", "", keySSLKey + "=a.key", keySSLKey, mainFile},
		{"", "", keySSLStore + "=${EMPTY}\n$EMPTY=", keySSLStore, mainFile},
		{yml, keyTLS + ": true", "", keyTLS, yml},
		{yml, keyTLSMutual + ": true", grpc, keyTLSMutual, yml},
		{yml, keyTLSPlain + ": false", grpc + "$NACTOR_NACOS_REMOTE_SERVER_RPC_TLS_COMPATIBILITY=true", keyTLSPlain, yml},
		{yml, "server:\n  address: 127.0.0.1", "", keyAddress, yml},
		{"", "", keyAddress + "=0.0.0.0\n$JAVA_OPT=-D" + keyAddress + "=127.0.0.1", keyAddress, "environment variable JAVA_OPT"},
		{yml, "server.address: ${POD_IP}", "", keyAddress, yml},
		{"config/a/application.properties", on, "", keyAuth, "config/a/application.properties"},
		{yml, "spring.sql.init.platform: mysql", "", keyPlatform22, yml},
		{yml, "nacos.plugin.datasource-dialect.type: postgresql", onOld, keyPlatform33, yml},
		{yml, "db:\n  url:\n    - jdbc:mysql://new/nacos", keyPlatform + "=mysql\n$MYSQL_SERVICE_HOST=old\n$MYSQL_SERVICE_DB_NAME=nacos\n$MYSQL_SERVICE_USER=u", keyDBURL, yml},
		{yml, dbPrefix33 + "url.0: jdbc:mysql://old/other", onOld, dbPrefix33 + "url", yml},
		{startupScript, "java -Ddb.url.0=jdbc:mysql://new/nacos", onOld, keyDBURL, startupScript},

		// Nacos would not apply these, or only might.
		{file: yml, text: ymlOn, lines: off},
		{file: yml, text: "server.address: 0.0.0.0"},
		{file: yml, text: "server.address: 10.0.0.1", lines: keyAddress + "=127.0.0.1"},
		{file: yml, text: "db.url: jdbc:mysql://new/nacos"},
		{file: yml, text: "db.url.0: jdbc:mysql://new/nacos", lines: onOld},
		{file: yml, text: "spring.sql.init.platform: MySQL\n" + dbPrefix33 + "url.0: jdbc:mysql://old:3306/nacos?useSSL=false", lines: onOld},
		{file: yml, text: "server.ssl:\n  enabled: false\n  key-store: a.p12"},
		{file: yml, text: "server.ssl.key-store: a.p12", lines: "$SERVER_SSL_ENABLED=false"},
		{file: yml, text: "server.ssl.enabled: true", lines: "$SERVER_SSL_ENABLED=false"},
		{lines: grpc + keyTLSPlain + "=false\n$NACTOR_NACOS_REMOTE_SERVER_RPC_TLS_COMPATIBILITY=true"},
		{file: "conf/application-prod.yaml", text: ymlOn},
		{file: "conf/application.properties.txt", text: on},
		{file: startupScript, text: "# " + flag + "\nif secure; then\n  " + flag + "\nfi"},
		{file: startupScript, text: "if secure; then\nO=" + flag + "\nfi\njava $O # " + flag},
		{file: startupScript, text: "secure && O=" + flag + "\ncase $1 in\na) O=" + flag + ";;\nesac\nunused() {\nO=" + flag + "\n}"},
		{file: startupScript, text: "f() {\nif a; then b || return; fi\nO=" + flag + "\n}\nf\nexit\nO=" + flag},
		{file: startupScript, text: "echo add " + flag + "\ncat <<EOF\nO=" + flag + "\nEOF\nif a; then\nO=" + flag},
		{file: startupScript, text: "java -D" + keyAuth + "=${AUTH:-true}", lines: "$AUTH=false"},
		{lines: keyMainPort + "=8848\n" + authPrefix33 + "type=nacos"},
	} {
		dir := home(t, nil)
		if tt.file != "" {
			writeInHome(t, dir, tt.file, tt.text)
		}
		_, err := loadLines(t, dir, tt.lines)
		got := fmt.Sprint(err)
		named := strings.HasPrefix(got, tt.key+": ") && strings.Contains(got, "("+tt.source+")")
		if (tt.key == "" && err != nil) || (tt.key != "" && !named) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestFileThatCannotBeParsedStopsTheStart(t *testing.T) {
	for name, tt := range map[string]struct {
		text  string
		stops bool
	}{
		"conf/application.yml":                   {"server:\n\tport: 8848", true},
		"config/application.yaml":                {"a: 1\n---\npassword: [hunter2", true},
		"conf/application-standalone.properties": {`a=\u12`, true},
		"conf/application.xml":                   {"<properties/>", true},
		"conf/application-prod.yml":              {"a: [", false}, // Nacos would not read it
	} {
		dir := home(t, nil)
		writeInHome(t, dir, name, tt.text)
		_, err := loadLines(t, dir, "")
		if got := fmt.Sprint(err); strings.Count(got, name) != map[bool]int{true: 1}[tt.stops] || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestUnknownSourceStopsTheStartUnlessLoginsAreDecided(t *testing.T) {
	for _, line := range []string{
		"spring.config.import=configtree:/run/secrets/", "spring.config.import=file:secrets/*/", "spring.config.import=gone.properties",
		`$SPRING_APPLICATION_JSON={"nacos":{`,
	} {
		if _, err := loadLines(t, home(t, nil), line); !strings.Contains(fmt.Sprint(err), "set "+keyAuth) {
			t.Errorf("%s: got %v", line, err)
		}
		if _, err := loadLines(t, home(t, nil), keyAuth+"=false\n"+line); err != nil {
			t.Errorf("%s, with logins off: %v", line, err)
		}
	}
}

func TestVariableNeverTurnsLoginOff(t *testing.T) {
	const key = keyTokenSecret + "=abcdefghijklmnopqrstuvwxyz.0123456789\n"
	type protection struct{ required, management, protected bool }
	for lines, want := range map[string]protection{
		"":                         {protected: true},
		keyAuth + "=${UNSET:}":     {protected: true},
		keyAuth + "=false":         {},
		"$NACOS_AUTH_ENABLE=false": {},
		keyAuth + "=false\n" + KeyAllowedNetworks + "=none":              {protected: true},
		keyAuth + "=true\n" + KeyAllowedNetworks + "=203.0.113.0/24":     {required: true},
		keyAuth + "=false\n$NACOS_AUTH_ENABLE=true":                      {required: true},
		keyAuth + "=true\n$NACOS_AUTH_ENABLE=false":                      {required: true},
		keyAuth + "=true\n$NACTOR_NACOS_CORE_AUTH_ENABLED=false":         {required: true},
		"$NACOS_AUTH_ENABLE=true\n$NACOS_CORE_AUTH_ENABLED=false":        {required: true},
		keyAuth + "=${NACOS_AUTH_ENABLE:true}\n$NACOS_AUTH_ENABLE=false": {},
		keyAdminAuth + "=true\n$NACOS_AUTH_ADMIN_ENABLE=false":           {management: true, protected: true},
		keyAuth + "=false\n$NACOS_AUTH_CONSOLE_ENABLE=true":              {management: true},
		KeyManagementAuth + "=true\n$NACTOR_AUTH_PROTECT_MANAGEMENT=no":  {management: true, protected: true},
	} {
		c, err := loadLines(t, home(t, nil), key+lines)
		if err != nil {
			t.Fatalf("%q: %v", lines, err)
		}
		if got := (protection{c.Access.Required, c.Access.Management, c.Access.Protected}); got != want {
			t.Errorf("%q: got %+v, want %+v", lines, got, want)
		}
	}
	c, _ := loadLines(t, home(t, nil), key+keyAuth+"=true\n$NACOS_AUTH_ENABLE=false")
	if got := fmt.Sprint(c.Warnings); !strings.Contains(got, "NACOS_AUTH_ENABLE is ignored") {
		t.Errorf("the variable is not named in %s", got)
	}
}
