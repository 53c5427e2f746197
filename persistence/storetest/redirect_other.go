//go:build !linux

package storetest

import (
	"os"
	"testing"
)

// Redirect fails the test on this system.
func Redirect(t testing.TB, _ *os.File, _ string) {
	t.Helper()
	t.Fatal("redirecting a file needs Linux: call proctest.RequireLinux first")
}
