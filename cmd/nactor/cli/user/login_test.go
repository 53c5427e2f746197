package user

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
)

func TestMain(m *testing.M) { clitest.Main(m) }

var runCLI = clitest.Runner(LoginCommand)

func TestLoginSendsNoSavedToken(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("NACTOR_TOKEN", "stale")
	t.Setenv(cli.PasswordEnv, "secret")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := httputil.DumpRequest(r, true)
		if text := string(request); strings.Contains(text, "stale") || strings.Contains(text, "secret") == strings.Contains(text, "fresh") {
			t.Errorf("want either the password or the new token in\n%s", text)
		}
		io.WriteString(w, `{"accessToken":"fresh"}`)
	}))
	defer server.Close()
	if code, _, stderr := runCLI("login", "--server", server.URL); code != exit.OK {
		t.Errorf("exit %d: %s", code, stderr)
	}
}
