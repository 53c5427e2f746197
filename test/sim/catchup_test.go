package sim

import (
	"fmt"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/persistence/records"
	"nactor/test/harness/simnet"
)

// frequentSnapshots makes a node need a snapshot after it has missed a few writes.
const frequentSnapshots = "nactor.store.snapshot-threshold=10"

// loseAndAwaitLeader kills a node, and waits until the others accept persistent writes.
func (w *world) loseAndAwaitLeader(name string) {
	w.t.Helper()
	w.lose(name)
	for _, n := range w.serving() {
		w.within(ownerLossLimit, n.name+" has a leader", func() bool { return records.Barrier(w.t.Context(), n.raft) == nil })
	}
}

// A restarted node is not ready before it has what it missed, however long that takes.
func TestRestartedNodeWaitsForItsData(t *testing.T) {
	cut := func(port simnet.Port) func(*world) {
		return func(w *world) {
			for _, other := range w.others("c") {
				w.block(other, "c", firewall{[]simnet.Port{port}, simnet.Discard, true})
			}
		}
	}
	for name, hinder := range map[string]func(*world){
		"no raft leader":              cut(simnet.RaftPort),
		"no ephemeral instances":      cut(simnet.ActorPort),
		"no gossip":                   cut(simnet.GossipPort),
		"a leader, but no disk":       func(w *world) { w.setDiskLatency("c", hangingWrite) },
		"no contact with other nodes": func(w *world) { w.split("c") },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, threeNodes, func(w *world) {
				w.startAll()
				if w.awaitProgress() == "c" { // after an election, c would need its disk to accept the leader
					w.terminate("c")
					w.restart("c")
				}
				w.loseAndAwaitLeader("c")
				key := serviceKey("missed")
				lasting := instance("10.1.0.2", true)
				lasting.Metadata = naming.MetadataOf(map[string]string{"preserved.ip.delete.timeout": "600000"})
				w.must(w.node("a"), key, naming.Register{Instance: instance("10.1.0.1", false)})
				w.must(w.node("a"), key, naming.Register{Instance: lasting})
				c := w.start("c")
				hinder(w)
				honest := func() bool {
					return !c.serving() || (c.findInstance(key, "10.1.0.1", false) != nil && c.findInstance(key, lasting.IP, true) != nil)
				}
				// After 10 s it would settle for its old data, if no other node did better.
				w.holds(15*time.Second, "c is unready, or lists both instances", honest)
				w.setDiskLatency("c", 0)
				w.net.Heal()
				w.within(2*startLimit, "c is ready", c.serving)
				w.holds(time.Second, "c lists both instances", honest)
			})
		})
	}
}

// A node that lacks more entries than the others have kept gets a snapshot. It then serves all that was
// created, changed and deleted meanwhile, although it has loaded its old data at startup.
func TestCatchUpFromSnapshot(t *testing.T) {
	const (
		in     = "/v1/ns/instance?ip=127.2.0.1&port=1&ephemeral=false&serviceName="
		list   = "/v1/ns/instance/list?serviceName="
		config = "/v1/cs/configs?group=G&dataId="
		spaces = "/v1/console/namespaces"
	)
	inWorld(t, 1, threeNodes, func(w *world) {
		w.settings = append(w.settings, frequentSnapshots)
		w.startAll()
		app := w.newApplication()
		for _, name := range []string{"changed", "deleted"} {
			app.must("c", "POST", in+name)
			app.must("c", "POST", config+name+"&content=old")
			app.await(0, "c", config+name, "old")
		}
		app.must("c", "POST", "/v1/ns/service?serviceName=empty")
		w.loseAndAwaitLeader("c")

		app.must("a", "DELETE", in+"deleted")
		app.must("a", "DELETE", "/v1/ns/service?serviceName=deleted")
		app.must("a", "DELETE", "/v1/ns/service?serviceName=empty")
		app.must("a", "DELETE", config+"deleted")
		app.must("a", "PUT", in+"changed&weight=7")
		app.must("a", "POST", config+"changed&content=new")
		app.must("a", "POST", in+"created")
		app.must("a", "POST", config+"created&content=new")
		app.must("a", "POST", spaces+"?customNamespaceId=created&namespaceName=created")
		app.must("a", "PUT", "/v1/ns/operator/switches?entry=defaultCacheMillis&value=4321")
		for i := range 20 { // push those out of the log
			w.must(w.node("a"), serviceKey("filler"), naming.Register{Instance: instance(fmt.Sprint("10.1.0.", i), false)})
		}
		time.Sleep(40 * time.Second) // raft checks the length of its log at least that often
		w.restart("c")
		if w.linesWith("c INFO raft: Installed remote snapshot") == "" {
			w.t.Fatal("c has not needed a snapshot")
		}
		for _, want := range []struct{ request, text string }{
			{list + "deleted", `"hosts":[]`},
			{list + "changed", `"weight":7`},
			{list + "created", "127.2.0.1"},
			{config + "deleted", "404"},
			{config + "changed", "new"},
			{config + "created", "new"},
			{spaces, "created"},
			{"/v1/ns/operator/switches", "4321"},
		} {
			app.await(0, "c", want.request, want.text)
		}
		if v := w.node("c").Views.View(serviceKey("empty")); v != nil {
			w.t.Errorf("c has a deleted service: %s", contents(v))
		}
	})
}
