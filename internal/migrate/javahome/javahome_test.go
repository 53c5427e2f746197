package javahome

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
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
	p, err := Find(home)
	if err != nil || p == nil {
		t.Fatalf("the node was not found: %v", err)
	}
	if c := p.Command; !c.Embedded() || c.Standalone() || c.FunctionMode() != "naming" || len(c.Env) == 0 || c.Dir == "" {
		t.Errorf("it was started as %+v", c)
	}
	if p, err := Find(other); p != nil || err != nil {
		t.Errorf("Find in an idle home = %+v, %v", p, err)
	}

	if err := p.Command.Save(other); err != nil {
		t.Fatal(err)
	}
	if c, err := LoadCommand(other); err != nil || !slices.Equal(c.Args, p.Command.Args) {
		t.Errorf("loaded %+v, %v", c, err)
	}
}

func TestUnit(t *testing.T) {
	for cgroups, want := range map[string]string{
		"0::/system.slice/nacos.service\n":                               "nacos.service",
		"1:name=systemd:/system.slice/nacos.service\n0::/\n":             "nacos.service",
		"0::/user.slice/user-0.slice/session-3.scope\n":                  "",
		"0::/user.slice/user-0.slice/user@0.service/app.slice/x.scope\n": "",
		"0::/\n": "",
	} {
		if got := unitOf(cgroups); got != want {
			t.Errorf("%q belongs to %q, want %q", cgroups, got, want)
		}
	}
}

// A rollback restores the full member list, even if steps are repeated or the home had no list.
func TestMembers(t *testing.T) {
	const self, all = "10.0.0.1:8848\n", "10.0.0.1:8848\n10.0.0.2:8848\n"
	for _, initial := range []string{all, ""} {
		home := t.TempDir()
		name := filepath.Join(home, membersFile)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if initial != "" {
			if err := os.WriteFile(name, []byte(initial), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []struct {
			do         func() error
			list       string
			inRollback bool
		}{
			{func() error { return BeginRollback(home, strings.Fields(self), strings.Fields(all)) }, self, true},
			{func() error { return RestoreMembers(home) }, all, true},
			{func() error { return EndRollback(home) }, all, false},
		} {
			for range 2 {
				if err := step.do(); err != nil {
					t.Fatal(err)
				}
			}
			if content, _ := os.ReadFile(name); string(content) != step.list || InRollback(home) != step.inRollback {
				t.Errorf("the list is %q, InRollback %v; want %q, %v", content, InRollback(home), step.list, step.inRollback)
			}
			if step.inRollback && SavedMembers(home) != all {
				t.Errorf("the full list is %q", SavedMembers(home))
			}
		}
	}
}

// Uninstall restores Java's scripts unchanged.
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
		if err := os.WriteFile(filepath.Join(from, name), []byte("server=nactor"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	outside, inside := filepath.Join(from, "target/nactor"), filepath.Join(home, "target/nactor")
	for _, binary := range []string{outside, outside, inside, inside} { // a second run changes nothing
		if _, err := install(binary, home); err != nil {
			t.Fatal(err)
		}
		if content, _ := os.ReadFile(script); string(content) != "server=nactor" || !StartsNactor(home) {
			t.Errorf("%s: after install, bin/startup.sh contains %q", binary, content)
		}
		if binary == inside {
			continue
		}
		for range 2 {
			if err := Uninstall(home); err != nil {
				t.Fatal(err)
			}
			if content, _ := os.ReadFile(script); string(content) != "java" || StartsNactor(home) {
				t.Errorf("%s: after Uninstall, bin/startup.sh contains %q", binary, content)
			}
		}
	}
}

// Scripts that were unpacked by hand, without a backup, are never taken for Java's.
func TestInstallOverManualUpgrade(t *testing.T) {
	home, from := t.TempDir(), t.TempDir()
	for _, name := range []string{home + "/bin/startup.sh", from + "/bin/startup.sh", from + "/target/nactor"} {
		if err := copyFile("../../../bin/startup.sh", name); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := install(from+"/target/nactor", home); err != nil {
		t.Fatal(err)
	}
	if err := Uninstall(home); err != nil || !StartsNactor(home) || exists(filepath.Join(home, javaScripts)) {
		t.Errorf("Java's scripts have appeared, or Nactor's are gone: %v", err)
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

// Java reads its cluster's switches from a file with this name and format.
func TestWriteSwitches(t *testing.T) {
	home, paused := t.TempDir(), []byte(`{"healthCheckEnabled":false}`)
	if err := WriteSwitches(home, paused); err != nil {
		t.Fatal(err)
	}
	const key = "com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
	name := filepath.Join(home, "data/naming/data", key)
	content, err := os.ReadFile(name)
	if want := `{"key":"` + key + `","timestamp":1,"value":{"healthCheckEnabled":false}}`; string(content) != want {
		t.Errorf("the file has %s, %v, want %s", content, err, want)
	}
	for _, written := range []string{string(content), "", "by Java"} {
		if written != "" {
			if err := os.WriteFile(name, []byte(written), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := RemoveSwitches(home, paused)
		if _, e := os.Stat(name); err != nil || (e == nil) != (written == "by Java") {
			t.Errorf("after %q was written, the file exists: %t, %v", written, e == nil, err)
		}
	}
}
