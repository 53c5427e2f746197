package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/cmd/nactor/exit"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/persistence/standalone"
)

// The settings name no database that could be used.
func TestKeepEmbedded(t *testing.T) {
	cfg := &settings.Config{Home: t.TempDir()}
	expect := func(state, want string, err error) {
		t.Helper()
		if got := KeepEmbedded(cfg); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Fatalf("%s: %q, %v", state, got, err)
		}
	}
	expect("a new home", "", nil)
	store, err := standalone.Open(standalone.Options{Dir: cfg.DataDir()})
	expect("a running server", "stays on it", err)
	expect("an empty store", "no supported database", store.Close())
	copyDir := filepath.Join(cfg.DataDir(), "database")
	expect("a first start that failed", "", os.Mkdir(copyDir, 0o700))

	if store, err = standalone.Open(standalone.Options{Dir: cfg.DataDir()}); err != nil {
		t.Fatal(err)
	}
	lists, err := store.Settings()
	if err == nil {
		_, err = lists.CreateNamespace(t.Context(), naming.Namespace{ID: "dev", Name: "dev"})
	}
	expect("a namespace", "stays on it", errors.Join(err, store.Close()))
	expect("a database was used", "", os.WriteFile(filepath.Join(copyDir, "tables.json"), nil, 0o600))
	if len(cfg.Warnings) != 1 {
		t.Errorf("warnings about the data left behind: %q", cfg.Warnings)
	}
}

func TestDerbyHomeIsRefused(t *testing.T) {
	n := &Node{}
	n.cfg = &settings.Config{Home: t.TempDir(), Storage: settings.Embedded}
	if err := os.MkdirAll(filepath.Join(n.cfg.DataDir(), "derby-data"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := n.openBolt(); exit.Code(err) != exit.Data || !strings.Contains(err.Error(), "docs/migration.md") {
		t.Errorf("without a store: %v", err)
	}
	if err := checkDerby(&settings.Config{Home: n.cfg.Home, Storage: settings.External}); err != nil {
		t.Errorf("with a database: %v", err)
	}
	store, err := standalone.Open(standalone.Options{Dir: n.cfg.DataDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(store.Close(), checkDerby(n.cfg)); err != nil {
		t.Errorf("with a store: %v", err)
	}
}
