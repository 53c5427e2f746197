package homedir

import (
	"os"
	"path/filepath"
	"testing"
)

// On a full disk, another program takes each block that the server frees.
func TestFilesOfTheLockKeepTheirBlocks(t *testing.T) {
	dir := t.TempDir()
	var before os.FileInfo
	for _, addr := range []string{"127.0.0.1:18848", ":8848"} {
		home, err := Acquire(dir)
		if err == nil {
			err = home.WriteAddr(addr)
		}
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := os.ReadFile(filepath.Join(dir, addrFile)); lineOf(text) != addr {
			t.Errorf("the address file has %q, want %s", text, addr)
		}
		home.Release()
		for _, name := range []string{PIDFile, addrFile} {
			if text, err := os.ReadFile(filepath.Join(dir, name)); len(text) == 0 || lineOf(text) != "" {
				t.Errorf("after the release, %s has %q (%v), want a blank line", name, text, err)
			}
		}
		after, _ := os.Stat(filepath.Join(dir, addrFile))
		if before != nil && !os.SameFile(before, after) {
			t.Error("the address file was replaced")
		}
		before = after
	}
}
