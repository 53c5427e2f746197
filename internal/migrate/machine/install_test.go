package machine

import (
	"os"
	"path/filepath"
	"testing"

	"nactor/bin"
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
	writeFiles(t, from, map[string]string{"target/nactor": "binary"})
	embedded, _ := bin.Scripts.ReadFile(startupScript)
	outside, inside := filepath.Join(from, "target/nactor"), filepath.Join(home, "target/nactor")
	for _, binary := range []string{outside, outside, inside, inside} { // a second run changes nothing
		if _, err := install(binary, home, bin.Scripts); err != nil {
			t.Fatal(err)
		}
		if content, _ := os.ReadFile(script); string(content) != string(embedded) || !StartsNactor(home) {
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
	if _, err := install(from+"/target/nactor", home, bin.Scripts); err != nil {
		t.Fatal(err)
	}
	if err := Uninstall(home); err != nil || !StartsNactor(home) || exists(filepath.Join(home, javaScripts)) {
		t.Errorf("Java's scripts have appeared, or Nactor's are gone: %v", err)
	}
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

func checkFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s has %q (%v), want %q", name, got, err, want)
		}
	}
}

func TestOperatorsFilesStayInBin(t *testing.T) {
	home := t.TempDir()
	writeFiles(t, home, map[string]string{"bin/startup.sh": "edited", "bin/single.sh": "own", "bin-java/startup.sh": "outdated"})
	if _, err := Activate(home, bin.Scripts); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]string{"bin/single.sh": "own"})
	writeFiles(t, home, map[string]string{"bin/added.sh": "own", optionsFile: "-F"})
	if err := Uninstall(home); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]string{"bin/startup.sh": "edited", "bin/single.sh": "own", "bin/added.sh": "own", optionsFile: ""})
}

// 0.7.0 has moved all of bin to bin-java.
func TestUninstallAfterEarlierRelease(t *testing.T) {
	home := t.TempDir()
	writeFiles(t, home, map[string]string{
		"bin/startup.sh": "server=nactor", "bin/copied.sh": "newer",
		"bin-java/startup.sh": "java", "bin-java/startup.cmd": "java", "bin-java/single.sh": "own", "bin-java/copied.sh": "older",
	})
	if err := Uninstall(home); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]string{"bin/startup.sh": "java", "bin/startup.cmd": "java", "bin/single.sh": "own", "bin/copied.sh": "newer"})
}
