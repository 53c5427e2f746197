package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/test/harness/proctest"
)

func diskUsage(dir string) (n int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			n += info.Size()
		}
		return nil
	})
	return n
}

func putAndSnapshot(t *testing.T, n *testNode, name string, size int) {
	for i := range 4 {
		if _, err := n.PutDocument(t.Context(), fmt.Sprint(name, i), 0, bytes.Repeat([]byte{'x'}, size)); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.truncateLog(); err != nil {
		t.Fatal(err)
	}
}

func TestCatchUpWithLittleSpace(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, func(o *Options) { o.TrailingEntries = 1 })
		leader := c.leader()
		follower := c.follower()
		putAndSnapshot(t, follower, "a", 100_000)
		putAndSnapshot(t, follower, "b", 1)
		follower.crash(t)
		putAndSnapshot(t, leader, "c", 1)
		size := machine.StoredSnapshots(leader.dir)[0].Size

		var capacity atomic.Int64
		follower.options = func(o *Options) {
			o.FreeSpace = func(dir string) (int64, error) { return capacity.Load() - diskUsage(dir), nil }
		}
		expectShortage := func(when string, snapshots int) {
			t.Helper()
			time.Sleep(30 * time.Second)
			problem, kept := follower.SpaceProblem(), len(machine.StoredSnapshots(follower.dir))
			if !strings.Contains(problem, "MiB of free disk space") || kept != snapshots {
				t.Fatalf("%s: it says %q and keeps %d snapshots, want the space that it needs and %d", when, problem, kept, snapshots)
			}
		}
		capacity.Store(diskUsage(follower.dir) + file.MinFree + size/2)
		c.start(follower)
		expectShortage("with too little space", 2)

		capacity.Store(diskUsage(follower.dir) + follower.shortage.need.Load() - (worstFactor-bestFactor)*size)
		expectShortage("with a database that outgrows the best case", 1)

		capacity.Store(diskUsage(follower.dir) + follower.shortage.need.Load())
		proctest.Eventually(t, time.Minute, "it catches up with the space that it has asked for", follower.CaughtUp)
		if problem := follower.SpaceProblem(); problem != "" {
			t.Errorf("afterwards it says %q, want nothing", problem)
		}
	})
}

// A node that stopped between receiving a snapshot and restoring it does not start from an older one.
func TestNoRoomToRestoreAtStart(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader := c.leader()
		follower := c.follower()
		putAndSnapshot(t, follower, "small", 1)
		follower.crash(t)
		putAndSnapshot(t, leader, "large", 100_000)
		if err := os.CopyFS(filepath.Join(follower.dir, machine.SnapshotDir), os.DirFS(filepath.Join(leader.dir, machine.SnapshotDir))); err != nil {
			t.Fatal(err)
		}
		follower.options = func(o *Options) {
			o.FreeSpace = func(string) (int64, error) { return file.MinFree + 50_000, nil }
		}
		if err := c.tryStart(follower); !errors.Is(err, machine.ErrNoRoom) {
			t.Fatalf("got %v, want %v", err, machine.ErrNoRoom)
		}
		follower.options = nil
		c.start(follower)
		proctest.Eventually(t, time.Minute, "it catches up once it has room", follower.CaughtUp)
	})
}
