package distro

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

const beanFiles = "conf/nactor-*.xml"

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
	for _, own := range []string{"", "own=1"} {
		home := javaHome(t)
		name := filepath.Join(home, joinSettingsFile)
		if own != "" {
			if err := os.WriteFile(name, []byte(own), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := PrepareJoin(home)
		if text, _ := os.ReadFile(name); err != nil || string(text) != joinSettings+warmUpSettings+own {
			t.Errorf("prepared: %q, %v", text, err)
		}
		err = PrepareHome(t.Context(), home, nil, nil)
		if text, readErr := os.ReadFile(name); err != nil || string(text) != own || (readErr == nil) != (own != "") {
			t.Errorf("afterwards: %q, %v, %v", text, readErr, err)
		}
	}
}

// A closed gate outlasts the next attempt of a rollback, but not a start of Nactor.
func TestGateLifetime(t *testing.T) {
	home := javaHome(t)
	if err := errors.Join(InstallGate(home), CloseGate(home), PrepareHome(t.Context(), home, nil, nil)); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{joinSettingsFile: 1, beanFiles: 2, GateFile: 1})
	if err := CancelJoin(home); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{joinSettingsFile: 0, beanFiles: 0, GateFile: 0})
}

func TestBeansStayIfTheirSettingWasMoved(t *testing.T) {
	home := javaHome(t)
	if err := errors.Join(PrepareJoin(home), os.WriteFile(filepath.Join(home, mainSettingsFile), []byte(accountsSettings), 0o644), CancelJoin(home)); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{joinSettingsFile: 0, accountsBeanFile: 1, joinBeanFile: 0})
}

func TestJoinSettingsOfOthers(t *testing.T) {
	edited := "spring.main.sources=file:/opt/nacos/" + joinBeanFile
	for before, want := range map[string]map[string]int{
		raftFirstSettings + warmUpSettings: {joinSettingsFile: 0, beanFiles: 0},
		accountsSettings:                   {joinSettingsFile: 0, beanFiles: 0},
		edited:                             {joinSettingsFile: 1, beanFiles: 2},
	} {
		home := javaHome(t)
		if err := errors.Join(PrepareJoin(home), os.WriteFile(filepath.Join(home, joinSettingsFile), []byte(before), 0o644), CancelJoin(home)); err != nil {
			t.Fatal(err)
		}
		checkFiles(t, home, want)
	}
}
