package distro

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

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
		"data/java-*": 1, "data/java-*/naming/stale": 1, "data/java-*/" + PersistentGroup: 1, groupDir: 0,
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
