package replace

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/javahome"
	"nactor/test/distrotest"
	"nactor/test/javatest"
	"nactor/test/proctest"
)

// lastJavaNode returns a cluster of one Nactor node and one simulated Java node.
func lastJavaNode(t *testing.T) (nactor, java *javatest.Node) {
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.Simulate(t, 2)
	if err := upgrade(t, nodes[0], "replace"); err != nil {
		t.Fatal(err)
	}
	return nodes[0], nodes[1]
}

func mustWrite(t *testing.T, n *javatest.Node, request string) {
	t.Helper()
	method, target, _ := strings.Cut(request, " ")
	if err := proctest.OK(proctest.Send(n.Addr, "", method, "/nacos/v1/ns/"+target, "")); err != nil {
		t.Fatalf("%s: %v", request, err)
	}
}

// checkRefused runs a command that must fail and leave the Java node accepting writes.
func checkRefused(t *testing.T, java *javatest.Node, verb string) {
	t.Helper()
	cmd := launch(t, java, nil, verb)
	if err := cmd.wait(); err == nil || !strings.Contains(cmd.printed(), "--force") {
		t.Fatalf("upgrade %s did not refuse, or did not name --force: %v", verb, err)
	}
	mustWrite(t, java, "POST instance?serviceName=web&ip=127.0.0.1&port=1")
}

// Writes that the last Java node has acknowledged but does not list yet change no count and no checksum.
func TestLastJavaNodeKeepsUnlistedWrites(t *testing.T) {
	nactor, java := lastJavaNode(t)
	const db = "serviceName=DEFAULT_GROUP@@db"
	mustWrite(t, java, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&"+db)
	java.SetQuirks(distrotest.Quirks{ListLag: time.Hour})
	mustWrite(t, nactor, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&weight=7&"+db)
	mustWrite(t, java, "PUT service?protectThreshold=0.5&"+db)
	checkRefused(t, java, "stop")

	cmd := launch(t, java, nil, "replace")
	cmd.waitForOutput("take over")
	java.SetQuirks(distrotest.Quirks{})
	if err := cmd.wait(); err != nil {
		t.Fatal(err)
	}
	for target, want := range map[string]string{"instance/list?": `"weight":7`, "service?": `"protectThreshold":0.5`} {
		if a, err := proctest.Send(nactor.Addr, "", http.MethodGet, "/nacos/v1/ns/"+target+db, ""); err != nil || !strings.Contains(a.Body, want) {
			t.Errorf("%s lacks %s: %v, %v", target, want, a, err)
		}
	}
}

func TestLastJavaNodeStopsWithoutSuccessorOnlyByForce(t *testing.T) {
	nactor, java := lastJavaNode(t)
	if err := syscall.Kill(nactor.Successor(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	checkRefused(t, java, "stop")
	if err := upgrade(t, java, "stop", "--force"); err != nil {
		t.Fatal(err)
	}
	if p, err := javahome.Find(java.Home); p != nil || err != nil {
		t.Errorf("the Java node is still running: %v", err)
	}
}
