package storetest

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// Redirect points the descriptor of an open file at another path, so that real system calls fail.
// With /dev/full writes fail (ENOSPC); with /dev/null they succeed and fdatasync fails (EINVAL).
func Redirect(t testing.TB, f *os.File, path string) {
	t.Helper()
	other, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := unix.Dup3(int(other.Fd()), int(f.Fd()), unix.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
}
