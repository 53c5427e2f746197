package quorum

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestBeforeBootstrap(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := emptyCluster(t)
		n := c.add(t.TempDir(), func(o *Options) { o.Timeout = 100 * time.Millisecond })
		if err := storetest.Commit(n, storetest.Instance(storetest.Key, 1)); errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "not a member of a cluster yet") {
			t.Error(err)
		}
		if n.HasState() || n.CaughtUp() || n.IsLeader() || len(n.Peers()) != 0 || n.VerifyLeader() == nil {
			t.Errorf("%+v", n.Status())
		}
		if _, ok := n.Leader(); ok {
			t.Error("there is a leader")
		}
		self := Server{n.NodeID(), n.addr}
		for what, servers := range map[string][]Server{
			"nobody": nil, "others": {{"x", "a:1"}}, "twice": {self, self}, "no address": {self, {"x", ""}}, "no id": {self, {"", "a:1"}},
		} {
			if err := n.Bootstrap(servers); errdefs.KindOf(err) != errdefs.KindInvalid {
				t.Errorf("%s: %v", what, err)
			}
		}
		if err := n.Bootstrap([]Server{self}); err != nil {
			t.Fatal(err)
		}
		proctest.Eventually(t, waitTimeout, "a write", func() bool { return storetest.Commit(n, storetest.Instance(storetest.Key, 1)) == nil })
		proctest.Eventually(t, waitTimeout, "caught up", n.CaughtUp)
		if err := n.Remove(t.Context(), self.ID); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("remove the last member: %v", err)
		}
		if s := n.Status(); s.State != "Leader" || s.Leader != self || s.Term == 0 || s.AppliedIndex == 0 || s.CommitIndex < s.AppliedIndex || !reflect.DeepEqual(s.Peers, []Server{self}) || s.Err != nil {
			t.Errorf("%+v", s)
		}
	})
}

// Applying a record that cannot be parsed would stop every node.
func TestLeaderRejectsUnparsableRecords(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		leader := newTestCluster(t, 3, nil).leader()
		changes, err := records.Plan([]naming.Record{storetest.Service(storetest.Key, 1)})
		if err != nil {
			t.Fatal(err)
		}
		changes[0].Payload = []byte("{")
		batch := entries.AppendBatch(nil, file.Batch{Changes: changes})
		request := entries.Append([]byte{forwardVersion, opApply}, entries.Origin{Node: leader.NodeID(), Start: 1, Number: 1}, [][]byte{batch})
		if err := decodeResponse(leader.Serve(t.Context(), request)); errdefs.KindOf(err) != errdefs.KindInvalid || !strings.Contains(err.Error(), "record") {
			t.Errorf("got %v, want an invalid command", err)
		}
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 1))
	})
}

// A node's batches are applied in order and each callback runs once. A batch is rejected
// immediately if it is too large or the queue is full.
func TestWriteQueue(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		n := c.follower()
		storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 0))
		var large []naming.Record
		for i := range 10 {
			r := storetest.Instance(storetest.Key, i)
			r.Instance.Metadata = naming.MetadataOf(map[string]string{"k": strings.Repeat("x", 1<<20)})
			large = append(large, r)
		}
		if err := storetest.Commit(n, large...); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("a large batch: %v", err)
		}
		storetest.MustCommit(t, n, large[:5]...)

		blocked, release := make(chan struct{}), make(chan struct{})
		n.Commit(nil, func(error) { close(blocked); <-release })
		<-blocked
		const excess = 9
		var last, ok, rejected atomic.Int64
		var callbacks sync.WaitGroup
		callbacks.Add(entries.MaxBatches + excess)
		for i := range entries.MaxBatches + excess {
			r := storetest.Service(storetest.Key, i)
			n.Commit([]naming.Record{r}, func(err error) {
				switch {
				case err == nil:
					if int(last.Swap(int64(i))) > i {
						t.Error("callbacks are out of order")
					}
					ok.Add(1)
				case errdefs.KindOf(err) == errdefs.KindUnavailable:
					rejected.Add(1)
				default:
					t.Error(err)
				}
				callbacks.Done()
			})
		}
		if rejected.Load() != excess {
			t.Errorf("%d were rejected immediately, want %d", rejected.Load(), excess)
		}
		close(release)
		callbacks.Wait()
		if ok.Load() != entries.MaxBatches {
			t.Errorf("%d were written", ok.Load())
		}
		s, _ := n.Saved(storetest.Key)
		if want := storetest.Service(storetest.Key, entries.MaxBatches-1).Service; !reflect.DeepEqual(s.Meta, want) {
			t.Errorf("%+v is not from the last batch", s.Meta)
		}
	})
}

// A follower with a full disk accepts no entries, does no harm, and recovers by itself.
func TestFollowerDiskFull(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var full sync.Map
		c := newTestCluster(t, 3, func(o *Options) {
			dir := o.Dir
			o.Fatal = func(err error) { t.Errorf("fatal: %v", err) }
			o.FreeSpace = func(string) (int64, error) {
				if _, ok := full.Load(dir); ok {
					return 1, nil
				}
				return 1 << 40, nil
			}
		})
		leader, n := c.leader(), c.follower()
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 1))
		c.awaitState(storetest.ServicesOf(t, leader))
		full.Store(n.dir, true)
		for i := range 10 {
			storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 10+i))
		}
		if s, _ := n.Saved(storetest.Key); len(s.Instances) != 1 {
			t.Errorf("the follower with the full disk applied %d entries", len(s.Instances)-1)
		}
		if err := storetest.Commit(n, storetest.Instance(storetest.Key, 2)); !strings.Contains(fmt.Sprint(err), "disk is full") {
			t.Error(err)
		}
		proctest.Eventually(t, waitTimeout, "it reports its stall", func() bool { return n.Stall() == nodestate.FullAndBehind })
		proctest.Eventually(t, waitTimeout, "it reports its lag", func() bool { return n.Behind() > 50*time.Millisecond })
		full.Delete(n.dir)
		c.awaitState(storetest.ServicesOf(t, leader))
		proctest.Eventually(t, waitTimeout, "no lag", func() bool { return n.Behind() == 0 && n.Stall() == nodestate.NoStall })
	})
}

// A leader may die with entries that only it had. A node that rejected them for lack of disk space
// must not count as lagging, even if it is the leader now.
func TestLostEntriesAreNotLag(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		for _, n := range []*testNode{c.leader(), c.follower()} {
			n.recordMissed(n.raft.LastIndex() + 5)
			proctest.Eventually(t, waitTimeout, "no lag", func() bool { return n.Behind() == 0 })
		}
	})
}
