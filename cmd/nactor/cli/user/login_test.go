package user

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
)

func TestMain(m *testing.M) { clitest.Main(m) }

var runCLI = clitest.Runner(LoginCommand, TokenCommand, Command)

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

// loginServer accepts alice's password, and records each request with its token and its password.
func loginServer(t *testing.T) (url string, requests func() string) {
	var mu sync.Mutex
	var log []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		name := path.Base(r.URL.Path)
		if name == "state" {
			fmt.Fprintf(w, `{"token_valid":"%t"}`, token == "fresh")
			return
		}
		log = append(log, name+":"+token+":"+r.FormValue("password")+r.FormValue("newPassword"))
		if token == "fresh" || name == "login" && r.FormValue("username") == "alice" && r.FormValue("password") == "secret" {
			io.WriteString(w, `{"accessToken":"fresh","tokenTtl":18000}`)
			return
		}
		http.Error(w, "unknown user!", http.StatusForbidden)
	}))
	t.Cleanup(server.Close)
	return server.URL, func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(log, " ")
	}
}

func TestCommandsLogInByThemselves(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("secret\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file+".space", []byte("secret \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		env, line      string
		code           int
		text, requests string
	}{
		{"USER=alice PASSWORD=secret", "token", exit.OK, "fresh\n", "login::secret"},
		{"USER=alice PASSWORD_FILE=FILE PASSWORD=new", "user password bob", exit.OK, "changed", "login::secret users:fresh:new"},
		{"USER=alice PASSWORD=secret", "user password bob", exit.Usage, "pass it on stdin", ""},
		{"USER=alice PASSWORD=wrong", "user delete bob", exit.Failure, `cannot log in as "alice"`, "login::wrong users::"},
		{"USER=alice PASSWORD_FILE=FILE.missing", "token", exit.Failure, "read NACTOR_PASSWORD_FILE", ""},
		{"USER=alice", "user delete bob", exit.Failure, "set NACTOR_USER and NACTOR_PASSWORD_FILE", "users:saved:"},
		{"USER=alice PASSWORD_FILE=FILE", "login --user bob", exit.Usage, "no password given", ""},
		{"USER=alice PASSWORD=secret TOKEN=stale", "token", exit.Failure, "has expired", ""},
		{"PASSWORD=secret", "user delete bob", exit.Failure, "set NACTOR_USER", "users:saved:"},
		{"USER=alice PASSWORD_FILE=FILE.space", "token", exit.Failure, "ends with a space", "login::secret "},
		{"USER=alice PASSWORD_FILE=FILE.space", "login", exit.Failure, "ends with a space", "login::secret "},
		{"USER=alice PASSWORD_FILE=FILE", "login", exit.OK, "Logged in as alice", "login::secret nodes:fresh:"},
	} {
		t.Run(tt.env+" "+tt.line, func(t *testing.T) {
			url, requests := loginServer(t)
			if err := cli.SaveToken("saved", strings.TrimPrefix(url, "http://")); err != nil {
				t.Fatal(err)
			}
			for variable := range strings.FieldsSeq(tt.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv("NACTOR_"+name, strings.Replace(value, "FILE", file, 1))
			}
			code, stdout, stderr := runCLI(strings.Fields(tt.line + " --server " + url)...)
			if code != tt.code || !strings.Contains(stdout+stderr, tt.text) || requests() != tt.requests {
				t.Errorf("got exit code %d and the requests %q, want %d, %q and %q in:\n%s%s", code, requests(), tt.code, tt.requests, tt.text, stdout, stderr)
			}
		})
	}
}
