package quorum

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/file"
	"nactor/persistence/file/filetest"
	"nactor/persistence/machine"
	"nactor/persistence/raftlog"
	"nactor/persistence/standalone"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/randtest"
	"nactor/test/harness/tier"
)

// raftSample creates a stopped single-node cluster with a log of several pages.
func raftSample(t *testing.T, options func(*Options)) (c *testCluster, n *testNode, want map[naming.Key]naming.Saved) {
	t.Helper()
	c = newTestCluster(t, 1, options)
	n = c.leader()
	for i := range 40 {
		storetest.MustCommit(t, n, storetest.Batch(i*5, 4)...)
	}
	want = storetest.ServicesOf(t, n)
	n.crash(t)
	return c, n, want
}

// mustFailToStart checks that a node fails to open, with an error that names the file and gives
// advice, and that no file is changed.
func mustFailToStart(t *testing.T, c *testCluster, n *testNode, name string, want error) string {
	t.Helper()
	before := contentsOf(t, n.dir)
	err := c.tryStart(n)
	if err == nil {
		n.Close()
		t.Fatal("the node started, want an error")
	}
	if !errors.Is(err, want) || !strings.HasPrefix(err.Error(), filepath.Join(n.dir, name)+": ") {
		t.Errorf("%v, want %v, naming the file", err, want)
	}
	if want != persistence.ErrNewer && want != persistence.ErrMode && !strings.Contains(err.Error(), "--replace-node") {
		t.Errorf("%v: gives no advice", err)
	}
	if !reflect.DeepEqual(before, contentsOf(t, n.dir)) {
		t.Error("files were changed")
	}
	return err.Error()
}

func contentsOf(t testing.TB, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, name := range []string{file.DatabaseFile, raftlog.File, file.IdentityFile} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		all[name] = string(b)
	}
	return all
}

