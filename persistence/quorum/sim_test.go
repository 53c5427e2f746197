package quorum

import (
	"context"
	"errors"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/storetest"
)

// simNet connects simulated nodes. An isolated node responds to no one.
type simNet struct {
	mu       sync.Mutex
	nodes    map[string]*simNode
	isolated map[string]bool
}

type simNode struct {
	*Store
	sim   Simulation
	trans *raft.InmemTransport
	dir   string
	disk  *storetest.SlowDisk

	mu       sync.Mutex
	reported map[naming.Addr]string // how each instance was reported: "asked" (a caller waited), "unasked" (unsolicited) or "restored"
}

// reportFor returns how OnApply or OnRestore reported an instance.
func (n *simNode) reportFor(a naming.Addr) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.reported[a]
}

// simForwarder sends a node's requests over a simNet.
type simForwarder struct {
	net  *simNet
	from string
}

func (f simForwarder) Call(ctx context.Context, _, address string, request []byte) ([]byte, error) {
	f.net.mu.Lock()
	to, isolated := f.net.nodes[address], f.net.isolated[address] || f.net.isolated[f.from]
	f.net.mu.Unlock()
	if to == nil || isolated {
		<-ctx.Done() // packets vanish
		return nil, errors.New("no response")
	}
	return to.Serve(ctx, request), nil
}

// isolate cuts a node off, or connects it again.
func (n *simNet) isolate(address string, isolated bool) {
	n.mu.Lock()
	n.isolated[address] = isolated
	n.mu.Unlock()
	for a, one := range n.nodes {
		for b, other := range n.nodes {
			switch {
			case a == b:
			case n.isolated[a] || n.isolated[b]:
				one.trans.Disconnect(raft.ServerAddress(b))
			default:
				one.trans.Connect(raft.ServerAddress(b), other.trans)
			}
		}
	}
}

