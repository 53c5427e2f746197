package proctest

import (
	"errors"
	"net"
	"os"
	"runtime"
	"testing"

	"nactor/test/harness/tier"
)

// Require ends the test if err reports a missing prerequisite, such as a client, a database or a
// browser. The test is skipped on a developer's machine and fails when CI is set, so that a broken
// installation cannot turn a run green. The quick suite skips it whatever is installed.
func Require(t testing.TB, err error) {
	t.Helper()
	tier.CI(t)
	if err == nil {
		return
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("missing prerequisite (CI is set): %v", err)
	}
	t.Skipf("missing prerequisite: %v", err)
}

// RequireMachine is like [Require], for a privilege or a feature of the machine, such as root. With
// -tags ci the test is skipped even when CI is set, so that make ci runs in any container.
func RequireMachine(t testing.TB, has bool, what string) {
	t.Helper()
	tier.CI(t)
	switch {
	case has:
	case !tier.IsFull:
		t.Skipf("needs %s", what)
	default:
		Require(t, errors.New(what))
	}
}

// RequireLinux skips a test on other systems. what names the feature that it needs.
func RequireLinux(t testing.TB, what string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skipf("needs Linux for %s", what)
	}
}

// OwnAddress returns an IPv4 address of this machine that is not a loopback address.
func OwnAddress(t testing.TB) string {
	t.Helper()
	tier.CI(t)
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && !n.IP.IsLoopback() {
			return n.IP.String()
		}
	}
	RequireMachine(t, false, "an address other than loopback")
	return ""
}
