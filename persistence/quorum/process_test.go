package quorum

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// frequentSnapshots takes snapshots constantly, so that a kill is likely to interrupt one.
func frequentSnapshots(o *Options) {
	o.SnapshotEntries, o.TrailingEntries, o.SnapshotBytes = 8, 4, 50_000
}

func membersOf(dir string, options func(*Options)) []*testNode {
	var nodes []*testNode
	for i := range 3 {
		nodes = append(nodes, &testNode{dir: filepath.Join(dir, fmt.Sprint(i)), options: options})
	}
	return nodes
}

// writeAsCluster runs three members that commit as fast as they can, and prints what was
// acknowledged.
func writeAsCluster(dir string) {
	fail := func(err error) { fmt.Fprintln(os.Stderr, err); os.Exit(1) }
	c := emptyCluster(nil).overTCP()
	c.nodes = membersOf(dir, func(o *Options) { frequentSnapshots(o); o.Fatal = fail })
	var servers []Server
	for _, n := range c.nodes {
		if err := c.tryStart(n); err != nil {
			fail(err)
		}
		servers = append(servers, Server{n.NodeID(), n.addr})
	}
	for _, n := range c.nodes {
		if !n.HasState() {
			if err := n.Bootstrap(servers); err != nil {
				fail(err)
			}
		}
	}
	var next atomic.Int64
	for i := range 32 {
		go func() {
			for {
				n := int(next.Add(1))
				if storetest.Commit(c.nodes[i%3], storetest.Instance(storetest.Key, n), storetest.Override(storetest.Key, n)) == nil {
					fmt.Println(n)
				}
			}
		}()
	}
	select {}
}

// All members are killed at once, several times.
func TestKillAllMembers(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	rounds := 4
	if !tier.IsFull {
		rounds = 1
	}
	dir := t.TempDir()
	for round := range rounds {
		cmd, lines := storetest.Child(t, "cluster", dir)
		acknowledged := map[int]bool{}
		for len(acknowledged) < 300+500*round && lines.Scan() {
			n, err := strconv.Atoi(lines.Text())
			if err != nil {
				t.Fatal(lines.Text())
			}
			acknowledged[n] = true
		}
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		for lines.Scan() {
			if n, err := strconv.Atoi(lines.Text()); err == nil {
				acknowledged[n] = true
			}
		}
		_ = cmd.Wait()
		if len(acknowledged) < 300 {
			t.Fatalf("only %d writes: the child failed", len(acknowledged))
		}
		inVirtualTime(t, func(t *testing.T) {
			c := emptyCluster(t)
			c.nodes = membersOf(dir, frequentSnapshots)
			for _, n := range c.nodes {
				c.start(n)
			}
			storetest.MustCommit(t, c.leader(), storetest.Service(storetest.Key, round)) // ensures that all earlier entries are applied
			want := storetest.ServicesOf(t, c.leader())
			c.awaitState(want)
			saved, present := want[storetest.Key], map[naming.Addr]bool{}
			for _, in := range saved.Instances {
				present[in.Addr()] = true
			}
			for n := range acknowledged {
				if addr := storetest.Instance(storetest.Key, n).Addr; !present[addr] || saved.Overrides[addr] == nil {
					t.Fatalf("round %d: write %d of %d was acknowledged and is lost", round, n, len(acknowledged))
				}
			}
			if len(saved.Instances) != len(saved.Overrides) {
				t.Errorf("round %d: %d instances and %d overrides: a batch was torn", round, len(saved.Instances), len(saved.Overrides))
			}
			for _, n := range c.nodes {
				n.crash(t)
			}
			t.Logf("round %d: %d acknowledged, %d stored", round, len(acknowledged), len(saved.Instances))
		})
	}
}

// How long writes fail after the leader dies, with production timeouts.
func BenchmarkLeaderDies(b *testing.B) {
	c := emptyCluster(b).overTCP().bootstrap(3, func(o *Options) { o.Heartbeat = time.Second })
	storetest.MustCommit(b, c.follower(), storetest.Instance(storetest.Key, 0))
	var longest time.Duration
	for range b.N {
		leader, n := c.leader(), c.follower()
		leader.crash(b)
		begin := time.Now()
		for storetest.Commit(n, storetest.Instance(storetest.Key, 1)) != nil {
		}
		longest = max(longest, time.Since(begin))
		b.StopTimer()
		c.start(leader)
		proctest.Eventually(b, waitTimeout, "caught up", leader.CaughtUp)
		b.StartTimer()
	}
	b.ReportMetric(longest.Seconds(), "s-longest")
}

// Commits on a follower, in a cluster of three on one disk.
func BenchmarkRaftCommit(b *testing.B) {
	for _, callers := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("callers=%d", callers), func(b *testing.B) {
			c := emptyCluster(b).overTCP().bootstrap(3, func(o *Options) { o.Heartbeat = time.Second })
			s := c.follower()
			storetest.MustCommit(b, s, storetest.Instance(storetest.Key, 0))
			before := s.Status().CommitIndex
			var next atomic.Int64
			var wg sync.WaitGroup
			b.ResetTimer()
			for range callers {
				wg.Go(func() {
					for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
						if err := storetest.Commit(s, storetest.Instance(storetest.Key, int(i)%10000)); err != nil {
							b.Error(err)
						}
					}
				})
			}
			wg.Wait()
			b.StopTimer()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "commits/s")
			b.ReportMetric(float64(b.N)/float64(s.Status().CommitIndex-before), "commits/entry")
		})
	}
}
