package machine

import (
	"os"
	"path/filepath"
	"testing"
)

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
