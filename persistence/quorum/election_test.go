package quorum

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"nactor/persistence/storetest"
)

func TestElectionTimeout(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		began := time.Now()
		net := startSimWith(t, t.TempDir(), [3]time.Duration{timeout, timeout, timeout})
		defer net.close(t)
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the first election took %v, want at most 2 s", took)
		}
		for short := range 2 { // each follower's turn to have the shorter log
			time.Sleep(time.Second)
			leader := net.leader()
			name := string(leader.trans.LocalAddr())
			term := leader.Status().Term
			net.isolate(name, true)
			time.Sleep(timeout - time.Second)
			net.isolate(name, false)
			time.Sleep(timeout)
			if now := net.leader().Status().Term; now != term {
				t.Fatalf("after a silence within the timeout the term is %d, want %d", now, term)
			}

			followers := slices.DeleteFunc(leader.Peers(), func(s Server) bool { return s.Addr == name })
			leader.trans.Disconnect(raft.ServerAddress(followers[short].Addr))
			storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, short))
			began = time.Now()
			net.isolate(name, true)
			net.leader()
			if took, limit := time.Since(began), timeout+1500*time.Millisecond; took > limit {
				t.Errorf("a silent leader was replaced after %v, want at most %v", took, limit)
			}
			net.isolate(name, false)
		}
	})
}

func TestSilentLeaderIsNoLostQuorum(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 5, func(o *Options) { o.ElectionTimeout = 5 * time.Second })
		time.Sleep(10 * time.Second) // the followers last heard of each other in the election
		if err := c.follower().timeoutError(nil); strings.Contains(err.Error(), "no quorum") {
			t.Errorf("a follower that has not campaigned says: %v", err)
		}
	})
}

func TestMixedElectionTimeouts(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		net := startSimWith(t, t.TempDir(), [3]time.Duration{time.Minute, time.Second, time.Second})
		defer net.close(t)
		patient := net.nodes["a"]
		time.Sleep(time.Second)
		if err := net.leader().NameSuccessor([]string{patient.NodeID()}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		term := patient.Status().Term
		for range 20 {
			time.Sleep(time.Second)
			if net.nodes["b"].Status().LastContact >= time.Second {
				t.Fatal("a follower has heard nothing within its timeout")
			}
		}
		if s := patient.Status(); !patient.IsLeader() || s.Term != term {
			t.Errorf("the node with the longest timeout is %s in term %d, want it to lead in term %d", s.State, s.Term, term)
		}
	})
}

func TestCrashDoesNotWaitForElectionTimeout(t *testing.T) {
	t.Parallel()
	for splitVote, limit := range map[bool]time.Duration{false: time.Second, true: 1500 * time.Millisecond} {
		inVirtualTime(t, func(t *testing.T) {
			c := newTestCluster(t, 3, func(o *Options) {
				o.Heartbeat = time.Second
				o.ElectionTimeout = time.Minute
			})
			storetest.MustCommit(t, c.leader(), storetest.Service(storetest.Key, 1))
			time.Sleep(time.Second)
			c.leader().crash(t)
			began := time.Now()
			time.Sleep(130 * time.Millisecond) // the followers have noted the last contact, and not campaigned yet
			for _, n := range c.nodes {
				if splitVote {
					n.transport.Campaign(raft.ServerID(n.NodeID()))
				}
			}
			c.leader()
			if took := time.Since(began); took > limit {
				t.Errorf("split vote %t: a crashed leader was replaced after %v, want at most %v", splitVote, took, limit)
			}
		})
	}
}