func TestDamagedLogIsDetected(t *testing.T) {
	t.Parallel()
	longTimeout := func(o *Options) { o.Timeout = waitTimeout } // subtests cannot share virtual time
	c, n, want := raftSample(t, longTimeout)
	path := filepath.Join(n.dir, raftlog.File)
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	leaf := func(f []byte) int { return filetest.HalfFullLeaf(t, f) }
	for name, d := range map[string]struct {
		damage func(f []byte) []byte
		want   error
	}{
		"both meta pages zeroed":       {func(f []byte) []byte { clear(f[:2*filetest.PageSize]); return f }, persistence.ErrCorrupt},
		"bit flipped in a value":       {func(f []byte) []byte { f[leaf(f)+filetest.PageSize/2+8] ^= 1; return f }, persistence.ErrCorrupt},
		"a leaf zeroed":                {func(f []byte) []byte { clear(f[leaf(f):][:filetest.PageSize]); return f }, persistence.ErrCorrupt},
		"second half of a leaf zeroed": {func(f []byte) []byte { clear(f[leaf(f)+filetest.PageSize/2:][:filetest.PageSize/2]); return f }, persistence.ErrCorrupt},
		"file truncated by half": {func(f []byte) []byte {
			return f[:filetest.UsedPages(t, f)[len(filetest.UsedPages(t, f))-1]*filetest.PageSize/2]
		}, persistence.ErrCorrupt},
		"file emptied": {func([]byte) []byte { return nil }, persistence.ErrLost},
	} {
		t.Run(name, func(t *testing.T) {
			if err := os.WriteFile(path, d.damage(bytes.Clone(intact)), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Log(mustFailToStart(t, c, n, raftlog.File, d.want))
		})
	}
	t.Run("removed", func(t *testing.T) {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		mustFailToStart(t, c, n, raftlog.File, persistence.ErrLost)
	})
	t.Run("of another node", func(t *testing.T) {
		_, other, _ := raftSample(t, longTimeout)
		b, err := os.ReadFile(filepath.Join(other.dir, raftlog.File))
		if err == nil {
			err = os.WriteFile(path, b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		mustFailToStart(t, c, n, raftlog.File, persistence.ErrCorrupt)
	})
	t.Run("database gone", func(t *testing.T) {
		aside := path + ".aside"
		if err := errors.Join(os.WriteFile(path, intact, 0o600), os.Rename(filepath.Join(n.dir, file.DatabaseFile), aside)); err != nil {
			t.Fatal(err)
		}
		mustFailToStart(t, c, n, file.DatabaseFile, persistence.ErrLost)
		if err := os.Rename(aside, filepath.Join(n.dir, file.DatabaseFile)); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("none", func(t *testing.T) {
		if err := os.WriteFile(path, intact, 0o600); err != nil {
			t.Fatal(err)
		}
		c.start(n)
		c.awaitState(want)
		storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 1000))
	})
}

// With one bit flipped anywhere in the log file, it is either rejected or intact.
func TestLogBitFlips(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c, n, want := raftSample(t, nil)
		path := filepath.Join(n.dir, raftlog.File)
		f, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		rng := randtest.New(t)
		used, rejected := filetest.UsedPages(t, f), 0
		tries := 150
		if !tier.IsFull {
			tries = 20
		}
		for range tries {
			at, bit := used[rng.IntN(len(used))]*filetest.PageSize+rng.IntN(filetest.PageSize), rng.IntN(8)
			g := bytes.Clone(f)
			g[at] ^= 1 << bit
			if err := os.WriteFile(path, g, 0o600); err != nil {
				t.Fatal(err)
			}
			l, err := raftlog.Open(n.dir, n.id, nil, func(err error) { t.Errorf("fatal: %v", err) })
			if err != nil {
				rejected++
				continue
			}
			last, _ := l.LastIndex()
			for i := uint64(1); i <= last; i++ {
				if err := l.GetLog(i, &raft.Log{}); err != nil {
					t.Errorf("bit %d of byte %d: %v", bit, at, err)
				}
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		}
		t.Logf("%d of %d were rejected, the others were in unused bytes", rejected, tries)
		if rejected == 0 {
			t.Error("nothing was rejected")
		}
		if err := os.WriteFile(path, f, 0o600); err != nil {
			t.Fatal(err)
		}
		c.start(n)
		c.awaitState(want)
	})
}

// entryKey returns the key of a log entry.
func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// A tool changed the log's content, so the pages are still valid.
func TestTamperedLogIsDetected(t *testing.T) {
	t.Parallel()
	for name, d := range map[string]struct {
		change func(tx *bbolt.Tx) error
		want   error
	}{
		"entry removed": {func(tx *bbolt.Tx) error { return tx.Bucket([]byte("log")).Delete(entryKey(5)) }, persistence.ErrCorrupt},
		"entry removed, count and sum updated": {func(tx *bbolt.Tx) error {
			l, err := file.OpenLedger(tx)
			if err == nil {
				err = l.Delete([]byte("log"), entryKey(5))
			}
			return errors.Join(err, l.Close())
		}, persistence.ErrCorrupt},
		"the end removed, count and sum updated": {func(tx *bbolt.Tx) error {
			l, err := file.OpenLedger(tx)
			for i := uint64(20); i < 60 && err == nil; i++ {
				err = l.Delete([]byte("log"), entryKey(i))
			}
			return errors.Join(err, l.Close())
		}, persistence.ErrLost},
		"the term removed": {func(tx *bbolt.Tx) error { return tx.Bucket([]byte("stable")).Delete([]byte("CurrentTerm")) }, persistence.ErrCorrupt},
		"newer schema": {func(tx *bbolt.Tx) error {
			return filetest.PutMeta(tx, []byte("schema"), binary.BigEndian.AppendUint64(nil, 99))
		}, persistence.ErrNewer},
		"newer record": {func(tx *bbolt.Tx) error {
			return filetest.NewerRecord(tx, []byte("log"), entryKey(5), file.RecordVersion+1)
		}, persistence.ErrNewer},
		"newer entry": {func(tx *bbolt.Tx) error {
			l, err := file.OpenLedger(tx)
			if err == nil {
				err = l.Put([]byte("log"), entryKey(5), append(make([]byte, 8+8+1+4), 2)) // a command of version 2
			}
			return errors.Join(err, l.Close())
		}, persistence.ErrNewer},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inVirtualTime(t, func(t *testing.T) {
				c, n, _ := raftSample(t, nil)
				db, err := bbolt.Open(filepath.Join(n.dir, raftlog.File), 0o600, nil)
				if err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(db.Update(d.change), db.Close()); err != nil {
					t.Fatal(err)
				}
				t.Log(mustFailToStart(t, c, n, raftlog.File, d.want))
			})
		})
	}
}

