package distro

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"nactor/internal/settings"
)

const joinSettingsFile, beanFiles = "conf/application.yaml", "conf/nactor-*.xml"

// A start of Nactor deletes what its stop has prepared for a join, but no data that Java has used.
func TestCancelJoin(t *testing.T) {
	for _, javaFiles := range []Store{{}, {groupDir + "/log/LOG": nil}} {
		home := javaHome(t)
		if err := errors.Join(PrepareHome(t.Context(), home, nil, &Snapshot{Index: 5}), PrepareJoin(home),
			javaFiles.write(t.Context(), home), CancelJoin(home)); err != nil {
			t.Fatal(err)
		}
		checkFiles(t, home, map[string]int{joinSettingsFile: 0, beanFiles: 0, groupDir + "/snapshot": len(javaFiles), StoreDir: 1})
	}
}

// The settings for a join last until the home is prepared again, and keep those of the operator.
func TestPrepareJoin(t *testing.T) {
	for _, own := range []string{"", "own: 1"} {
		home := javaHome(t)
		name := filepath.Join(home, joinSettingsFile)
		if own != "" {
			if err := os.WriteFile(name, []byte(own), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := PrepareJoin(home)
		if text, _ := os.ReadFile(name); err != nil || string(text) != own+joinSettings {
			t.Errorf("prepared: %q, %v", text, err)
		}
		err = PrepareHome(t.Context(), home, nil, nil)
		if text, readErr := os.ReadFile(name); err != nil || string(text) != own || (readErr == nil) != (own != "") {
			t.Errorf("afterwards: %q, %v, %v", text, readErr, err)
		}
	}
}

func TestSettingsAddedBelowNactors(t *testing.T) {
	home := javaHome(t)
	name := filepath.Join(home, joinSettingsFile)
	err := errors.Join(os.WriteFile(name, []byte("own: 1"+gateSettings+"own: 2"), 0o644), CancelJoin(home))
	if text, _ := os.ReadFile(name); err != nil || string(text) != "own: 1\n---\nown: 2" {
		t.Errorf("%q, %v", text, err)
	}
}

// A closed gate outlasts the next attempt of a rollback, but not a start of Nactor.
func TestGateLifetime(t *testing.T) {
	home := javaHome(t)
	if err := errors.Join(InstallGate(home), CloseGate(home), PrepareHome(t.Context(), home, nil, nil)); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{joinSettingsFile: 1, beanFiles: 2, gateFile: 1})
	if err := CancelJoin(home); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{joinSettingsFile: 0, beanFiles: 0, gateFile: 0})
}

func TestBeansStayIfTheirSettingWasMoved(t *testing.T) {
	home := javaHome(t)
	if err := errors.Join(PrepareJoin(home), os.WriteFile(filepath.Join(home, "conf/application.properties"), []byte("spring.main.sources=file:/opt/nacos/"+accountsBeanFile), 0o644), CancelJoin(home)); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{joinSettingsFile: 0, accountsBeanFile: 1, joinBeanFile: 0})
}

func TestJoinSettingsOfOthers(t *testing.T) {
	for _, c := range []struct {
		file, text   string
		files, beans int
	}{
		{oldSettingsFile, raftFirstSettings + warmUpSettings, 0, 0},
		{joinSettingsFile, accountsSettings, 0, 0},
		{joinSettingsFile, "spring.main.sources: file:/opt/nacos/" + joinBeanFile, 1, 2},
	} {
		home := javaHome(t)
		if err := errors.Join(PrepareJoin(home), os.WriteFile(filepath.Join(home, c.file), []byte(c.text), 0o644), CancelJoin(home)); err != nil {
			t.Fatal(err)
		}
		checkFiles(t, home, map[string]int{c.file: c.files, beanFiles: c.beans})
	}
}

// Java loads the gate under any profile, and keeps the settings that the operator has in the same file.
func TestLoadsGate(t *testing.T) {
	for _, own := range []string{"own: 1", "\ufeffown: 1\r\n", "---\nown: 1\n...\n", "own: 1\n---\nspring.profiles: other\nown: 2\n"} {
		for option, want := range map[string]bool{"": true, "--spring.profiles.active=prod": true, "--spring.config.name=nacos": false} {
			home := javaHome(t)
			if err := errors.Join(os.WriteFile(filepath.Join(home, joinSettingsFile), []byte(own), 0o644), InstallGate(home)); err != nil {
				t.Fatal(err)
			}
			java := settings.JavaCommand{Args: []string{"java", "-Dnacos.home=" + home, "-jar", "nacos-server.jar", option}}
			setting := func(key string) string { return java.Setting(home, key) }
			if loads, kept := LoadsGate(setting), setting("own") == "1"; loads != want || kept != want {
				t.Errorf("%q, %q: loads the gate: %t, and the operator's setting: %t; want %t", own, option, loads, kept, want)
			}
		}
	}
}
