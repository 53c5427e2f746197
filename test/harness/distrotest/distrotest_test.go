package distrotest

import (
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/test/harness/proctest"
)

func send(t *testing.T, agent, method, address, target string) int {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+address+"/nacos/v1/ns"+target, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("User-Agent", agent)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	io.Copy(io.Discard, res.Body)
	return res.StatusCode
}

func wait(t *testing.T, what string, ok func() bool) {
	t.Helper()
	proctest.Eventually(t, time.Minute, what, ok)
}

// A member's responses to reports determine whether it owns services.
func TestMemberStates(t *testing.T) {
	rejection := &nacosclient.StatusError{Status: distro.ReportRejection.Status, Header: http.Header{distro.ReportRejection.Header: {distro.ReportRejection.Value}}}
	broken := &nacosclient.StatusError{Status: http.StatusInternalServerError}
	for _, c := range []struct {
		name   string
		before nodestate.State
		errs   []error
		want   nodestate.State
	}{
		{"it responds", nodestate.Down, []error{nil}, nodestate.Up},
		{"an error puts it back in the ring", nodestate.Down, []error{broken}, nodestate.Suspicious},
		{"the fourth error in a row", nodestate.Up, []error{broken, broken, broken, broken}, nodestate.Down},
		{"errors with a success between them", nodestate.Up, []error{broken, broken, broken, nil, broken}, nodestate.Suspicious},
		{"an old version keeps its state", nodestate.Up, []error{&nacosclient.StatusError{Status: http.StatusNotFound}}, nodestate.Up},
		{"connection refused", nodestate.Up, []error{syscall.ECONNREFUSED}, nodestate.Down},
		{"an observer", nodestate.Up, []error{rejection}, nodestate.Down},
	} {
		m := distro.Member{State: c.before}
		for _, err := range c.errs {
			updateState(&m, err)
		}
		if m.State != c.want {
			t.Errorf("%s: state is %s, want %s", c.name, m.State, c.want)
		}
	}
}

func TestForwarded(t *testing.T) {
	nodes := Cluster(t, 2, Options{})
	wait(t, "both nodes are in the ring", func() bool { return len(nodes[0].ring()) == 2 && len(nodes[1].ring()) == 2 })
	k := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "demo"}
	other, owner := nodes[0], nodes[1]
	if nodes[0].responsible(nodes[0].ring(), k) {
		other, owner = owner, other
	}
	const register = "/instance?serviceName=demo&ip=1.1.1.1&port=80"
	if code := send(t, "Nacos-Server:1.4.2", "POST", other.Address, register); code != http.StatusBadRequest {
		t.Errorf("a server's request to the wrong node returned %d", code)
	}
	if code := send(t, "client", "POST", other.Address, register); code != http.StatusOK || len(owner.Datums()[k]) != 1 {
		t.Errorf("a client's request to the wrong node returned %d; the right one has %v", code, owner.Datums())
	}
}

func TestWithoutQuorum(t *testing.T) {
	nodes := Cluster(t, 2, Options{})
	wait(t, "persistent services work", func() bool { return nodes[0].PersistentReady() && nodes[0].status() == nodestate.Up })
	nodes[1].Stop()
	wait(t, "the remaining node owns all services", func() bool { return len(nodes[0].ring()) == 1 })
	code := send(t, "client", "POST", nodes[0].Address, "/instance?serviceName=demo&ip=127.0.0.9&port=80&ephemeral=false")
	if code != http.StatusOK || len(nodes[0].Raft.keys()) != 0 {
		t.Errorf("a persistent write returned %d and was stored in %v", code, nodes[0].Raft.keys())
	}
}

// startAlone starts a node that is ready for persistent writes, and returns a function that sends it
// a request.
func startAlone(t *testing.T, o Options) (*Node, func(method, target string)) {
	n := Cluster(t, 1, o)[0]
	wait(t, "persistent services work", n.PersistentReady)
	return n, func(method, target string) {
		t.Helper()
		if code := send(t, "client", method, n.Address, target); code != http.StatusOK {
			t.Fatalf("%s %s returned %d", method, target, code)
		}
	}
}

const persistentDemo = "/instance?serviceName=demo&ip=127.0.0.9&ephemeral=false&port="

var demo = keyOf("", "", "demo")

func TestStoresBeforeItLists(t *testing.T) {
	home := t.TempDir()
	n, write := startAlone(t, Options{Home: home, Quirks: Quirks{ListLag: time.Hour}})
	write("POST", persistentDemo+"1")
	write("POST", persistentDemo+"2")
	write("PUT", "/service?serviceName=demo&protectThreshold=0.5")
	files, err := ReadFiles(home)
	if s := files[demo]; err != nil || len(s.Instances) != 2 || s.ProtectThreshold != 0.5 {
		t.Errorf("the files have %+v, %v", files, err)
	}
	if listed := n.allInstances(demo); len(listed) != 0 {
		t.Errorf("%v is listed before the lag has passed", listed)
	}
	n.SetQuirks(Quirks{})
	n.SetQuirks(Quirks{ListLag: time.Hour})
	write("DELETE", "/service?serviceName=demo")
	if listed := n.allInstances(demo); len(listed) != 2 {
		t.Errorf("%v is listed, want the two released writes", listed)
	}
	if left, err := os.ReadDir(filepath.Join(home, distro.StoreDir, "public")); err != nil || len(left) != 0 {
		t.Errorf("a deleted service has left %v, %v", left, err)
	}
}

// A replayed deletion empties a service that was created again, but only once the node uses the raft group.
func TestReplayedDeletions(t *testing.T) {
	for name, tt := range map[string]struct {
		persistentReady                    bool
		ownSnapshot, leaderSnapshots, want int
	}{
		"before it knows all versions":     {want: 1},
		"afterwards":                       {persistentReady: true, want: 0},
		"in its own snapshot":              {persistentReady: true, ownSnapshot: 1, want: 1},
		"after one snapshot of the leader": {persistentReady: true, leaderSnapshots: 1, want: 0},
		"dropped from the leader's log":    {persistentReady: true, leaderSnapshots: 2, want: 1},
	} {
		n := &Node{Raft: NewRaft(), ctx: t.Context(), persistentReady: tt.persistentReady}
		n.Raft.join("leader", false)
		register := func() {
			n.writeInstances(demo, func([]distro.Instance) []distro.Instance { return []distro.Instance{{IP: "127.0.0.1", Port: 1}} })
		}
		n.Raft.delete(demo)
		register()
		for range tt.leaderSnapshots {
			n.Raft.Snapshot()
			register()
		}
		n.replay(tt.ownSnapshot, time.Nanosecond)
		if got := len(n.Raft.entry(demo, math.MaxInt).Instances); got != tt.want {
			t.Errorf("%s: the service has %d instances, want %d", name, got, tt.want)
		}
	}
}

// A node that knows a service only from an ephemeral list keeps it when anti-entropy removes that list.
func TestServiceOutlivesItsList(t *testing.T) {
	leader, _ := startAlone(t, Options{})
	n := &Node{Raft: leader.Raft, persistentReady: true, services: map[naming.Key][]distro.Instance{demo: nil}}
	n.writeInstances(demo, func([]distro.Instance) []distro.Instance { return []distro.Instance{{IP: "127.0.0.1", Port: 1}} })
	n.dropList(demo)
	if s, listed := n.persistentAt(demo, math.MaxInt); !listed || len(s.Instances) != 1 {
		t.Errorf("the node has %v; listed: %v", s, listed)
	}
}
