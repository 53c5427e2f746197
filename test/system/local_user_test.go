//go:build (ci || full) && linux

package system

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"nactor/test/harness/proctest"
)

// Another user of the machine may be a proxy, so it is an administrator only by an explicit setting.
func TestOtherLocalUser(t *testing.T) {
	t.Parallel()
	proctest.RequireMachine(t, os.Geteuid() == 0, "root, to run curl as another user")
	s := proctest.Start(t, t.TempDir())
	check := func(uid uint32, host, want string) {
		t.Helper()
		_, port, _ := net.SplitHostPort(s.Addr)
		curl := exec.Command("curl", "-qgs", "--noproxy", "*", "http://"+net.JoinHostPort(host, port)+"/nacos/v1/auth/users?pageNo=1&pageSize=9")
		curl.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		if out, err := curl.Output(); !strings.Contains(string(out), want) {
			t.Errorf("user %d at %s: got %s, %v; want %s", uid, host, out, err, want)
		}
	}
	const nobody, served = 65534, "totalCount"
	check(0, "127.0.0.1", served)
	check(0, "::ffff:127.0.0.1", served) // an IPv6 socket, as Java uses
	check(nobody, "127.0.0.1", "nactor.auth.trusted-networks")
	s.Stop(proctest.Timeout)
	s = s.RestartAs("--set", "nactor.auth.trusted-networks=127.0.0.1")
	check(nobody, "127.0.0.1", served)
}
