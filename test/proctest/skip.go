package proctest

import (
	"os"
	"testing"
)

// Require ends the test if err reports a missing prerequisite, such as a client, a database or a
// browser. The test is skipped on a developer's machine and fails when CI is set, so that a broken
// installation cannot turn a run green.
func Require(t testing.TB, err error) {
	t.Helper()
	if err == nil {
		return
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("missing prerequisite (CI is set): %v", err)
	}
	t.Skipf("missing prerequisite: %v", err)
}

// Long skips a test under -short. It still runs in make ci-full.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("long: runs in make ci-full")
	}
}
