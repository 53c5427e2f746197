package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A container's user may have no home directory, or one that cannot be written.
func TestTokenWithoutHome(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, home := range []string{"", file} {
		for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
			t.Setenv(name, home)
		}
		t.Chdir(t.TempDir())
		if err := SaveToken("a", "s:1"); err == nil || !strings.Contains(err.Error(), "NACTOR_TOKEN") {
			t.Errorf("outside a server's home: %v", err)
		}
		for _, dir := range []string{"conf", "data"} {
			if err := os.Mkdir(dir, 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if err := SaveToken("a", "s:1"); err != nil || SavedToken("s:1") != "a" {
			t.Errorf("in a server's home: %v, and the token is %q", err, SavedToken("s:1"))
		}
	}
}

// The user's own file may be readable, but not writable.
func TestLatestTokenWins(t *testing.T) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, t.TempDir())
	}
	t.Chdir(t.TempDir())
	err := errors.Join(os.Mkdir("conf", 0o700), os.MkdirAll("data/cli", 0o700), SaveToken("old", "s:1"),
		os.Chtimes(tokenFiles()[0], time.Time{}, time.Now().Add(-time.Hour)),
		os.WriteFile("data/cli/tokens.json", []byte(`{"s:1":"new"}`), 0o600))
	if got := SavedToken("s:1"); err != nil || got != "new" {
		t.Errorf("got the token %q: %v", got, err)
	}
}
