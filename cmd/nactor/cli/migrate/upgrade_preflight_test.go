package migrate

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/machine"
	"nactor/internal/settings"
)

func TestPreflightFindsRootPathAndLostSetting(t *testing.T) {
	java := httptest.NewServer(http.StripPrefix("/v1/", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte(`{"version":"1.4.8","code":200,"data":[]}`))
	})))
	defer java.Close()
	home := t.TempDir()
	logs := filepath.Join(home, "logs")
	command := []byte("java -Dtls.enable=true -Dnacos.home=. -jar nacos.jar\n")
	if err := errors.Join(os.Mkdir(logs, 0o755), os.WriteFile(filepath.Join(logs, "start.out"), command, 0o644)); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	c := upgradePreflightCommand()
	c.SilenceUsage = true
	c.SetOut(&out)
	c.SetArgs([]string{"--server", java.URL, "--home", home})
	err := c.Execute()
	if !regexp.MustCompile(`stop +settings .*tls\.enable`).MatchString(out.String()) {
		t.Errorf("got %v and %q, want a stop for tls.enable", err, &out)
	}
}

func TestPreflightGoesOnWithoutJavasEnvironment(t *testing.T) {
	t.Setenv("DB_PASSWORD", "a") // Java may have it too
	h, err := inspectHome(t.TempDir(), func(string) (*machine.Process, error) {
		return &machine.Process{UID: os.Geteuid(), Partial: true}, os.ErrPermission
	})
	if err != nil || len(h.findings) != 1 || !strings.Contains(h.findings[0].Found, "not checked") || blockerError(h.findings) != nil {
		t.Errorf("got %v and %v, want only a warning that the environment was not checked", err, h.findings)
	}
}

func TestPreflightUsesLoopbackTokenForItsHome(t *testing.T) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, t.TempDir())
	}
	t.Setenv("NACTOR_TOKEN", "")
	if err := cli.SaveToken("saved", cli.DefaultServer); err != nil {
		t.Fatal(err)
	}
	h := inspectedHome{cfg: &settings.Config{IP: "127.0.0.2", Port: 8848}}
	for server, want := range map[string]string{"127.0.0.2:8848": "saved", "127.0.0.3:8848": ""} {
		if got := h.token(server, "/nacos"); got != want {
			t.Errorf("%s gets the token %q, want %q", server, got, want)
		}
	}
}

func TestDeniedPreflightSaysHowToLogIn(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "user not found!", http.StatusForbidden)
	}))
	defer s.Close()
	address := s.Listener.Addr().String()
	if _, _, stderr := runCLI("upgrade", "preflight", "--server", address); !strings.Contains(stderr, "nactor login --server "+address+",") {
		t.Errorf("got %q, want the command to log in", stderr)
	}
}
