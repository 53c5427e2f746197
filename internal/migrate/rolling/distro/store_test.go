package distro

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

// javaHome returns a home in which a Java node has run.
func javaHome(t *testing.T) string {
	home := t.TempDir()
	if err := (Store{StoreDir + "/stale": nil, groupDir + "/log/LOG": nil, "conf/cluster.conf": nil}).write(t.Context(), home); err != nil {
		t.Fatal(err)
	}
	return home
}

func checkFiles(t *testing.T, home string, counts map[string]int) {
	t.Helper()
	for pattern, want := range counts {
		if found, _ := filepath.Glob(filepath.Join(home, pattern)); len(found) != want {
			t.Errorf("%s: %q, want %d", pattern, found, want)
		}
	}
}

// Java's own data is archived once, and later writes replace only what Nactor wrote.
func TestPrepareHome(t *testing.T) {
	home := javaHome(t)
	registry := namingtest.NewOracle(namingtest.V1)
	escaping := naming.Key{Namespace: "..", Group: "G", Name: "s"}
	for k, ephemeral := range map[naming.Key]bool{{Namespace: "dev", Group: "G", Name: "p"}: false, {Namespace: "dev", Group: "G", Name: "e"}: true, escaping: false} {
		in := &naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: "c", Weight: 1, Enabled: true, Ephemeral: ephemeral}
		if _, err := registry.Do(t.Context(), k, naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
	}
	store, skipped, err := StoreOf(registry, naming.DefaultSwitches())
	if err != nil || !slices.Equal(skipped, []naming.Key{escaping}) {
		t.Fatal(skipped, err)
	}
	for _, snapshot := range []*Snapshot{{Store: store, Index: 5}, nil, {Store: store, Index: 6}, {Store: store, Index: 7}} {
		if err := PrepareHome(t.Context(), home, store, snapshot); err != nil || !WrittenByNactor(home) {
			t.Fatalf("%v; Java last ran at %v", err, LastRan(home))
		}
	}
	checkFiles(t, home, map[string]int{
		"data/*": 3, "data/java-*/naming/data/stale": 1, "data/java-*/protocol/raft/*/log": 1,
		groupDir + "/*/*": 1, groupDir + "/snapshot/snapshot_7/*": 2, StoreDir + "/*": 2, StoreDir + "/" + SwitchesKey: 1, StoreDir + "/dev/*": 2,
	})
	list, err := os.ReadFile(filepath.Join(home, StoreDir, "dev/com.alibaba.nacos.naming.iplist.dev##G@@p"))
	if err != nil || !strings.Contains(string(list), `"ip":"127.0.0.9"`) || !strings.Contains(string(list), `"ephemeral":false`) {
		t.Errorf("%s, %v", list, err)
	}
	before := len(store)
	if err := store.AddEphemeral(registry); err != nil || len(store) != before+1 || store["dev/"+metaPrefix+"dev##G@@e"] == nil {
		t.Errorf("a joining node gets %d more files, want the settings of the ephemeral service: %v", len(store)-before, err)
	}

	// Java may fail at once, and be started again within the same second.
	if err := errors.Join(Store{groupDir + "/log/LOG": nil}.write(t.Context(), home), PrepareHome(t.Context(), home, nil, nil)); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, map[string]int{"data/java-*/protocol": 2, groupDir: 0, StoreDir + "/*": 0})
}

func TestInterruptedPrepareHome(t *testing.T) {
	home := javaHome(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := PrepareHome(ctx, home, Store{"new": nil}, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	checkFiles(t, home, map[string]int{StoreDir + "/*": 1, StoreDir + "/stale": 1, groupDir: 1, stagingDir: 0})
}
