package proctest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"nactor/internal/sys/egress"
	"nactor/test/harness/tier"
)

func TestMain(m *testing.M) { os.Exit(Run(m)) }

// offenderEnv makes TestContactingOtherMachinesFails act as the offending test.
const offenderEnv = "PROCTEST_OFFENDER"

// The offender runs in a network namespace that has only loopback, so a broken guard contacts nobody.
func TestContactingOtherMachinesFails(t *testing.T) {
	if os.Getenv(offenderEnv) != "" {
		offend(t)
		return
	}
	tier.Full(t)
	isolated := func(command ...string) *exec.Cmd {
		return exec.Command("unshare", append([]string{"--map-root-user", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "-"}, command...)...)
	}
	Require(t, isolated("true").Run())
	offender := isolated(os.Args[0], "-test.run=^"+t.Name()+"$")
	offender.Env = append(os.Environ(), offenderEnv+"=1")
	out, err := offender.CombinedOutput()
	for _, want := range []string{"such as 192.0.2.1:80, 192.0.2.2:5000:", "FAIL: a server of this package's tests", "such as 192.0.2.3:80:"} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("the offender ended with %v, want a failure with %q:\n%s", err, want, out)
		}
	}
}

func offend(t *testing.T) {
	own := Start(t, t.TempDir(), "--set", "nactor.push.trusted-networks=0.0.0.0/0")
	// This one has the package's log, like a server that a script starts.
	shared := Spec{Mode: "standalone", Addr: "127.0.0.1:8848", Home: t.TempDir(), Env: []string{egress.LogEnv + "=" + os.Getenv(egress.LogEnv)}}.Launch(t)
	if err := shared.Ready(Timeout); err != nil {
		t.Fatal(err)
	}
	send := func(s *Server, method, target string) string {
		a, err := Send(s.Addr, "Nacos-Java-Client:v1.4.2", method, "/nacos/v1/ns/instance"+target, "")
		if err := OK(a, err); err != nil {
			t.Fatal(err)
		}
		return a.Body
	}
	send(own, "GET", "/list?serviceName=s&clientIP=192.0.2.2&udpPort=5000")
	send(own, "POST", "?serviceName=s&ip=192.0.2.1&port=80&ephemeral=false")
	send(shared, "POST", "?serviceName=s&ip=192.0.2.3&port=80&ephemeral=false")
	Eventually(t, Timeout, "both instances fail their checks", func() bool {
		return strings.Contains(send(own, "GET", "?serviceName=s&ip=192.0.2.1&port=80"), `"healthy":false`) &&
			strings.Contains(send(shared, "GET", "?serviceName=s&ip=192.0.2.3&port=80"), `"healthy":false`)
	})
}
