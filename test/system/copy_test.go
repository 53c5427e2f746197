package system

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/proctest"
)

// A node started from a copy of another node's home directory exits, and the cluster is unaffected.
// The leader's is the worst case, because followers grant their votes to its id.
func TestCopiedHome(t *testing.T) {
	t.Parallel()
	specs := proctest.Cluster(t, 4)
	var servers []*proctest.Server
	var clients []*client
	for i := range specs {
		specs[i].Args[3] = strings.Join(strings.Split(specs[i].Args[3], ",")[:3], ",") // the fourth is not a member
		// Without the upgrade's writes, the copy's raft log is recent enough to win an election.
		specs[i].Args = append(specs[i].Args, "--set", "nacos.core.support.upgrade.from.1x=false")
	}
	for _, spec := range specs[:3] {
		s := spec.Launch(t)
		t.Cleanup(func() { s.Stop(proctest.Timeout) })
		servers, clients = append(servers, s), append(clients, newClient(t, s.Addr))
	}
	for _, s := range servers {
		if err := s.Ready(proctest.Timeout); err != nil {
			t.Fatal(err)
		}
	}
	copied := specs[3]
	leader := slices.IndexFunc(servers, wonElection)
	if leader < 0 {
		t.Fatal("no node has logged that it won an election")
	}
	if err := errors.Join(os.CopyFS(copied.Home, os.DirFS(specs[leader].Home)), os.RemoveAll(filepath.Join(copied.Home, "logs"))); err != nil {
		t.Fatal(err)
	}
	s := copied.Launch(t)
	exited := make(chan int, 1)
	go func() { exited <- s.Wait(proctest.Timeout) }()
	for i, running := 0, true; running; i++ {
		select {
		case code := <-exited:
			if code == 0 || !strings.Contains(s.Output()+s.Log("nacos.log"), "home was copied") {
				t.Errorf("the copy exited with code %d and output\n%s", code, s.Output())
			}
			running = false
		default:
		}
		for n, c := range clients {
			service := fmt.Sprintf("s%d-%d", n, i)
			c.must(http.MethodPost, "/nacos/v1/ns/instance", instance(service, 1))
			for m, other := range clients {
				proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("node %d lists the instance registered on node %d", m, n), func() bool { return len(other.list(service)) == 1 })
			}
		}
		time.Sleep(50 * time.Millisecond) // only paces the loop
	}
	if wonElection(s) {
		t.Error("the copy became the raft leader")
	}
	for n, c := range clients {
		if body := c.must(http.MethodGet, "/nacos/v1/core/cluster/nodes", nil); strings.Count(body, `"state":"UP"`) != 3 {
			t.Errorf("node %d sees %s", n, body)
		}
	}
}

func wonElection(s *proctest.Server) bool {
	return strings.Contains(s.Log("naming-raft.log"), "election won")
}
