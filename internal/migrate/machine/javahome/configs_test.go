package javahome

import (
	"os"
	"path/filepath"
	"testing"

	"nactor/internal/backup"
)

func TestEnsureConfigFile(t *testing.T) {
	home := t.TempDir()
	for name, c := range map[string]backup.Config{
		"config-data/g/d":          {Group: "g", DataID: "d"},
		"tenant-config-data/n/g/d": {Namespace: "n", Group: "g", DataID: "d"},
		"beta-data/g/d":            {Group: "g", DataID: "d", GrayRelease: "beta"},
		"tag-beta-data/n/g/d/x":    {Namespace: "n", Group: "g", DataID: "d", GrayRelease: "tag/x"},
	} {
		if err := os.MkdirAll(filepath.Join(home, "data"), 0o755); err != nil {
			t.Fatal(err)
		}
		for _, content := range []string{name, "another text"} { // the first write wins
			c.Content = content
			if err := EnsureConfigFile(home, &c); err != nil {
				t.Error(err)
			}
		}
		if content, err := os.ReadFile(filepath.Join(home, "data", name)); err != nil || string(content) != name {
			t.Errorf("%s has %q, %v", name, content, err)
		}
	}
	if EnsureConfigFile(home, &backup.Config{Group: "../..", DataID: "d"}) == nil {
		t.Error("a file is written outside the home")
	}
}
