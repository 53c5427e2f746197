package settings

import (
	"fmt"
	"strings"
	"testing"
)

const (
	platform33 = keyPlatform33 + "=mysql\n"
	server33   = dbPrefix33 + "url.0=jdbc:mysql://new/nacos\n" + dbPrefix33 + "user=u\n"
	server     = "db.url=jdbc:mysql://old/nacos\ndb.user=u\n"
	secret     = "abcdefghijklmnopqrstuvwxyz.0123456789"
	authOn     = keyAuth + "=true\n" + keyTokenSecret + "=" + secret + "\n"
)

func TestNamesOfNacos33(t *testing.T) {
	for _, tt := range []struct{ lines, want, warning string }{
		{platform33 + server33 + dbPrefix33 + "pool.config.maximum-pool-size=7", "external new pool=7", ""},
		{"nacos.plugin.datasource.dialect.type = MySQL\n" + strings.Replace(server33, ".0", "[0]", 1), "external new", ""},
		{"$NACOS_PLUGIN_DATASOURCEDIALECT_TYPE=mysql\n$NACOS_PLUGIN_DATASOURCE_DB_URL_0=jdbc:mysql://new/n\n$MYSQL_SERVICE_USER=u", "external new", ""},
		{keyPlatform22 + "=${PLATFORM:}\n" + platform33 + server33, "external new", ""},
		{platform33 + server + dbPrefix33 + "user.0=u", "external old", ""},
		{platform33 + server + dbPrefix33 + "url.0=jdbc:mysql://old:3306/nacos?useSSL=false", "external old", "url.0 is ignored: it differs from db.url,"},
		{keyPlatform + "=mariadb\n" + platform33 + server, "external old", "differs from " + keyPlatform},
		{platform33 + server + server33, "error", "selects another database than db.url:"},
		{platform33 + server + dbPrefix33 + "num=2", "error", "than the single server of db.url"},
		{platform33 + server33 + "$MYSQL_SERVICE_HOST=old\n$MYSQL_SERVICE_DB_NAME=n", "error", "than MYSQL_SERVICE_HOST"},
		{keyPlatform + "=derby\n" + platform33, "error", "than " + keyPlatform},
		{keyPlatform + "=derby\n" + keyPlatform22 + "=mysql\n" + server, "error", "than " + keyPlatform},
		{keyPlatform + "=mysql\n" + server + dbPrefix33 + "pool.config.minimum-idle=x", "error", "minimum-idle"},
		{keyEmbedded + "=true\n" + platform33 + server33, "error", "embedded storage was requested"},
		{keyEmbedded + "=true\n" + keyPlatform33 + "=derby", "embedded", ""},
		{server33, "embedded", dbPrefix33 + "url.0 has no effect"},
		{"nacos.plugin.datasource.type=mysql", "embedded", "not supported"},
		{keyPlatform33 + "=oracle", "error", "not supported"},

		{keyAuth + "=true\n" + authPrefix33 + "nacos.token.secret.key=" + secret, "key", ""},
		{authPrefix33 + "nacos.token.secret.key=" + secret, "embedded pool", "the key is generated"},
		{authOn + keyTokenTTL20 + "=60\n" + authPrefix33 + "nacos.token.expire.seconds=90", "ttl=1m0s", "differs from " + keyTokenTTL20},
		{authOn + "$JAVA_OPT=-D" + authPrefix33 + "type=ldap\n" + authPrefix33 + "ldap.base-dn=o=a", "ldap=o=a", "JAVA_OPT"},
		{authOn + authPrefix33 + "ldap.url=ldap://a", "key", "has no effect"},
		{authOn + authPrefix33 + "type=custom", "error", "not supported"},
		{authOn + authPrefix33 + "type=oidc\n" + authPrefix33 + "oidc.issuer-uri=https://a\n" + authPrefix33 + "oidc.client-id=c", "oidc", ""},
		{"$NACOS_AUTH_ENABLED=true", "embedded", "NACOS_AUTH_ENABLED"},

		{keyFunctions + "=microservice", "embedded", ""},
		{"$FUNCTION_MODE=ai", "embedded", "no AI registry"},
	} {
		c, err := loadLines(t, home(t, nil), tt.lines)
		got, warnings := "error", fmt.Sprint(err)
		if err == nil {
			got, warnings = outline(c), strings.Join(c.Warnings, "\n")
		}
		if !strings.Contains(got, tt.want) || !strings.Contains(warnings, tt.warning) || tt.warning == "" && warnings != "" {
			t.Errorf("%s\ngot %s, want %s\nwarnings: %s", tt.lines, got, tt.want, warnings)
		}
	}
}

// outline describes what the renamed settings decide.
func outline(c *Config) string {
	words := []string{string(c.Storage)}
	for _, dsn := range c.Database.Servers {
		_, host, _ := strings.Cut(dsn, "tcp(")
		words = append(words, host[:len("old")])
	}
	if c.Access.Secret != nil {
		words = append(words, "key")
	}
	if c.Access.LDAP != nil {
		words = append(words, "ldap="+c.Access.LDAP.BaseDN)
	}
	if c.Access.OIDC != nil {
		words = append(words, "oidc")
	}
	return fmt.Sprintf("%s pool=%d ttl=%v", strings.Join(words, " "), c.Database.MaxOpen, c.Access.TokenTTL)
}

func TestDatabaseByNewName(t *testing.T) {
	for _, tt := range []struct{ lines, flag, want string }{
		{platform33 + server33, "", keyPlatform33},
		{platform33 + server, "", keyPlatform33},
		{platform33 + server33, "external", ""},
		{keyPlatform22 + "=mysql\n" + platform33 + server33, "", ""},
		{keyPlatform33 + "=derby", "", ""},
	} {
		c := mustLoad(t, Options{Home: homeWithProperties(t, tt.lines), Mode: "standalone", Storage: tt.flag})
		if c.DatabaseByNewName != tt.want {
			t.Errorf("%+v: got %q", tt, c.DatabaseByNewName)
		}
	}
}
