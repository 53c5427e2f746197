package compat

import (
	"archive/zip"
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// jar returns an archive that implements one of Nacos's interfaces.
func jar(service, class string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, _ := z.Create("META-INF/services/com.alibaba.nacos." + service)
	fmt.Fprintln(w, class)
	z.Close()
	return b.String()
}

// expect checks that each finding, in order, contains its text.
func expect(t *testing.T, name string, got []Finding, want ...string) {
	t.Helper()
	ok := len(got) == len(want)
	for i := 0; ok && i < len(want); i++ {
		ok = strings.Contains(Line(got[i]), want[i])
	}
	if !ok {
		t.Errorf("%s: %q, want %q", name, got, want)
	}
}

func TestHome(t *testing.T) {
	const encryption = "plugin.encryption.spi.EncryptionPluginService"
	for _, tt := range []struct{ file, content, variable, want string }{
		{"plugins/nacos-aes-encryption-plugin-1.0.0.jar", "no archive", "", "set nactor.config.encryption=aes"},
		{"plugins/renamed.jar", jar(encryption, aesPlugin), "", "set nactor.config.encryption=aes"},
		{"plugins/renamed.jar", jar(encryption, aesPlugin), "NACTOR_CONFIG_ENCRYPTION=aes", ""},
		{"plugins/sm4.jar", jar(encryption, "org.example.SM4"), "NACTOR_CONFIG_ENCRYPTION=aes", "the encryption plugin plugins/sm4.jar"},
		{"plugins/cmdb/sites.jar", jar("api.cmdb.spi.CmdbService", "a"), "", "the CMDB plugin plugins/cmdb/sites.jar"},
		{"plugins/trace-to-mysql.jar", jar("plugin.trace.spi.NacosTraceSubscriber", "a"), "", "the trace plugin"},
		{"ext/oracle.jar", jar("plugin.datasource.mapper.Mapper", "a"), "NACOS_EXT_PLUGIN_DIRS=missing, ext", "the datasource plugin ext/oracle.jar"},
		{"plugins/health/own.JAR", "", "", "not loaded (plugins/health/own.JAR)"},
		{"plugins/nacos-postgresql-datasource-plugin-ext.jar", jar("plugin.datasource.mapper.Mapper", "a"), "", ""},
		{"plugins/mysql/mysql-connector-java-8.0.16.jar", "", "", ""},
		{"plugins/default-auth-plugin-3.3.2.jar", jar("plugin.auth.spi.server.AuthPluginService", "a"), "", ""},
		{"plugins/default-auth-plugin-sso.jar", jar("plugin.auth.spi.server.AuthPluginService", "a"), "", "the authentication plugin"},
		{"plugins/default-control-plugin-3.3.2.jar", jar("plugin.control.spi.ControlManagerBuilder", "a"), "", ""},
		{"plugins/nacos-datasource-plugin-oracle-3.3.2.jar", jar("plugin.datasource.mapper.Mapper", "a"), "", ""},
		{"plugins/nacos-qdrant-ai-vector-plugin-3.3.2.jar", "", "", ""},
		{"plugins/nacos-default-ai-trace-plugin-3.3.2.jar", jar("plugin.trace.spi.NacosTraceSubscriber", "a"), "", ""},
		{"plugins/peer-finder/plugin.sh", "", "", ""},

		{"data/connection/limitRule", "\ufeff{\"countLimit\":300}\r\n", "", "set nactor.grpc.max-clients=300"},
		{"data/connection/limitRule", `{"countLimit":300}`, "NACTOR_GRPC_MAX_CLIENTS=300", ""},
		{"data/connection/limitRule", `{"countLimit":-1}`, "", ""},
		{"data/connection/limitRule", `{countLimit:1`, "", "copy its countLimit"},
		{"data/tps/ConfigQuery", `{"pointRule":{"maxCount":9}}`, "", "TPS rules do not apply (data/tps/ConfigQuery)"},
		{"rules/data/tps/ConfigQuery", `{}`, "NACOS_PLUGIN_CONTROL_RULE_LOCAL_BASEDIR=rules", "rules/data/tps/ConfigQuery"},
		{"data/tps/ConfigQuery", "\n", "", ""},

		{"init.d/custom.properties", "nacos.core.auth.enabled=true", "", "authentication is OFF"},
	} {
		home := t.TempDir()
		path := filepath.Join(home, tt.file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(tt.content), 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := settings.LoadProperties(settings.Options{Home: home, Environ: []string{tt.variable}})
		if err != nil {
			t.Fatal(err)
		}
		if tt.want == "" {
			expect(t, tt.file, Home(p))
		} else {
			expect(t, tt.file, Home(p), tt.want)
		}
	}
}

func TestContents(t *testing.T) {
	var c Contents
	c.Add(&backup.Object{Service: &backup.Service{Namespace: "public", Group: "G", Name: "plain"}})
	c.Add(&backup.Object{Config: &backup.Config{Group: "G", DataID: "my-cipher-aes-x"}})
	c.AddConfig(configs.Key{Group: "skill_service", DataID: "app.yaml"})
	expect(t, "ordinary contents", c.Findings(false))
	for _, group := range []string{"prompt__hello__1.0", "nacos-ai-prompt", "skill_sum__v1", "agentspec__worker"} {
		var c Contents
		c.AddConfig(configs.Key{Group: group, DataID: "content.json"})
		expect(t, group, c.Findings(false), group)
	}

	for i := range 7 {
		c.Add(&backup.Object{Service: &backup.Service{Namespace: "n", Group: "G", Name: fmt.Sprint(7 - i), Selector: "CONSUMER.label.a = PROVIDER.label.a"}})
	}
	c.Add(&backup.Object{Service: &backup.Service{Namespace: "n", Group: "agent-endpoints", Name: "s"}})
	c.Add(&backup.Object{Service: &backup.Service{Namespace: "n", Group: "mcp-endpoints", Name: "served"}})
	for _, config := range []backup.Config{
		{Group: "mcp-tools", DataID: "served"}, {Group: "agent-version", DataID: "t"}, {Group: "G", DataID: "cipher-aes-a"}, {Group: "G", DataID: "cipher-aes-a", GrayRelease: "beta"},
		{Group: "G", DataID: "cipher-sm4-a"},
	} {
		c.Add(&backup.Object{Config: &config})
	}
	const selectors, ai, sm4 = "(n@@G@@1, n@@G@@2, n@@G@@3, n@@G@@4, n@@G@@5 and 2 more)", "(n@@agent-endpoints@@s, public/agent-version/t)", "(public/G/cipher-sm4-a)"
	expect(t, "without decryption", c.Findings(false), selectors, ai, "(public/G/cipher-aes-a)", sm4)
	expect(t, "with decryption", c.Findings(true), selectors, ai, sm4)
}

// What cannot be read is never reported as fine.
func TestUnreadableRemote(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/nacos/v1/console/server/state" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, `{"version":"2.5.1"}`)
	}))
	defer s.Close()
	c := nacosclient.New(s.URL, nacosclient.Options{})
	defer c.Close()
	expect(t, "contents", Remote(t.Context(), c, false), "selectors could not be checked", "AI registry could not be checked",
		"permissions could not be checked")
	expect(t, "login", LostLogin(t.Context(), c, true), "requires a login")
	expect(t, "home", UnseenHome(t.Context(), c), "preflight --home")
}

func TestRegularExpressionsInPermissions(t *testing.T) {
	findings := func(resource string) []Finding {
		var c Contents
		c.Add(&backup.Object{Permission: &auth.Permission{Role: "shop", Resource: resource, Action: "r"}})
		return c.Findings(false)
	}
	for _, resource := range []string{"prod:(A|B):*", "prod:*:config/orders.*", "dev[12]:*:*", `dev\d:*:*`, "prod:.+:*", ":*:config/a.ya?ml"} {
		expect(t, resource, findings(resource), resource+"=r of role shop")
	}
	for _, resource := range []string{":*:*", "prod-1:A_B:config/*.yaml", "prod:*:naming/providers:a.B::"} {
		expect(t, resource, findings(resource))
	}
}

func TestLoginOfDefaultNacos3(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/v3/admin/") {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer s.Close()
	c := nacosclient.New(s.URL, nacosclient.Options{})
	defer c.Close()
	expect(t, "open", LostLogin(t.Context(), c, false), "for its admin API")
	expect(t, "protected", LostLogin(t.Context(), c, true))
}
