package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/internal/auth"
)

// TestMain lets the test binary act as nactor, so that tests can run it as a subprocess without
// building it first.
func TestMain(m *testing.M) {
	if os.Getenv("NACTOR_TEST_RUN_MAIN") == "1" {
		main()
	}
	clitest.Main(m)
}

// runCLI runs a command line in this process.
func runCLI(args ...string) (code int, stdout, stderr string) {
	var out, err bytes.Buffer
	code = cli.Run(rootCommand(), args, &out, &err)
	return code, out.String(), err.String()
}

func TestUsageErrors(t *testing.T) {
	home := t.TempDir()
	for _, tt := range []struct {
		args string
		want string
	}{
		{"serve", `unknown command "serve"`},
		{"server --colour red", "unknown flag: --colour"},
		{"server extra", `unknown command "extra"`},
		{"version extra", `unknown command "extra"`},
		{"actors a b", "accepts at most 1 arg(s)"},
		{"actors --kind nope", `--kind "nope" is not one of client, rollout, service, upgrade`},
		{"actors --page x", "invalid argument"},
		{"actors --page 0", "--page and --size must be at least 1"},
		{"server -m alone --home " + home, `-m: "alone" is not a mode: standalone or cluster`},
		{"server --home " + home, "nactor: for a single server, add -m standalone"},
		{"server -c 127.0.0.1:8848 --home " + home, "no database is configured: set db.url, db.user and db.password in conf/application.properties, or start with -p embedded"},
		{"server -m cluster -p embedded --home " + home, "cluster mode requires a member list"},
		{"server -m standalone -p external --home " + home, "no database is configured: set db.url"},
		{"server -m standalone --set nacos.core.auth.enabled=true --home " + home, "nacos.core.auth.plugin.nacos.token.secret.key: \"\" is missing: set it to the base64 of at least 32 random bytes"},
		{"server -m standalone --set nacos.core.auth.enabled=true --set nacos.core.auth.default.token.secret.key=SecretKey012345678901234567890123456789012345678901234567890123456789 --home " + home, "publicly known"},
		{"server -m standalone --set nactor.auth.admin-password=nacos --home " + home, "nactor.auth.admin-password: \"******\" is rejected"},
		{"server -m standalone --set server.port=abc --home " + home, `server.port: "abc" is not a port number (--set)`},
		{"server -m standalone --home " + home + "/none", "does not exist"},
		{"server -m cluster --set spring.datasource.platform=mysql -c 127.0.0.1:8848 --home " + home, "or remove spring.datasource.platform and spring.sql.init.platform, and start with -p embedded"},
		{"server --port 8858", "use --set server.port=VALUE\nnactor: see nactor server --help"},
		{"server --server.address=::1", "use --set server.address=VALUE"},
		{"server -m standalone --bootstrap-expect 3 --home " + home, "starts a cluster, but this server is standalone"},
		{"server -p embedded --bootstrap-expect three --home " + home, `--bootstrap-expect: "three" is not`},
		{"server -m standalone --join x:1 --home " + home, "names nodes of a cluster"},
		{"server -m cluster -p embedded --join 127.0.0.1 --home " + home, "has no port: write 127.0.0.1:8848"},
		{"user bogus", `unknown command "bogus" for "nactor user"`},
		{"config set", "\"nactor config\"\nnactor: did you mean nactor config put?\nnactor: see"},
		{"config lst", "did you mean nactor config list?"},
		{"config rollout strat x --wait", "did you mean nactor config rollout start?"},
		{"namespace create a.b", "may contain only letters"},
		{"members --home " + home + " --server x", "either --home with a directory or --server"},
		{"user bogus --help", `unknown command "bogus"`},
		{"bridge bogus", `unknown command "bogus"`},
		{"members bogus", `unknown command "bogus"`},
		{"completion bogus", `unknown command "bogus"`},
		{"help bogus", `unknown command "bogus"`},
		{"help user bogus", `unknown command "bogus"`},
		{"upgrade bogus", `unknown command "bogus"`},
		{"upgrade status --watch --json", "--watch cannot be combined with --json or --wait"},
		{"upgrade status --wait v3", `"v3" is not a mode: use v1 or v2`},
		{"pid --home " + home + "/none", "does not exist"},
		{"ready --home " + home + " --server x", "mutually exclusive"},
	} {
		code, _, stderr := runCLI(strings.Fields(tt.args)...)
		if code != exit.Usage || !strings.Contains(stderr, tt.want) {
			t.Errorf("%s: exit %d, stderr %q, want %q", tt.args, code, stderr, tt.want)
		}
	}
	if entries, err := os.ReadDir(home); err != nil || len(entries) > 0 {
		t.Error("a failed start left files in the home:", entries, err)
	}
}

func TestEmptyArgument(t *testing.T) {
	for _, command := range []string{"backup", "user delete", "user revoke-tokens"} {
		code, stdout, stderr := runCLI(append(strings.Fields(command), "", "--server", "127.0.0.1:0")...)
		if code != exit.Usage || stdout != "" || !strings.Contains(stderr, " is empty") {
			t.Errorf("%s: exit %d, stdout %q, stderr %q", command, code, stdout, stderr)
		}
	}
}