func (n *simNet) leader() *simNode {
	for {
		for a, node := range n.nodes {
			if !n.isolated[a] && node.IsLeader() && node.VerifyLeader() == nil {
				return node
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (n *simNet) follower() (name string, node *simNode) {
	name = "a"
	if n.nodes[name] == n.leader() {
		name = "b"
	}
	return name, n.nodes[name]
}

// startSim starts a cluster of three nodes.
func startSim(t *testing.T, root string) *simNet { return startSimWith(t, root, [3]time.Duration{}) }

func startSimWith(t *testing.T, root string, electionTimeouts [3]time.Duration) *simNet {
	net := &simNet{nodes: map[string]*simNode{}, isolated: map[string]bool{}}
	var servers []Server
	for i, name := range []string{"a", "b", "c"} {
		_, trans := raft.NewInmemTransport(raft.ServerAddress(name))
		stable := storetest.NewSlowDisk()
		n := &simNode{trans: trans, disk: stable, dir: filepath.Join(root, name), reported: map[naming.Addr]string{}}
		n.sim = Simulation{trans, simForwarder{net, name}, stable, stable, raft.NewInmemSnapshotStore()}
		var err error
		if n.Store, err = Open(Options{
			Dir: n.dir, Simulation: &n.sim, SnapshotEntries: 20, TrailingEntries: 5, ElectionTimeout: electionTimeouts[i],
			OnApply: func(records []naming.Record, unsolicited bool) {
				n.mu.Lock()
				defer n.mu.Unlock()
				for _, r := range records {
					if unsolicited {
						n.reported[r.Addr] += "unasked"
					} else {
						n.reported[r.Addr] += "asked"
					}
				}
			},
			OnRestore: func(keys []naming.Key) {
				n.mu.Lock()
				defer n.mu.Unlock()
				for _, k := range keys {
					saved, _ := n.Saved(k)
					for _, in := range saved.Instances {
						if n.reported[in.Addr()] == "" {
							n.reported[in.Addr()] = "restored"
						}
					}
				}
			},
		}); err != nil {
			t.Fatal(err)
		}
		net.nodes[name] = n
		servers = append(servers, Server{n.NodeID(), name})
	}
	net.isolate("", false)
	for _, n := range net.nodes {
		if err := n.Bootstrap(servers); err != nil {
			t.Fatal(err)
		}
	}
	net.leader()
	return net
}

func (n *simNet) close(t *testing.T) {
	for _, n := range n.nodes {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A write that timed out is applied when the node is reachable again. No caller is waiting then, so
// it must be reported as unsolicited, or this node's instance lists would never include it.
func TestLateWriteIsReported(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)
		leader := net.leader()
		var follower *simNode
		for _, n := range net.nodes {
			if n != leader {
				follower = n
			}
		}
		expect := func(r naming.Record, by *simNode) {
			t.Helper()
			time.Sleep(3 * time.Second)
			for name, n := range net.nodes {
				want := "unasked"
				if n == by {
					want = "asked"
				}
				if got := n.reportFor(r.Addr); got != want {
					t.Errorf("node %s reported %v: %q, want %q", name, r.Addr, got, want)
				}
			}
		}
		awaited, late := storetest.Instance(storetest.Key, 1), storetest.Instance(storetest.Key, 2)
		storetest.MustCommit(t, follower, awaited)
		expect(awaited, follower)

		// Replication no longer reaches the node, but its requests still reach the leader.
		name := string(follower.trans.LocalAddr())
		net.isolate(name, true)
		net.mu.Lock()
		net.isolated[name] = false
		net.mu.Unlock()
		if err := storetest.Commit(follower, late); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Fatalf("the write did not time out: %v", err)
		}
		if got := leader.reportFor(late.Addr) + follower.reportFor(late.Addr); got != "unasked" {
			t.Fatalf("the leader and the node reported %q", got)
		}
		net.isolate(name, false)
		expect(late, nil)
	})
}

// A node that reaches the first commit index it saw has not caught up if much was written in the
// meantime.
func TestCatchUpIncludesConcurrentWrites(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)
		leader := net.leader()
		name, node := net.follower()
		write := func(i int) { // the node learns only the commit index
			storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, i))
			node.recordLeaderCommit(leader.Index())
		}
		for i := 1; i <= 3; i++ {
			net.isolate(name, true)
			write(i)
			if node.CaughtUp() {
				t.Fatalf("it has caught up without write %d", i)
			}
			net.isolate(name, false)
			time.Sleep(3 * time.Second)
		}
		// Under continuous writes, a node always lacks the last ones.
		net.isolate(name, true)
		write(0)
		if !node.CaughtUp() {
			t.Error("it does not catch up while others write")
		}
	})
}

// The caller either cancels a write or gets its results: never both, and never neither.
func TestCancelRacesWithResults(t *testing.T) {
	var w waiter
	for n := uint64(1); n <= 5000; n++ {
		results := w.expect(n)
		claimed := make(chan bool, 1)
		go func() {
			ok := w.claim(n)
			claimed <- ok
			if ok {
				w.out <- []error{nil}
			}
		}()
		if w.claim(n + 1) {
			t.Fatal("a write that nobody waits for was claimed")
		}
		canceled := w.cancel()
		if canceled == <-claimed {
			t.Fatalf("write %d: canceled and claimed are both %v", n, canceled)
		}
		if !canceled {
			<-results
		}
		if w.claim(n) || w.cancel() {
			t.Fatalf("write %d is still waited for", n)
		}
	}
}

