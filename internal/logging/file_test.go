//go:build !windows

package logging

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/test/harness/proctest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOtherToolsChangeTheFile(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"removed":           os.Remove,
		"directory removed": func(path string) error { return os.RemoveAll(filepath.Dir(path)) },
		"renamed":           func(path string) error { return os.Rename(path, path+".1") },
		"replaced": func(path string) error {
			return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o640))
		},
		"replaced, read-only": func(path string) error {
			return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o444))
		},
		"truncated": func(path string) error { return os.Truncate(path, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			w := &file{path: filepath.Join(t.TempDir(), "logs", "a.log"), maxSize: 10, maxFiles: 2}
			defer w.Close()
			w.Write([]byte("rotated\n"))
			w.Write([]byte("before\n"))
			must(t, change(w.path))
			w.Write([]byte("after\n"))
			if got := read(t, w.path); got != "after\n" {
				t.Errorf("the log has %q", got)
			}
		})
	}
}

func TestIdleLogIsReopened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l, err := Open(dir, Options{})
		must(t, err)
		defer l.Close()
		must(t, os.RemoveAll(dir))
		time.Sleep(refreshInterval)
		synctest.Wait()
		read(t, filepath.Join(dir, auditLog))
	})
}

func TestRotationKeepsWhatIsNotItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, link := t.TempDir(), filepath.Join(t.TempDir(), "a.log")
		path := filepath.Join(dir, "a.log")
		for _, name := range []string{"a.log", "a.log.1", "a-mine.log"} {
			must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		must(t, os.Symlink(path, link))
		w := &file{path: link, maxSize: 1, maxFiles: 2, mode: 0o644}
		defer w.Close()
		for line := range strings.SplitSeq("12345", "") {
			w.Write([]byte(line))
			time.Sleep(time.Second)
		}
		entries, err := os.ReadDir(dir)
		must(t, err)
		var got []string
		for _, e := range entries {
			got = append(got, read(t, filepath.Join(dir, e.Name())))
		}
		if want := []string{"3", "4", "", "5", ""}; !slices.Equal(got, want) {
			t.Errorf("%v contain %q, want %q", entries, got, want)
		}
		if info, err := os.Stat(link); err != nil || !proctest.HasMode(info, 0o600) {
			t.Errorf("the mode was not kept: %v, %v", info, err)
		}
	})
}
