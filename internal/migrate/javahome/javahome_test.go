package javahome

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/proctest"
)

// running starts a process whose command line is that of a Java node. It ends with the test.
func running(t *testing.T, home string, args ...string) {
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
	if _, err := out.Read(make([]byte, 1)); err != nil { // a process has no command line at first
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); _ = cmd.Wait() })
}

func TestFind(t *testing.T) {
	_, err := os.Stat("/proc/self/cmdline")
	proctest.Require(t, err)
	home, other := t.TempDir(), t.TempDir()
	link := filepath.Join(t.TempDir(), "nacos")
	if err := os.Symlink(home, link); err != nil {
		t.Fatal(err)
	}
	running(t, link, "-DembeddedStorage=true", "-Dnacos.functionMode=naming")
	p, err := Find(home)
	if err != nil || p == nil {
		t.Fatalf("the node was not found: %v", err)
	}
	if c := p.Command; !c.Embedded() || c.Standalone() || c.Functions() != "naming" || len(c.Env) == 0 || c.Dir == "" {
		t.Errorf("it was started as %+v", c)
	}
	if p, err := Find(other); p != nil || err != nil {
		t.Errorf("in a home where nothing runs there is %+v, %v", p, err)
	}

	if err := p.Command.Remember(other); err != nil {
		t.Fatal(err)
	}
	if c, err := Recall(other); err != nil || !slices.Equal(c.Args, p.Command.Args) {
		t.Errorf("recalled %+v, %v", c, err)
	}
}

func TestUnit(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/nacos.service\n":                               "nacos.service",
		"1:name=systemd:/system.slice/nacos.service\n0::/\n":             "nacos.service",
		"0::/user.slice/user-0.slice/session-3.scope\n":                  "",
		"0::/user.slice/user-0.slice/user@0.service/app.slice/x.scope\n": "",
		"0::/\n": "",
	} {
		if got := unitOf(groups); got != want {
			t.Errorf("%q belongs to %q, want %q", groups, got, want)
		}
	}
}

// A Java node that comes back alone gets the list of all nodes again, also when a step is repeated, and when
// its home had none.
func TestMembers(t *testing.T) {
	const self, all = "10.0.0.1:8848\n", "10.0.0.1:8848\n10.0.0.2:8848\n"
	for _, had := range []string{all, ""} {
		home := t.TempDir()
		name := filepath.Join(home, membersFile)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if had != "" {
			if err := os.WriteFile(name, []byte(had), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []struct {
			do        func() error
			list      string
			returning bool
		}{
			{func() error { return Returning(home, strings.Fields(self), strings.Fields(all)) }, self, true},
			{func() error { return Together(home) }, all, true},
			{func() error { return Returned(home) }, all, false},
		} {
			for range 2 {
				if err := step.do(); err != nil {
					t.Fatal(err)
				}
			}
			if text, _ := os.ReadFile(name); string(text) != step.list || IsReturning(home) != step.returning {
				t.Errorf("the list is %q, returning %v; want %q, %v", text, IsReturning(home), step.list, step.returning)
			}
			if step.returning && Members(home) != all {
				t.Errorf("the full list is %q", Members(home))
			}
		}
	}
}

// The scripts of the Java node come back as they were.
func TestInstall(t *testing.T) {
	home := t.TempDir()
	script := filepath.Join(home, "bin/startup.sh")
	if err := os.MkdirAll(filepath.Dir(script), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(script, []byte("java"), 0o755); err != nil {
		t.Fatal(err)
	}
	from := t.TempDir()
	for _, name := range []string{"target/nactor", "bin/startup.sh", "bin/shutdown.sh"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(from, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(from, name), []byte("nactor"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	outside, inside := filepath.Join(from, "target/nactor"), filepath.Join(home, "target/nactor")
	for _, program := range []string{outside, outside, inside, inside} { // a second run changes nothing
		if _, err := install(program, home); err != nil {
			t.Fatal(err)
		}
		if text, _ := os.ReadFile(script); string(text) != "nactor" || !Starts(home) {
			t.Errorf("%s: bin/startup.sh is that of %q", program, text)
		}
		if program == inside {
			continue
		}
		for range 2 {
			if err := Uninstall(home); err != nil {
				t.Fatal(err)
			}
			if text, _ := os.ReadFile(script); string(text) != "java" || Starts(home) {
				t.Errorf("%s: back: bin/startup.sh is that of %q", program, text)
			}
		}
	}
}

// A Java node that fails to start says so, and may go on to run.
func TestGaveUp(t *testing.T) {
	home := t.TempDir()
	before := Printed(home)
	_, ended, err := Start(home, Command{Args: []string{"/bin/echo", "ERROR Nacos failed to start, please see nacos.log"}})
	if err != nil {
		t.Fatal(err)
	}
	<-ended
	if !GaveUp(home, before) {
		t.Error("it is not noticed")
	}
	if GaveUp(home, Printed(home)) {
		t.Error("an earlier failure counts")
	}
}

// Java reads the switches of its cluster from a file with this name and form.
func TestKeepSwitches(t *testing.T) {
	home, paused := t.TempDir(), []byte(`{"healthCheckEnabled":false}`)
	if err := KeepSwitches(home, paused); err != nil {
		t.Fatal(err)
	}
	const key = "com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
	name := filepath.Join(home, "data/naming/data", key)
	text, err := os.ReadFile(name)
	if want := `{"key":"` + key + `","timestamp":1,"value":{"healthCheckEnabled":false}}`; string(text) != want {
		t.Errorf("the file has %s, %v, want %s", text, err, want)
	}
	for _, written := range []string{string(text), "", "by Java"} {
		if written != "" {
			if err := os.WriteFile(name, []byte(written), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := ForgetSwitches(home, paused)
		if _, e := os.Stat(name); err != nil || (e == nil) != (written == "by Java") {
			t.Errorf("after %q was written, the file is there: %t, %v", written, e == nil, err)
		}
	}
}

// A Java node that fails at once can be started again in the same second.
func TestPutAside(t *testing.T) {
	home, now := t.TempDir(), time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for range 2 {
		if err := os.MkdirAll(filepath.Join(home, "data/naming/data"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := PutAside(home, now); err != nil {
			t.Error(err)
		}
	}
	if aside, err := filepath.Glob(filepath.Join(home, "data/java-20260131-120000-*/naming/data")); err != nil || len(aside) != 2 {
		t.Errorf("put aside: %q, %v", aside, err)
	}
}