// A node with damaged files moves them aside and rejoins as a new node.
func TestReplaceNode(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		broken := c.follower()
		storetest.MustCommit(t, broken, storetest.Batch(0, 50)...)
		want, old := storetest.ServicesOf(t, broken), broken.NodeID()
		if _, err := ReplaceNode(broken.dir); !errors.Is(err, persistence.ErrLocked) {
			t.Errorf("replace a running node: %v", err)
		}
		broken.crash(t)
		if err := os.Truncate(filepath.Join(broken.dir, raftlog.File), 5000); err != nil {
			t.Fatal(err)
		}
		mustFailToStart(t, c, broken, raftlog.File, persistence.ErrCorrupt)
		aside, err := ReplaceNode(broken.dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{file.DatabaseFile, raftlog.File, file.IdentityFile, machine.SnapshotDir} {
			if _, err := os.Stat(filepath.Join(aside, name)); err != nil {
				t.Error(err)
			}
		}
		c.start(broken)
		if broken.NodeID() == old || broken.HasState() {
			t.Error("the replaced node kept its id or state")
		}
		if err := errors.Join(c.leader().AddVoter(t.Context(), broken.NodeID(), broken.addr), c.leader().Remove(t.Context(), old)); err != nil {
			t.Fatal(err)
		}
		c.awaitState(want)
		storetest.MustCommit(t, broken, storetest.Instance(storetest.Key, 99))
	})
}

func TestModesDoNotMix(t *testing.T) {
	t.Parallel()
	t.Run("standalone, then member", func(t *testing.T) {
		t.Parallel()
		inVirtualTime(t, func(t *testing.T) {
			c := emptyCluster(t)
			n := &testNode{dir: t.TempDir()}
			commitStandalone := func(r naming.Record) {
				t.Helper()
				b, err := standalone.Open(standalone.Options{Dir: n.dir})
				if err != nil {
					t.Fatal(err)
				}
				storetest.MustCommit(t, b, r)
				if err := b.Close(); err != nil {
					t.Fatal(err)
				}
			}
			commitStandalone(storetest.Instance(storetest.Key, 1))
			t.Log(mustFailToStart(t, c, n, file.DatabaseFile, persistence.ErrMode))
			commitStandalone(naming.Record{Kind: naming.RecordInstance, Key: storetest.Key, Addr: storetest.Instance(storetest.Key, 1).Addr, Delete: true}) // the database is still usable
			c.start(n)                                                                                                                                      // empty again
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		})
	})
	t.Run("member, then standalone", func(t *testing.T) {
		t.Parallel()
		inVirtualTime(t, func(t *testing.T) {
			_, n, _ := raftSample(t, nil)
			if _, err := standalone.Open(standalone.Options{Dir: n.dir}); !errors.Is(err, persistence.ErrMode) {
				t.Error(err)
			}
		})
	})
}

// faultyDisk lets a test break a file that a node has open, by replacing bbolt's file descriptor.
type faultyDisk struct {
	mu    sync.Mutex
	files map[string]*os.File
}

func (b *faultyDisk) open(name string, flag int, perm os.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, flag, perm)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.files[name] = f
	return f, err
}

func (b *faultyDisk) redirect(t *testing.T, name, device string) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	storetest.Redirect(t, b.files[name], device)
}

// After one disk failure a node never acknowledges a write again. The others keep working.
func TestDiskFailureOfMemberLatches(t *testing.T) {
	proctest.RequireLinux(t, "/dev/full")
	t.Parallel()
	for _, file := range []string{raftlog.File, file.DatabaseFile} {
		for _, device := range []string{"/dev/full", "/dev/null"} {
			for _, isLeader := range []bool{true, false} {
				name := file + " " + filepath.Base(device) + map[bool]string{true: " leader", false: " follower"}[isLeader]
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					inVirtualTime(t, func(t *testing.T) {
						var mu sync.Mutex
						fatal := map[string][]error{}
						disks := map[string]*faultyDisk{}
						c := newTestCluster(t, 3, func(o *Options) {
							dir, disk := o.Dir, &faultyDisk{files: map[string]*os.File{}}
							o.OpenFile, disks[dir] = disk.open, disk
							o.Fatal = func(err error) {
								mu.Lock()
								defer mu.Unlock()
								fatal[dir] = append(fatal[dir], err)
							}
						})
						victim := c.leader()
						if !isLeader {
							victim = c.follower()
						}
						storetest.MustCommit(t, victim, storetest.Instance(storetest.Key, 1))
						c.awaitState(storetest.ServicesOf(t, victim))
						path := filepath.Join(victim.dir, file)
						disks[victim.dir].redirect(t, path, device)
						err := storetest.Commit(victim, storetest.Instance(storetest.Key, 2))
						if err == nil {
							t.Error("a write was acknowledged despite the disk failure")
						}
						proctest.Eventually(t, waitTimeout, "Fatal", func() bool { mu.Lock(); defer mu.Unlock(); return len(fatal[victim.dir]) == 1 })
						disks[victim.dir].redirect(t, path, path) // the disk recovers
						if err := storetest.Commit(victim, storetest.Instance(storetest.Key, 3)); err == nil || errdefs.KindOf(err) == errdefs.KindUnavailable {
							t.Errorf("a later write: %v", err)
						}
						for i, n := range c.nodes {
							if n != victim {
								storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 10+i))
							}
						}
						_ = victim.Close() // may fail, must not hang
						mu.Lock()
						if len(fatal) != 1 || len(fatal[victim.dir]) != 1 || !strings.Contains(fatal[victim.dir][0].Error(), path) {
							t.Errorf("Fatal was called with %v", fatal)
						}
						mu.Unlock()
						c.start(victim)
						proctest.Eventually(t, waitTimeout, "caught up", victim.CaughtUp)
						c.awaitState(storetest.ServicesOf(t, c.leader()))
					})
				})
			}
		}
	}
}

