package distro

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"nactor/internal/settings"
)

// A conf that has become read-only fails a rollback only if Java would wait for its raft group.
func TestSettingsThatCannotBeRemoved(t *testing.T) {
	for text, fails := range map[string]bool{accountsSettings: false, gateSettings: false, joinSettings: true} {
		home := t.TempDir()
		conf := filepath.Join(home, "conf")
		if err := errors.Join(os.Mkdir(conf, 0o755), os.WriteFile(filepath.Join(home, joinSettingsFile), []byte(text), 0o644),
			os.Chmod(conf, 0o555), os.Chmod(home, 0o755), os.Chmod(filepath.Dir(home), 0o755)); err != nil {
			t.Fatal(err)
		}
		runtime.LockOSThread()
		_ = syscall.Setfsuid(65534) // root ignores the mode; for other users, this does nothing
		err := removeJoinSettings(home)
		_ = syscall.Setfsuid(os.Geteuid())
		runtime.UnlockOSThread()
		if (err != nil) != fails {
			t.Errorf("%s: %v", text, err)
		}
		if err := os.Chmod(conf, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLinkedSettingsStayLinked(t *testing.T) {
	for bean, install := range map[string]func(string) error{joinBeanFile: PrepareJoin, accountsBeanFile: PreloadAccounts, gateBeanFile: InstallGate} {
		home, shared := javaHome(t), filepath.Join(t.TempDir(), "shared.yaml")
		link := filepath.Join(home, joinSettingsFile)
		if err := errors.Join(os.WriteFile(shared, []byte("own: 1"), 0o644), os.Symlink(shared, link), install(home)); err != nil {
			t.Fatal(err)
		}
		java := settings.JavaCommand{Args: []string{"java", "-Dnacos.home=" + home, "-jar", "nacos-server.jar", "--spring.profiles.active=prod"}}
		if sources, own := java.Setting(home, "spring.main.sources"), java.Setting(home, "own"); !strings.HasSuffix(sources, bean) || own != "1" {
			t.Errorf("%s: Java loads %q, and has own=%q", bean, sources, own)
		}
		if text, err := os.ReadFile(shared); string(text) != "own: 1" {
			t.Errorf("%s: the link's target has %q, %v", bean, text, err)
		}
		_, err := os.Readlink(link)
		if err := errors.Join(err, CancelJoin(home)); err != nil {
			t.Error(err)
		}
		checkFiles(t, home, map[string]int{"conf/application.y*": 1, beanFiles: 0})
	}
}

func TestSettingsLinkedToEachOther(t *testing.T) {
	for link, target := range map[string]string{"application.yaml": "application.yml", "application.yml": "application.yaml"} {
		home := javaHome(t)
		conf := filepath.Join(home, "conf")
		if err := errors.Join(os.WriteFile(filepath.Join(conf, target), []byte("own: 1"), 0o644), os.Symlink(target, filepath.Join(conf, link)),
			InstallGate(home), InstallGate(home)); err != nil || !strings.Contains(springFiles(home), gateSettings) {
			t.Errorf("%s is the link: %q, %v", link, springFiles(home), err)
		}
		if err := CancelJoin(home); err != nil {
			t.Errorf("%s is the link: %v", link, err)
		}
		checkFiles(t, home, map[string]int{beanFiles: 0})
	}
}

// A link to a file of the operator fails a rollback only if that has the setting that keeps Java down.
func TestLinkedOldSettings(t *testing.T) {
	for text, fails := range map[string]bool{"own=1\n": false, raftFirstSettings: true} {
		home, shared := javaHome(t), filepath.Join(t.TempDir(), "shared.properties")
		if err := errors.Join(os.WriteFile(shared, []byte(text), 0o644), os.Symlink(shared, filepath.Join(home, oldSettingsFile))); err != nil {
			t.Fatal(err)
		}
		if err := removeJoinSettings(home); (err != nil) != fails {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// Of two files that name a bean, Spring would load only one.
func TestSettingsMoveWhenLinkIsGone(t *testing.T) {
	home := javaHome(t)
	link := filepath.Join(home, joinSettingsFile)
	if err := errors.Join(os.Symlink("managed.yaml", link), PrepareJoin(home), os.Remove(link), InstallGate(home)); err != nil {
		t.Fatal(err)
	}
	if text := springFiles(home); text != gateSettings {
		t.Errorf("the settings are %q", text)
	}
}

func TestNoFileForSettings(t *testing.T) {
	home := javaHome(t)
	for _, name := range joinSettingsFiles {
		if err := os.Symlink("managed.yaml", filepath.Join(home, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := InstallGate(home); err == nil || !strings.Contains(err.Error(), "is a link") {
		t.Errorf("got %v", err)
	}
	if err := CancelJoin(home); err != nil {
		t.Error(err)
	}
}
