package standalone

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"nactor/persistence/file"
	"nactor/persistence/storetest"
)

func TestMain(m *testing.M) { storetest.RunChild(m, children) }

func open(t testing.TB, dir string) *Store {
	t.Helper()
	return openWith(t, Options{Dir: dir})
}

func openWith(t testing.TB, o Options) *Store {
	t.Helper()
	b, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

func closeStore(t testing.TB, b *Store) {
	t.Helper()
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
}

// mustFailToOpen checks that Open fails with an error that names the file, and changes nothing.
func mustFailToOpen(t *testing.T, dir string, want error) string {
	t.Helper()
	before := contents(t, dir)
	b, err := Open(Options{Dir: dir})
	if err == nil {
		b.Close()
		t.Fatal("Open succeeded, want an error")
	}
	path := filepath.Join(dir, file.DatabaseFile)
	if !errors.Is(err, want) || len(err.Error()) < len(path) || err.Error()[:len(path)] != path {
		t.Errorf("%v, want %v, naming the file", err, want)
	}
	if after := contents(t, dir); after != before {
		t.Error("files were changed")
	}
	return err.Error()
}

// contents is the content of all files of a directory.
func contents(t *testing.T, dir string) string {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	all := ""
	for _, f := range files {
		if f.IsDir() {
			continue
		}
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		all += f.Name() + "\x00" + string(b) + "\x00"
	}
	return all
}
