package inspect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
)

func TestMain(m *testing.M) { clitest.Main(m) }

var runCLI = clitest.Runner(DoctorCommand, ReadyCommand)

func TestDoctorChecksHome(t *testing.T) {
	home := t.TempDir()
	settings := filepath.Join(home, "conf", "application.properties")
	if err := os.Mkdir(filepath.Dir(settings), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		text string
		code int
		want []string
	}{
		{"sever.port=8858\nspring.main.banner-mode=1\n", exit.Failure, []string{"did you mean server.port?", "ignored by this server: spring.main.banner-mode", "wrong  server", "no server is running in " + home}},
		{"server.port=abc\nnactor.log.max-files=0\n", exit.Failure, []string{`wrong  settings  server.port: "abc" is not a port number`, `wrong  settings  nactor.log.max-files`}},
	} {
		if err := os.WriteFile(settings, []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, stdout, stderr := runCLI("doctor", "--home", home)
		if code != tt.code || stderr != "" {
			t.Errorf("exit %d, %s\n%s", code, stderr, stdout)
		}
		for _, want := range tt.want {
			if !strings.Contains(stdout, want) {
				t.Errorf("%q is missing in\n%s", want, stdout)
			}
		}
	}
}

func TestFindHomeOfPackage(t *testing.T) {
	defer func(before string) { homedir.PackageHome = before }(homedir.PackageHome)
	homedir.PackageHome = t.TempDir()
	t.Chdir(t.TempDir())
	for _, command := range []string{"doctor", "ready"} {
		if code, stdout, stderr := runCLI(command); code != exit.Failure || !strings.Contains(stdout+stderr, homedir.PackageHome) {
			t.Errorf("%s: exit %d\n%s%s", command, code, stdout, stderr)
		}
	}
	lock, err := homedir.Acquire("data")
	if err != nil {
		t.Fatal(err)
	}
	lock.Release()
	if home, err := homedir.Find(""); err != nil || home == homedir.PackageHome {
		t.Errorf("in the home of another server: %s, %v", home, err)
	}
}
