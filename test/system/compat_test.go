//go:build ci || full

package system

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// The log and each command of a migration name what works only in Nacos.
func TestUnsupportedFeaturesAreNamed(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("plugins/nacos-aes-encryption-plugin.jar", "")
	old, target := proctest.Start(t, home), proctest.Start(t, t.TempDir())
	c := newClient(t, old.Addr)
	c.must(http.MethodPost, "/nacos/v1/cs/configs", url.Values{"dataId": {"weather"}, "group": {"agent-version"}, "content": {"{}"}})
	c.must(http.MethodPost, "/nacos/v1/ns/service", url.Values{
		"serviceName": {"zoned"}, "selector": {`{"type":"label","expression":"CONSUMER.label.site = PROVIDER.label.site"}`},
	})
	const expression = "public:(A|B):*=r"
	file := filepath.Join(t.TempDir(), "backup.gz")
	for _, args := range [][]string{
		{"user", "create", "shop", "--password", "Some-pass-1234", "--grant", expression}, {"backup", file}, {"restore", file},
	} {
		out := runCLI(t, 0, "", append(args, "--server", old.Addr)...)
		if args[0] != "backup" && !strings.Contains(out, expression) {
			t.Errorf("%s does not name the permission:\n%s", args, out)
		}
	}
	write("conf/application.properties", "nacos.core.auth.enabled=true\nnacos.core.auth.plugin.nacos.token.secret.key="+runCLI(t, 0, "", "secret"))
	const plugin, restart = "plugins/nacos-aes-encryption-plugin.jar is not loaded", "now sets nacos.core.auth.enabled"
	proctest.Eventually(t, proctest.Timeout, "the log names the plugin and the edit", func() bool {
		log := old.Log("nacos.log")
		return strings.Contains(log, plugin) && strings.Contains(log, restart)
	})
	for _, tt := range []struct {
		args string
		more []string
	}{
		{"doctor --server " + old.Addr, []string{plugin, restart}},
		{"doctor --home " + home, []string{plugin, restart}},
		{"upgrade preflight --home " + home + " --server " + old.Addr, []string{plugin}},
		{"import --from " + old.Addr + " --server " + target.Addr, nil},
		{"bridge start --preview --to " + old.Addr + " --server " + target.Addr, nil},
		{"bridge start --to " + old.Addr + " --server " + target.Addr, nil},
	} {
		out, _ := nactor(t, strings.Fields(tt.args)...) // a standalone server fails the preflight
		for _, want := range append(tt.more, expression+" of role shop-role", "(public/agent-version/weather)", "(public@@DEFAULT_GROUP@@zoned)") {
			if strings.Count(out, want) != 1 {
				t.Errorf("%s does not name %q once:\n%s", tt.args, want, out)
			}
		}
	}
}
