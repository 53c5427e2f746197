package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/cluster"
	"nactor/persistence/records"
	"nactor/test/harness/tier"
)

// yieldLimit is the time from the stall of a disk until its node is unready and another one leads.
const yieldLimit = 10 * time.Second

// How long a write to a disk takes.
const (
	fastWrite    = 500 * time.Microsecond
	slowWrite    = 1050 * time.Millisecond // just above the second that it may take
	hangingWrite = 1000 * time.Hour
)

var diskFaults = []fault{
	{"slow disk", func(w *world) string { return w.stallRandomDisk(w.randDuration(slowWrite, 3*time.Second)) }},
	{"hanging disk", func(w *world) string { return w.stallRandomDisk(hangingWrite) }},
}

// fsync takes as long as a write to the host's disk, whose latency may change meanwhile.
func (n *node) fsync() {
	began := time.Now()
	for time.Sleep(fastWrite); time.Since(began) < n.w.diskLatency(n.name) && n.host.Alive(); {
		time.Sleep(50 * time.Millisecond)
	}
}

func (w *world) diskLatency(name string) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latencies[name]
}

func (w *world) setDiskLatency(name string, latency time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.latencies[name] = latency
}

// awaitProgress waits until all nodes serve and accept writes, and returns the raft leader.
func (w *world) awaitProgress() (leader string) {
	w.within(30*time.Second, "all stores make progress", func() bool {
		return !slices.ContainsFunc(w.names, func(name string) bool {
			n := w.node(name)
			if n.raft.IsLeader() {
				leader = name
			}
			stalled := slices.ContainsFunc(n.members().All(), func(m *cluster.Member) bool { return !m.Up() || m.Problem() != "" })
			return stalled || !n.serving() || records.Barrier(n.ctx, n.raft) != nil
		})
	})
	return leader
}

// stallRandomDisk gives the disk of the leader or of any node a write latency.
func (w *world) stallRandomDisk(latency time.Duration) string {
	name := w.awaitProgress()
	if w.rand.IntN(2) == 0 {
		name = w.anyNode()
	}
	w.stallDisk(name, latency, w.randDuration(0, 10*time.Second))
	return fmt.Sprintf("%s, %v for each write", name, latency)
}

// stallDisk checks that the other nodes take over in time, and ends the fault after another span.
func (w *world) stallDisk(name string, latency, span time.Duration) {
	w.trace("the disk of %s takes %v for each write", name, latency)
	w.setDiskLatency(name, latency)
	w.recordEvent() // its services move away, and back
	defer w.recordEvent()
	defer w.setDiskLatency(name, 0)
	time.Sleep(yieldLimit)
	for _, n := range w.all() {
		if n.serving() == (n.name == name) {
			w.t.Errorf("%v after the disk of %s stalled, %s is ready: %v", yieldLimit, name, n.name, n.serving())
		}
		if began := time.Now(); n.name != name && (records.Barrier(n.ctx, n.raft) != nil || time.Since(began) >= time.Second) {
			w.t.Errorf("%v after the disk of %s stalled, writes through %s still wait for it", yieldLimit, name, n.name)
		}
	}
	time.Sleep(span)
}

// No write shows these stalls: the cluster is idle.
func TestStalledDisks(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		for _, latency := range []time.Duration{hangingWrite, slowWrite} {
			w.stallDisk(w.awaitProgress(), latency, 0)
			w.stallDisk(w.others(w.awaitProgress())[0], latency, 0)
		}
		for _, tt := range []struct{ slow, ready int }{{2, 2}, {3, 3}} {
			leader := w.awaitProgress()
			slow, term := append([]string{leader}, w.others(leader)...)[:tt.slow], w.node(leader).raft.Status().Term
			for _, name := range slow {
				w.setDiskLatency(name, 2*time.Second)
			}
			for range 300 {
				time.Sleep(100 * time.Millisecond)
				if ready := len(w.serving()); ready < tt.ready {
					w.t.Errorf("with %d slow disks, %d nodes are ready, want %d", tt.slow, ready, tt.ready)
					break
				}
			}
			if now := w.node(leader).raft.Status().Term; now != term {
				w.t.Errorf("with %d slow disks, the term went from %d to %d, but no quorum can do better", tt.slow, term, now)
			}
			for _, name := range slow {
				w.setDiskLatency(name, 0)
			}
		}
		w.awaitProgress()
	})
}

// Raft's main loop, which waits for the disk, sees no heartbeats meanwhile.
func TestHangingFollowerKeepsItsLeader(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		leader := w.awaitProgress()
		follower := w.node(w.others(leader)[0])
		w.setDiskLatency(follower.name, hangingWrite)
		w.newApplication().must(leader, "POST", configPath+"&content=new")
		w.holds(10*time.Second, "the follower has a leader", func() bool { return follower.raft.Leaderless() == 0 })
		w.setDiskLatency(follower.name, 0)
		w.awaitProgress()
	})
}

// A successor wins its first election, although its idle connections to the other voter are broken.
func TestLeaderChangeAfterBrokenConnections(t *testing.T) {
	tier.CI(t)
	inWorld(t, 1, threeNodes, func(w *world) {
		w.startAll()
		for range 3 { // only nodes that have campaigned have such connections
			leader := w.awaitProgress()
			followers, term := w.others(leader), w.node(leader).raft.Status().Term
			w.net.Break(followers[0], followers[1])
			w.stallDisk(leader, hangingWrite, 0)
			if now := w.node(followers[0]).raft.Status().Term; now != term+1 {
				w.t.Errorf("the change of leader from %s took from term %d to %d", leader, term, now)
			}
		}
	})
}
