package settings

import (
	"regexp"
	"strings"
	"testing"
)

func TestVariablesThatDisagreeWithTheFile(t *testing.T) {
	const database = "db.url.0=jdbc:mysql://127.0.0.1/a\ndb.user.0=u\n"
	for _, tt := range []struct{ file, env, key, value, warning string }{
		{"db.password=hush1", "MYSQL_SERVICE_PASSWORD=hush2", "db.password", "hush2", "MYSQL_SERVICE_PASSWORD differs.*the variable takes"},
		{dbPrefix33 + "password=hush1", "MYSQL_SERVICE_PASSWORD=hush2", "db.password", "hush2", "MYSQL_SERVICE_PASSWORD differs.*the variable takes"},
		{"db.password.0=hush1", "MYSQL_SERVICE_PASSWORD=hush2", "db.password.0", "hush1", "MYSQL_SERVICE_PASSWORD differs.*the file takes"},
		{"db.password.0=${MYSQL_SERVICE_PASSWORD}", "MYSQL_SERVICE_PASSWORD=hush", "db.password.0", "hush", ""},
		{"server.port=${NACOS_APPLICATION_PORT:8848}", "NACOS_SERVER_PORT=9000", keyPort, "9000", "NACOS_SERVER_PORT differs"},
		{"", "NACOS_SERVER_PORT=9000", keyPort, "9000", "NACOS_SERVER_PORT sets the port"},
		{"", "NACOS_SERVER_PORT=8848", keyPort, "8848", ""},
		{"nacos.server.main.port=8850", "SERVER_PORT=9000", keyPort, "9000", "SERVER_PORT differs from nacos.server.main.port"},
		{"server.port=8848", "SERVER_PORT=9000", keyPort, "9000", ""},
		{keyAuth + "=FALSE", "NACOS_AUTH_ENABLE=false", keyAuth, "false", ""},
		{keyMembers + "=127.0.0.1:8858", "NACOS_SERVERS=127.0.0.1:8848", "", "", "NACOS_SERVERS differs"},
		{keyMembers + "=127.0.0.1", "NACOS_SERVERS=127.0.0.1:8848", "", "", ""},
		{database, "MYSQL_SERVICE_HOST=127.0.0.1 MYSQL_SERVICE_DB_NAME=b", "", "", "MYSQL_SERVICE_DB_NAME differs"},
		{database, "MYSQL_SERVICE_HOST=127.0.0.1 MYSQL_SERVICE_DB_NAME=a", "", "", ""},
		{database + "db.password.0=${WORD}", "WORD=", "db.password.0", "", ""},
		{database + "db.password.0=${WORD:}", "WORD=", "db.password.0", "", ""},
		{database + "db.password.0=${WORD:hush}", "WORD=", "db.password.0", "hush", "WORD is empty"},
	} {
		c := mustLoad(t, Options{Home: homeWithProperties(t, tt.file), Environ: strings.Fields(tt.env)})
		if got := c.Raw.Value(tt.key); got != tt.value {
			t.Errorf("%q with %s: the value is %q, want %q", tt.file, tt.env, got, tt.value)
		}
		warnings := strings.Join(c.Warnings, "\n")
		expected := len(c.Conflicts) == min(len(tt.warning), 1) && regexp.MustCompile(tt.warning).MatchString(warnings)
		if !expected || strings.Contains(warnings, "hush") {
			t.Errorf("%q with %s: the warnings are %q, want %q and no secret", tt.file, tt.env, warnings, tt.warning)
		}
	}
}

func TestEmptyVariableTurnsOffNoProtection(t *testing.T) {
	for _, key := range []string{keyAuth, keyAddress, keyClusterKey, keySSL, keyTLS} {
		_, err := Load(Options{Home: homeWithProperties(t, key+"=${LOST}"), Environ: []string{"LOST="}})
		if err == nil || !strings.Contains(err.Error(), "empty variable LOST") {
			t.Errorf("%s: the error is %v, want one that names the variable", key, err)
		}
		mustLoad(t, Options{Home: homeWithProperties(t, key+"=${OPTIONAL:}"), Environ: []string{"OPTIONAL="}})
	}
}