// The default server may be another one than that of the home.
func TestHomeWithoutServer(t *testing.T) {
	code, _, stderr := runCLI("namespace", "list", "--home", t.TempDir())
	if code != exit.Failure || !strings.Contains(stderr, "no server is running in this home") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}

// These errors occur after the node has locked its data directory.
func TestStartupErrors(t *testing.T) {
	cluster := func(home string, more ...string) []string {
		return append([]string{"server", "-m", "cluster", "-p", "embedded", "--home", home, "-c", "10.255.0.1:18848,10.255.0.2:18848"}, more...)
	}
	for _, tt := range []struct {
		name string
		args []string
		code int
		text string
	}{
		{"no key", cluster(t.TempDir()), exit.Usage, "members are not all on loopback: set nactor.cluster.key"},
		{"short key", cluster(t.TempDir(), "--set", "nactor.cluster.key=short"), exit.Usage, "nactor.cluster.key has 5 characters"},
		{"guessable key", cluster(t.TempDir(), "--set", "nactor.cluster.key=aaaaaaaaaaaaaaaaaaaa"), exit.Usage, "is easy to guess"},
		{"non-local address", []string{"server", "-m", "standalone", "--home", t.TempDir(), "--set", "server.address=192.0.2.1", "--set", "server.port=0"}, exit.Bind,
			"set server.address to an address of this machine"},
	} {
		if code, _, stderr := runCLI(tt.args...); code != tt.code || !strings.Contains(stderr, tt.text) || strings.Contains(stderr, "server.port") {
			t.Errorf("%s: exit %d, %s", tt.name, code, stderr)
		}
	}
}

func TestPodOfNacosNamesTheGuide(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
	t.Setenv("NACOS_APPLICATION_PORT", "8848")
	code, _, stderr := runCLI("server", "-m", "cluster", "-p", "embedded", "--home", t.TempDir())
	if code != exit.Usage || !strings.Contains(stderr, "docs/kubernetes-migration.md") {
		t.Errorf("exit %d, %s", code, stderr)
	}
}

func TestHelpBeginsWithCommands(t *testing.T) {
	_, stdout, _ := runCLI("--help")
	before, _, _ := strings.Cut(stdout, "Server Commands:")
	if n := strings.Count(before, "\n"); n > 12 {
		t.Errorf("got %d lines before the commands, want at most half a screen:\n%s", n, stdout)
	}
}

func TestFlagsCompleteValues(t *testing.T) {
	for flag, want := range map[string]string{
		"server -m": "standalone", "server -p": "embedded", "upgrade status --wait": "v2",
		"actors --sort": "rate", "actors --kind": "client", "actors --state": "active", "events --kind": "config",
	} {
		_, stdout, _ := runCLI(append(strings.Fields("__complete "+flag), "")...)
		if !slices.Contains(strings.Fields(stdout), want) {
			t.Errorf("%s: got %q, want %s among them", flag, stdout, want)
		}
	}
}

func TestHelpListsExitCodes(t *testing.T) {
	for _, args := range []string{"--help", "server --help", ""} {
		code, stdout, _ := runCLI(strings.Fields(args)...)
		if code != 0 || !strings.Contains(stdout, "4  cannot use the data directory") {
			t.Errorf("%q: exit %d\n%s", args, code, stdout)
		}
	}
}

func TestServerHelpHasNoClutter(t *testing.T) {
	_, stdout, _ := runCLI("server", "--help")
	for _, clutter := range []string{"[=true", "rollout"} {
		if strings.Contains(stdout, clutter) {
			t.Errorf("the help has %q:\n%s", clutter, stdout)
		}
	}
}

func TestDenialSaysWhatToTry(t *testing.T) {
	t.Setenv("NACTOR_TOKEN", "stale")
	for _, tt := range []struct {
		denial auth.Denial
		want   string
	}{
		{auth.Denial{User: "ann", Needs: "public:*:naming/*=r"}, `"ann" lacks the permission "public:*:naming/*=r"`},
		{auth.Denial{User: "ann", Needs: auth.AdminRole}, "only administrators"},
		{auth.Denial{Namespaces: []string{"dev", "prod"}}, "use -n dev or -n prod"},
		{auth.Denial{}, "NACTOR_TOKEN is set"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(auth.DenialHeader, tt.denial.Encode())
			http.Error(w, auth.ErrNotAllowed.Error(), http.StatusForbidden)
		}))
		code, _, stderr := runCLI("service", "list", "--server", server.URL)
		server.Close()
		if code != exit.Failure || !strings.Contains(stderr, tt.want) {
			t.Errorf("exit %d, stderr %q, want %q", code, stderr, tt.want)
		}
	}
}

func TestFlagsAreSpelledAlike(t *testing.T) {
	var check func(*cobra.Command)
	check = func(c *cobra.Command) {
		if yes := c.Flag("yes"); yes != nil && yes.Shorthand != "y" {
			t.Errorf("%s has --yes, but not -y", c.CommandPath())
		}
		if c.Flag("preview") != nil && c.Flag("dry-run") == nil {
			t.Errorf("%s has --preview, but not --dry-run", c.CommandPath())
		}
		for _, sub := range c.Commands() {
			check(sub)
		}
	}
	check(rootCommand())
}