// Three nodes in virtual time. The leader is cut off a few times, while all write.
func TestLeaderIsCutOff(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)

		stop := make(chan struct{})
		var writers sync.WaitGroup
		var mu sync.Mutex
		acknowledged := map[naming.Addr]bool{}
		rejected, written := 0, 0
		for _, n := range net.nodes {
			writers.Go(func() {
				for {
					mu.Lock()
					written++
					r := storetest.Instance(storetest.Key, written)
					mu.Unlock()
					begin := time.Now()
					err := storetest.Commit(n, r)
					if d := time.Since(begin); d > 3100*time.Millisecond {
						t.Errorf("a write took %v", d)
					}
					mu.Lock()
					switch {
					case err == nil:
						acknowledged[r.Addr] = true
						if n.reportFor(r.Addr) == "" {
							t.Errorf("the writer of %v was notified before this node's readers", r.Addr)
						}
					case errdefs.KindOf(err) == errdefs.KindUnavailable:
						rejected++
					default:
						t.Error(err)
					}
					mu.Unlock()
					select {
					case <-stop:
						return
					case <-time.After(100 * time.Millisecond):
					}
				}
			})
		}
		for range 5 {
			time.Sleep(3 * time.Second)
			old := net.leader()
			name := string(old.trans.LocalAddr())
			net.isolate(name, true)
			time.Sleep(10 * time.Second)
			if net.leader() == old {
				t.Error("the isolated node is the leader")
			}
			if old.IsLeader() {
				t.Error("the isolated node believes that it is the leader")
			}
			net.isolate(name, false)
		}
		close(stop)
		writers.Wait()
		time.Sleep(3 * time.Second)
		var want map[naming.Key]naming.Saved
		for _, n := range net.nodes {
			got := storetest.ServicesOf(t, n)
			if want == nil {
				want = got
			}
			if !reflect.DeepEqual(got, want) {
				t.Error("replicas differ")
			}
			if !n.CaughtUp() {
				t.Error("not caught up")
			}
			for _, in := range got[storetest.Key].Instances {
				if n.reportFor(in.Addr()) == "" {
					t.Errorf("%v was applied without a callback", in.Addr())
				}
			}
		}
		stored := map[naming.Addr]bool{}
		for _, in := range want[storetest.Key].Instances {
			stored[in.Addr()] = true
		}
		for a := range acknowledged {
			if !stored[a] {
				t.Errorf("%v was acknowledged and is lost", a)
			}
		}
		t.Logf("%d acknowledged, %d rejected", len(acknowledged), rejected)
		if len(acknowledged) < 500 || rejected == 0 {
			t.Error("too few acknowledged or rejected writes")
		}
	})
}

// A follower gets what it has missed as soon as it is reachable, however long the outage was.
func TestReplicationResumesWithoutBackoff(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)
		leader := net.leader()
		name, follower := net.follower()
		for i, outage := range []time.Duration{15 * time.Second, 33 * time.Second} {
			net.isolate(name, true)
			missed := storetest.Instance(storetest.Key, i)
			storetest.MustCommit(t, leader, missed)
			time.Sleep(outage)
			net.isolate(name, false)
			time.Sleep(time.Second)
			if follower.reportFor(missed.Addr) == "" {
				t.Errorf("a write is missing 1 s after an outage of %v", outage)
			}
		}
	})
}

// Followers that noticed it seconds after their leader would seem healthier, and make it yield.
func TestFollowersNoticeThatLeaderSteppedDown(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)
		for range 10 { // raft's timeouts are random
			leader := net.leader()
			time.Sleep(time.Second)
			for _, n := range net.nodes {
				n.trans.DisconnectAll() // pings still arrive
			}
			time.Sleep((electionRounds+1)*leader.opt.Heartbeat + time.Millisecond)
			for name, n := range net.nodes {
				if n != leader && n.Leaderless() == 0 {
					t.Fatalf("node %s still has a leader", name)
				}
			}
			net.isolate("", false)
		}
	})
}

func TestLeaderless(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)
		// expect checks, 10 s later, that only the named node has no leader.
		expect := func(what, name string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			for other, n := range net.nodes {
				if d := n.Leaderless(); (d > 0) != (other == name) {
					t.Errorf("%s: node %s has had no leader for %v", what, other, d)
				}
			}
		}
		expect("healthy", "")
		name := string(net.leader().trans.LocalAddr())
		net.isolate(name, true)
		expect("the leader is cut off", name)
		net.isolate(name, false)
		expect("healed", "")

		name, _ = net.follower()
		net.mu.Lock()
		net.isolated[name] = true // raft's messages still arrive
		net.mu.Unlock()
		expect("a follower cannot forward writes", name)
	})
}
