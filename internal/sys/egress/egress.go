// Package egress keeps code under test from contacting other machines. Outside tests it does nothing.
//
// Code is under test in a test binary, and in a process that has [LogEnv] set. There, host names
// resolve from the hosts file only, and [Check] rejects the addresses of other machines.
package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
)

// LogEnv is the environment variable in which test/harness/proctest names a file for the rejected addresses.
const LogEnv = "PROCTEST_EGRESS_LOG"

var (
	logFile   = os.Getenv(LogEnv)
	underTest = logFile != "" || testing.Testing()
)

func init() {
	if underTest {
		net.DefaultResolver.PreferGo = true
		net.DefaultResolver.Dial = func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("tests do not query DNS")
		}
	}
}

// Check must precede any packet to an address that a client chose. Under test, it rejects an address
// of another machine and makes the test fail: through the log or, without one, by a panic.
func Check(to netip.AddrPort) error {
	if !underTest || isLocal(to.Addr()) {
		return nil
	}
	err := fmt.Errorf("a test tried to contact %v, which is not on this machine: use a loopback address", to)
	f, openErr := os.OpenFile(logFile, os.O_WRONLY|os.O_APPEND, 0)
	if openErr != nil {
		panic(err)
	}
	defer f.Close()
	fmt.Fprintln(f, to)
	return err
}

func isLocal(ip netip.Addr) bool {
	ip = ip.Unmap()
	if ip.IsLoopback() || ip.IsUnspecified() {
		return true
	}
	own, _ := net.InterfaceAddrs() // without them, only loopback is allowed
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}
