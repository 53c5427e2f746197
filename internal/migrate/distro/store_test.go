package distro

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

// Java's own data is archived once, and later writes replace only what Nactor wrote.
func TestWriteStore(t *testing.T) {
	home := t.TempDir()
	for _, dir := range []string{StoreDir + "/stale", groupDir} {
		if err := os.MkdirAll(filepath.Join(home, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	registry := namingtest.NewOracle(namingtest.V1)
	escaping := naming.Key{Namespace: "..", Group: "G", Name: "s"}
	for k, ephemeral := range map[naming.Key]bool{{Namespace: "dev", Group: "G", Name: "p"}: false, {Namespace: "dev", Group: "G", Name: "e"}: true, escaping: false} {
		in := &naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: "c", Weight: 1, Enabled: true, Ephemeral: ephemeral}
		if _, err := registry.Do(t.Context(), k, naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		if skipped, err := WriteStore(home, registry, naming.DefaultSwitches()); err != nil || !slices.Equal(skipped, []naming.Key{escaping}) {
			t.Fatal(skipped, err)
		}
	}
	for pattern, want := range map[string]int{
		"data/java-*": 1, "data/java-*/naming/data/stale": 1, "data/java-*/protocol/raft/" + PersistentGroup: 1, groupDir: 0,
		StoreDir + "/*": 2, StoreDir + "/" + SwitchesKey: 1, StoreDir + "/dev/*": 2,
	} {
		if found, _ := filepath.Glob(filepath.Join(home, pattern)); len(found) != want {
			t.Errorf("%s: %q, want %d", pattern, found, want)
		}
	}
	list, err := os.ReadFile(filepath.Join(home, StoreDir, "dev/com.alibaba.nacos.naming.iplist.dev##G@@p"))
	if err != nil || !strings.Contains(string(list), `"ip":"127.0.0.9"`) || !strings.Contains(string(list), `"ephemeral":false`) {
		t.Errorf("%s, %v", list, err)
	}
}

// A Java node that fails immediately can be started again within the same second.
func TestArchiveData(t *testing.T) {
	home, now := t.TempDir(), time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for range 2 {
		if err := os.MkdirAll(filepath.Join(home, "data/naming/data"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := ArchiveData(home, now); err != nil {
			t.Error(err)
		}
	}
	if archives, err := filepath.Glob(filepath.Join(home, "data/java-20260131-120000-*/naming/data")); err != nil || len(archives) != 2 {
		t.Errorf("archives: %q, %v", archives, err)
	}
}

// The settings for a join last until the next archive, and never replace the operator's own file.
func TestPrepareJoin(t *testing.T) {
	home := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(home, "conf"), 0o755), PrepareJoin(home)); err != nil || !exists(home, joinSettingsFile) {
		t.Fatal(err)
	}
	if err := ArchiveData(home, time.Now()); err != nil || exists(home, joinSettingsFile) {
		t.Fatalf("the settings remain: %v", err)
	}
	name := filepath.Join(home, joinSettingsFile)
	if err := os.WriteFile(name, []byte("own"), 0o644); err != nil {
		t.Fatal(err)
	}
	joinErr, archiveErr := PrepareJoin(home), ArchiveData(home, time.Now())
	if text, _ := os.ReadFile(name); string(text) != "own" || joinErr == nil || archiveErr != nil {
		t.Errorf("the operator's file has %q; %v, %v", text, joinErr, archiveErr)
	}
}
