package cutover

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/finding"
	"nactor/internal/migrate/compat"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/migrate/rolling/distro"
)

func TestPreflightStopsAtFeaturesThatReplaceRejects(t *testing.T) {
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte(`{"version":"2.5.1"}`))
	}))
	defer java.Close()
	address, _ := url.Parse(java.URL)
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, "conf"), 0o755); err != nil {
		t.Fatal(err)
	}
	properties := "nacos.inetutils.ip-address=127.0.0.1\nserver.port=" + address.Port() +
		"\nspring.sql.init.platform=mysql\ndb.user=nacos\ndb.url=jdbc:mysql://" + address.Host + "/nacos\n"
	if err := os.WriteFile(filepath.Join(home, "conf", "application.properties"), []byte(properties), 0o600); err != nil {
		t.Fatal(err)
	}
	env := &machine.Env{
		Launchers:    func(string, int) launcher.Survey { return launcher.Survey{} },
		StoreWritten: func(string) (time.Time, bool) { return time.Time{}, false },
	}
	// A partial process skips the checks that need a database and a firewall.
	process := &machine.Process{Partial: true, Command: machine.Command{Args: []string{"java", "-Dnacos.standalone=true"}}}
	m := machine.OpenToInspect(machine.Options{Home: home, Client: &distro.Client{}, Env: env}, process)
	stops := func(unsupported ...compat.Finding) []finding.Finding {
		return slices.DeleteFunc(Preflight(t.Context(), m, unsupported), func(f finding.Finding) bool { return f.Level != finding.Blocker })
	}
	if got := stops(compat.Finding{Check: "database", Level: finding.OK}); len(got) != 0 {
		t.Errorf("got %v without an unsupported feature, want no stop", got)
	}
	if got := stops(compat.Warning("plugins", "a plugin is not loaded")); len(got) != 1 || !strings.Contains(got[0].Found, "plugins") {
		t.Errorf("got %v, want a stop for the plugins", got)
	}
}