// Damaged snapshots are moved aside, and replaced by a new snapshot of the database.
func TestDamagedSnapshots(t *testing.T) {
	t.Parallel()
	small := func(o *Options) { o.SnapshotEntries, o.TrailingEntries, o.SnapshotBytes = 8, 4, 5_000 }
	snapshots := func(t *testing.T, n *testNode) []string {
		dirs, err := filepath.Glob(filepath.Join(n.dir, machine.SnapshotDir, "snapshots", "*"))
		if err != nil || len(dirs) == 0 {
			t.Fatal(dirs, err)
		}
		return dirs
	}
	for name, damage := range map[string]func(dir string) error{
		"cut":            func(d string) error { return os.Truncate(filepath.Join(d, "state.bin"), 100) },
		"emptied":        func(d string) error { return os.Truncate(filepath.Join(d, "state.bin"), 0) },
		"gone":           func(d string) error { return os.Remove(filepath.Join(d, "state.bin")) },
		"without meta":   func(d string) error { return os.Remove(filepath.Join(d, "meta.json")) },
		"meta truncated": func(d string) error { return os.Truncate(filepath.Join(d, "meta.json"), 20) },
		"bit flipped": func(d string) error {
			path := filepath.Join(d, "state.bin")
			b, err := os.ReadFile(path)
			if err == nil {
				b[len(b)/2] ^= 1
				err = os.WriteFile(path, b, 0o600)
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inVirtualTime(t, func(t *testing.T) {
				c, n, want := raftSample(t, small)
				dirs := snapshots(t, n)
				partial := filepath.Join(n.dir, machine.SnapshotDir, "snapshots", "9-9-9.tmp")
				if err := os.Mkdir(partial, 0o700); err != nil {
					t.Fatal(err)
				}
				for _, d := range dirs {
					if err := damage(d); err != nil {
						t.Fatal(err)
					}
				}
				c.start(n)
				c.awaitState(want)
				storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 1000))
				if _, err := os.Stat(partial); err == nil {
					t.Error("the partial snapshot was not removed")
				}
				aside, err := filepath.Glob(filepath.Join(n.dir, machine.SnapshotDir, "damaged", "*"))
				if err != nil || len(aside) != len(dirs) {
					t.Error(aside, err)
				}
				// The new snapshot can be sent to other nodes.
				fresh := c.add(t.TempDir(), small)
				if err := n.AddVoter(t.Context(), fresh.NodeID(), fresh.addr); err != nil {
					t.Fatal(err)
				}
				c.awaitState(storetest.ServicesOf(t, n))
				// The log is empty, with a first index of 0, if the snapshot covered every entry.
				if first, _ := fresh.log.FirstIndex(); first != 0 && first < 5 {
					t.Errorf("its log begins at %d: it did not get a snapshot", first)
				}
			})
		})
	}
}

// A process was killed while it was restoring a snapshot.
func TestInterruptedRestore(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		small := func(o *Options) { o.SnapshotEntries, o.TrailingEntries, o.SnapshotBytes = 8, 4, 5_000 }
		c, n, want := raftSample(t, small)
		// The snapshot exists, with a partial restore next to it, and the database is still empty.
		path := filepath.Join(n.dir, file.DatabaseFile)
		if err := errors.Join(os.Remove(path), file.CreateFile(n.dir, file.DatabaseFile, n.id, file.Buckets), os.WriteFile(filepath.Join(n.dir, machine.RestoreFile), []byte("half"), 0o600)); err != nil {
			t.Fatal(err)
		}
		c.start(n)
		c.awaitState(want)
		if _, err := os.Stat(filepath.Join(n.dir, machine.RestoreFile)); err == nil {
			t.Error("the partial database was not removed")
		}
	})
}
