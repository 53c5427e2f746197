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

func TestDatabaseByNewNameDoesNotHideEmbeddedData(t *testing.T) {
	cfg := &settings.Config{Home: t.TempDir(), Mode: settings.Standalone, DatabaseByNewName: "nacos.plugin.datasource-dialect.type"}
	expect := func(state string, refused bool, setup error) {
		t.Helper()
		if err := CheckEmbeddedData(cfg); setup != nil || (err != nil) != refused {
			t.Fatalf("%s: got %v after %v, want a refusal: %t", state, err, setup, refused)
		}
	}
	expect("a new home", false, nil)
	store, err := standalone.Open(standalone.Options{Dir: cfg.DataDir()})
	if err != nil {
		t.Fatal(err)
	}
	expect("an empty store", false, store.Close())

	if store, err = standalone.Open(standalone.Options{Dir: cfg.DataDir()}); err != nil {
		t.Fatal(err)
	}
	lists, err := store.Settings()
	if err == nil {
		_, err = lists.CreateNamespace(t.Context(), naming.Namespace{ID: "dev", Name: "dev"})
	}
	expect("a namespace", true, errors.Join(err, store.Close()))
	copyDir := filepath.Join(cfg.DataDir(), "database")
	expect("a first start that failed", true, os.Mkdir(copyDir, 0o700))
	expect("a database was used", false, os.WriteFile(filepath.Join(copyDir, "tables.json"), nil, 0o600))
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
