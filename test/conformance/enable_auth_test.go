//go:build ci || full

package conformance

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// Applications that run while an operator follows the guide are never denied a request.
func TestEnableAuthenticationGuide(t *testing.T) {
	t.Parallel()
	steps := guideSteps(t, "authentication.md", "Enable authentication")
	if len(steps) != 5 {
		t.Fatalf("the guide has %d steps, and this test follows 5", len(steps))
	}
	setKey, createAdmin, createUser, listLogins, turnOn := steps[0], steps[1], steps[2], steps[3], steps[4]

	s := proctest.Start(t, t.TempDir())
	if err := os.MkdirAll(filepath.Join(s.Home, "conf"), 0o700); err != nil {
		t.Fatal(err)
	}
	restart := func() {
		s.Stop(proctest.Timeout)
		s = s.Restart()
	}
	var apps []*client
	deploy := func(user, password string) {
		for _, old := range apps {
			old.Kill()
		}
		apps = nil
		for _, name := range []string{"java-1.4.8", "java-3.1.1"} {
			app := clienttest.Named(name).Run(t)
			app.Must(args{Op: "create", Servers: s.Addr, Dir: t.TempDir(), User: user, Password: password})
			app.Must(clienttest.Config("listenConfig", "orders", ""))
			apps = append(apps, app)
		}
	}
	requireWorking := func(stage string) {
		t.Helper()
		paste(t, s.Home, stage, "nactor config put orders")
		for _, app := range apps {
			app.MustReceive(stage, proctest.Timeout)
			proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("%s registers at the stage %q", app.SDK.Name, stage), func() error {
				_, err := app.Do(register(stage+"-"+app.SDK.Name, "127.0.0.1"))
				return err
			})
		}
	}

	deploy("", "")
	paste(t, s.Home, "", setKey...)
	restart()
	paste(t, s.Home, adminPassword, createAdmin...)
	paste(t, s.Home, userPassword, createUser...)
	requireWorking("anonymous")

	deploy("orders", userPassword)
	requireWorking("logged-in")
	if got := paste(t, s.Home, "", listLogins...); !strings.Contains(got, "user=orders") {
		t.Errorf("the guide lists these logins, want one of the user orders:\n%s", got)
	}

	paste(t, s.Home, "", turnOn...)
	restart()
	requireWorking("enforced")

	hasDenial := func() bool { return strings.Contains(s.Log("audit.log"), "refused") }
	if hasDenial() {
		t.Errorf("the audit log has a denied request, want none:\n%s", s.Log("audit.log"))
	}
	got, err := proctest.Send(s.Addr, "", http.MethodGet, "/nacos/v1/cs/configs?dataId=orders&group="+group, "")
	if err != nil || got.Code != http.StatusForbidden {
		t.Fatalf("a request without a token got %v (error: %v), want 403", got, err)
	}
	proctest.Eventually(t, proctest.Timeout, "the audit log has that denial", hasDenial)
}

var (
	guideStep    = regexp.MustCompile(`(?m)^\*\*\d\. `)
	guideCommand = regexp.MustCompile(`(?m)^    .+`)
)

// guideSteps returns the commands of each numbered step in a section of the manual.
func guideSteps(t *testing.T, page, heading string) (steps [][]string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, step := range guideStep.Split(section, -1)[1:] {
		steps = append(steps, guideCommand.FindAllString(step, -1))
	}
	return steps
}

// paste runs shell commands in a server's home, gives each the input, and returns their output.
func paste(t *testing.T, home, input string, commands ...string) string {
	t.Helper()
	path := filepath.Dir(proctest.Binary(t)) + string(os.PathListSeparator) + os.Getenv("PATH")
	var all strings.Builder
	for _, command := range commands {
		cmd := exec.Command("sh", "-c", command)
		cmd.Dir = home
		cmd.Env = append(cmd.Environ(), "PATH="+path, "HOME="+home, "XDG_CONFIG_HOME="+home) // a login saves its token there
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		all.Write(out)
	}
	return all.String()
}
