package machine

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// startFakeJava starts a process with the command line of a Java node. It exits when the test ends.
func startFakeJava(t *testing.T, home string, args ...string) {
	t.Helper()
	cmd := exec.Command("/bin/sh", append([]string{"-c", "echo; read x", "sh", "-Dnacos.home=" + home}, args...)...)
	cmd.Args[0] = "/usr/bin/java"
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil { // the command line in /proc is empty at first
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); _ = cmd.Wait() })
}

func TestFind(t *testing.T) {
	tier.CI(t) // needs /bin/sh and Linux's /proc
	_, err := os.Stat("/proc/self/cmdline")
	proctest.Require(t, err)
	home, other := t.TempDir(), t.TempDir()
	link := filepath.Join(t.TempDir(), "nacos")
	if err := os.Symlink(home, link); err != nil {
		t.Fatal(err)
	}
	startFakeJava(t, link, "-DembeddedStorage=true", "-Dnacos.functionMode=naming")
	p, err := FindJava(home)
	if err != nil || p == nil {
		t.Fatalf("the node was not found: %v", err)
	}
	if c := p.Command; !c.Embedded() || c.Standalone() || c.FunctionMode() != "naming" || len(c.Env) == 0 || c.Dir == "" {
		t.Errorf("it was started as %+v", c)
	}
	if p, err := FindJava(other); p != nil || err != nil {
		t.Errorf("FindJava in an idle home = %+v, %v", p, err)
	}

	if err := p.Command.Save(other); err != nil {
		t.Fatal(err)
	}
	if c, err := LoadCommand(other); err != nil || !slices.Equal(c.Args, p.Command.Args) {
		t.Errorf("loaded %+v, %v", c, err)
	}
}

// A Java node that fails to start logs that, but may keep running.
func TestStartFailed(t *testing.T) {
	tier.CI(t) // needs /bin/echo
	home := t.TempDir()
	before := OutputSize(home)
	_, exited, err := Start(home, Command{Args: []string{"/bin/echo", "ERROR Nacos failed to start, please see nacos.log"}})
	if err != nil {
		t.Fatal(err)
	}
	<-exited
	if !StartFailed(home, before) {
		t.Error("StartFailed missed the failure")
	}
	if StartFailed(home, OutputSize(home)) {
		t.Error("StartFailed reported a failure from before the offset")
	}
}
