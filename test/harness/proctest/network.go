package proctest

import (
	"os"
	"os/exec"
	"testing"
)

const ownNetworkEnv = "TEST_OWN_NETWORK"

// InOwnNetwork reports whether a top-level test has a network namespace of its own, in which it may change
// the firewall. If not, it has just run in one, and must return. The namespace has no route to anywhere,
// so download everything before.
func InOwnNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv(ownNetworkEnv) == t.Name() {
		return true
	}
	RequireMachine(t, exec.Command("unshare", "--net", "nft", "list", "tables").Run() == nil, "root, nft and network namespaces")
	const setup = `ip link set lo up; ip link add own up type veth peer name peer; ip link set peer up; ip addr add 10.77.1.1/32 dev own; exec "$@"`
	cmd := exec.Command("unshare", append([]string{"--net", "sh", "-ec", setup, "-"}, os.Args...)...)
	cmd.Args = append(cmd.Args, "-test.run=^"+t.Name()+"$", "-test.count=1", "-test.v=true", "-test.testlogfile=")
	cmd.Env = append(os.Environ(), ownNetworkEnv+"="+t.Name())
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	err := StartChild(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		t.Fatalf("in its own network: %v", err)
	}
	return false
}
