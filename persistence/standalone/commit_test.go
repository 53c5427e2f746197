package standalone

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/file"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// lastTx returns the number of the last transaction.
func lastTx(t testing.TB, b *Store) (id int) {
	t.Helper()
	if err := b.db.View(func(tx *bbolt.Tx) error { id = tx.ID(); return nil }); err != nil {
		t.Fatal(err)
	}
	return id
}

// blockCommitter blocks the committer until release is called, so that later commits queue up.
func blockCommitter(b *Store) (release func()) {
	blocked, c := make(chan struct{}), make(chan struct{})
	b.Commit(nil, func(error) { close(blocked); <-c })
	<-blocked
	return func() { close(c) }
}

func TestWaitingCommitsShareATransaction(t *testing.T) {
	b := open(t, t.TempDir())
	const n = 500
	release := blockCommitter(b)
	before := lastTx(t, b)
	var wg sync.WaitGroup
	var last atomic.Int64
	wg.Add(n)
	for i := range n {
		b.Commit([]naming.Record{storetest.Instance(storetest.Key, i)}, func(err error) {
			if err != nil || int(last.Swap(int64(i))) > i {
				t.Errorf("%d: %v; want callbacks in order", i, err)
			}
			wg.Done()
		})
	}
	release()
	wg.Wait()
	if got := lastTx(t, b) - before; got != 1 {
		t.Errorf("%d transactions for %d commits that waited", got, n)
	}
	if got := len(storetest.ServicesOf(t, b)[storetest.Key].Instances); got != n {
		t.Errorf("%d instances", got)
	}
}

// The committer waits for forecast batches, but only until the deadline.
func TestCommitterWaitsForForecastBatches(t *testing.T) {
	b := &Store{jobs: make(chan job)}
	var sending sync.WaitGroup
	sending.Go(func() {
		for range 2 {
			b.jobs <- job{}
		}
	})
	if group, _ := b.collectGroup(job{}, forecast{batches: 3, until: time.Now().Add(time.Hour)}); len(group) != 3 {
		t.Errorf("a group of %d batches, want 3", len(group))
	}
	sending.Wait()
	if group, _ := b.collectGroup(job{}, forecast{batches: 3, until: time.Now()}); len(group) != 1 {
		t.Errorf("a group of %d batches, want 1", len(group))
	}
}

// OnApply runs before the caller's callback, and only for batches that were written.
func TestOnApplyRunsBeforeDone(t *testing.T) {
	var events []string // on the committer's goroutine
	b := openWith(t, Options{Dir: t.TempDir(), OnApply: func(records []naming.Record) {
		for _, r := range records {
			events = append(events, r.Addr.IP)
		}
	}})
	release := blockCommitter(b)
	var wg sync.WaitGroup
	var want []string
	for i := range 3 {
		wg.Add(1)
		r := storetest.Instance(storetest.Key, i)
		batch := []naming.Record{r, r}
		b.Commit(batch, func(err error) { events = append(events, fmt.Sprint("done ", err)); wg.Done() })
		clear(batch) // the caller may reuse it
		want = append(want, r.Addr.IP, r.Addr.IP, "done <nil>")
	}
	release()
	wg.Wait()
	if err := storetest.Commit(b, naming.Record{Key: storetest.Key}); err == nil {
		t.Error("a record without a kind was written")
	}
	closeStore(t, b)
	if !slices.Equal(events, want) {
		t.Errorf("%q, want %q", events, want)
	}
}

func TestGroupsAreBounded(t *testing.T) {
	b := open(t, t.TempDir())
	const n = 2500 // of about 8 KiB on the disk each
	release := blockCommitter(b)
	before := lastTx(t, b)
	var wg sync.WaitGroup
	wg.Add(n)
	for i := range n {
		b.Commit([]naming.Record{storetest.Instance(storetest.Key, i)}, func(error) { wg.Done() })
	}
	release()
	wg.Wait()
	if got := lastTx(t, b) - before; got < 2 || got > 4 {
		t.Errorf("%d transactions, want the %d records in about three", got, n)
	}
}

// Batches that do not fit in the queue are rejected immediately; accepted ones are written.
func TestFullQueueRejects(t *testing.T) {
	b := open(t, t.TempDir())
	release := blockCommitter(b)
	const excess = 7
	var results sync.WaitGroup
	var ok, rejected atomic.Int64
	results.Add(queueLength + excess)
	for range queueLength + excess {
		b.Commit(nil, func(err error) {
			switch {
			case err == nil:
				ok.Add(1)
			case errdefs.KindOf(err) == errdefs.KindUnavailable:
				rejected.Add(1)
			}
			results.Done()
		})
	}
	if rejected.Load() != excess {
		t.Errorf("%d were rejected immediately, want %d", rejected.Load(), excess)
	}
	release()
	results.Wait()
	if ok.Load() != queueLength {
		t.Errorf("%d were written, want %d", ok.Load(), queueLength)
	}
}

func TestCloseWritesWhatWasAccepted(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	release := blockCommitter(b)
	var done atomic.Int64
	for i := range 100 {
		b.Commit([]naming.Record{storetest.Instance(storetest.Key, i)}, func(err error) {
			if err == nil {
				done.Add(1)
			}
		})
	}
	closed := make(chan error)
	go func() { closed <- b.Close() }()
	release()
	if err := <-closed; err != nil || done.Load() != 100 {
		t.Errorf("%v, %d callbacks", err, done.Load())
	}
	if got := len(storetest.ServicesOf(t, open(t, dir))[storetest.Key].Instances); got != 100 {
		t.Errorf("%d instances after a restart", got)
	}
}

// A commit that races with Close gets a result, and succeeds only if it was written.
func TestCommitWhileClosing(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	var written atomic.Int64
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for {
				switch err := storetest.Commit(b, storetest.Instance(storetest.Key, int(written.Load()))); {
				case err == nil:
					written.Add(1)
				case errdefs.KindOf(err) == errdefs.KindUnavailable:
					return
				default:
					t.Error(err)
					return
				}
			}
		})
	}
	for written.Load() < 20 {
		runtime.Gosched()
	}
	closeStore(t, b)
	wg.Wait()
	closeStore(t, open(t, dir))
}

// done may call the store again, because no lock is held.
func TestDoneMayCommit(t *testing.T) {
	b := open(t, t.TempDir())
	result := make(chan error, 1)
	b.Commit(nil, func(error) { b.Commit(nil, func(err error) { result <- err }) })
	if err := <-result; err != nil {
		t.Error(err)
	}
	closeStore(t, b)
	b.Commit(nil, func(error) { b.Commit(nil, func(err error) { result <- err }) })
	if err := <-result; errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Error(err)
	}
}

// A record that could not be read back is rejected, and does no harm.
func TestUnstorableRecords(t *testing.T) {
	dir := t.TempDir()
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	b := openWith(t, Options{Dir: dir, Fatal: fatal})
	in := func(change func(*naming.Record)) naming.Record {
		r := storetest.Instance(storetest.Key, 1)
		change(&r)
		return r
	}
	for name, r := range map[string]naming.Record{
		"no kind":              {Key: storetest.Key},
		"no instance":          {Kind: naming.RecordInstance, Key: storetest.Key},
		"no override":          {Kind: naming.RecordOverride, Key: storetest.Key},
		"no service":           {Kind: naming.RecordService, Key: storetest.Key},
		"zero byte in cluster": in(func(r *naming.Record) { r.Addr.Cluster = "a\x00b" }),
		"zero byte in ip":      in(func(r *naming.Record) { r.Addr.IP = "\x00" }),
		"zero byte in name":    in(func(r *naming.Record) { r.Key.Name = "a\x00b" }),
		"ambiguous name":       in(func(r *naming.Record) { r.Key.Group = "a@@b" }),
		"very long name":       in(func(r *naming.Record) { r.Key.Name = strings.Repeat("x", 40000) }),
		"invalid UTF-8":        in(func(r *naming.Record) { r.Instance.Metadata = naming.NewMetadata(naming.Pair{Key: "k", Value: "\xff"}) }),
		"NaN weight":           in(func(r *naming.Record) { r.Instance.Weight = math.NaN() }),
	} {
		if err := storetest.Commit(b, storetest.Instance(storetest.Key, 2), r); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	closeStore(t, b)
	if got := storetest.ServicesOf(t, openWith(t, Options{Dir: dir})); len(got) != 0 {
		t.Errorf("part of a rejected batch was stored: %+v", got)
	}
}

func TestFullDiskRejectsAndRecovers(t *testing.T) {
	dir := t.TempDir()
	var free atomic.Int64
	b := openWith(t, Options{
		Dir: dir, MinFree: 1000, FreeSpace: func(string) (int64, error) { return free.Load(), nil },
		Fatal: func(err error) { t.Errorf("fatal: %v", err) },
	})
	free.Store(999)
	for range 2 {
		err := storetest.Commit(b, storetest.Instance(storetest.Key, 1))
		if want := "disk is full: 999 bytes free in " + dir + ", at least 1000 needed; free space and retry"; errdefs.KindOf(err) != errdefs.KindUnavailable || err.Error() != want {
			t.Fatalf("%v, want %s", err, want)
		}
	}
	free.Store(1000)
	storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 1))

	// A batch that is larger than the reserve needs more free space.
	var large []naming.Record
	for i := range 2000 {
		large = append(large, storetest.Instance(storetest.Key, i))
	}
	if err := storetest.Commit(b, large...); errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Errorf("a large batch: %v", err)
	}
	free.Store(1 << 30)
	storetest.MustCommit(t, b, large...)
}

// Writes to a deleted file would be lost when the process exits, so they are rejected.
func TestDeletedDatabaseRejectsWrites(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 1))
	path := filepath.Join(dir, file.DatabaseFile)
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	if err := storetest.Commit(b, storetest.Instance(storetest.Key, 2)); errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "deleted") || b.Writable() == nil {
		t.Errorf("a change: %v; writable: %v", err, b.Writable())
	}
	if err := os.Rename(path+".away", path); err != nil {
		t.Fatal(err)
	}
	storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 3))
}

// openFaulty opens a store whose database file a test can break with [storetest.Redirect].
func openFaulty(t *testing.T, dir string, fatal func(error)) (b *Store, redirect func(device string)) {
	t.Helper()
	proctest.RequireLinux(t, "/dev/full")
	closeStore(t, open(t, dir))
	var file *os.File
	b = openWith(t, Options{Dir: dir, Fatal: fatal, OpenFile: func(name string, flag int, perm os.FileMode) (*os.File, error) {
		f, err := os.OpenFile(name, flag, perm)
		file = f
		return f, err
	}})
	return b, func(device string) {
		t.Helper()
		storetest.Redirect(t, file, device)
	}
}

// A write error is fatal: no pending commit succeeds, nothing more is written even if the disk
// recovers, and Fatal is called once.
func TestFirstFaultLatches(t *testing.T) {
	for device, cause := range map[string]error{"/dev/full": syscall.ENOSPC, "/dev/null": syscall.EINVAL} {
		t.Run(device, func(t *testing.T) {
			dir := t.TempDir()
			var fatal []error
			b, redirect := openFaulty(t, dir, func(err error) { fatal = append(fatal, err) })
			storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 1))

			release := blockCommitter(b)
			results := make(chan error, 10)
			for i := range 10 {
				b.Commit([]naming.Record{storetest.Instance(storetest.Key, 10+i)}, func(err error) { results <- err })
			}
			redirect(device)
			release()
			for range 10 {
				if err := <-results; !errors.Is(err, cause) || !strings.Contains(err.Error(), dir) {
					t.Fatalf("%v, want %v", err, cause)
				}
			}
			redirect(dir + "/" + file.DatabaseFile) // the disk recovers
			for i := range 3 {
				if err := storetest.Commit(b, storetest.Instance(storetest.Key, 20+i)); !errors.Is(err, cause) {
					t.Fatalf("a later write: %v", err)
				}
			}
			if err := b.Close(); err != nil {
				t.Log(err) // may fail; must not hang
			}
			if len(fatal) != 1 || !errors.Is(fatal[0], cause) {
				t.Errorf("Fatal was called with %v", fatal)
			}
			if got := len(storetest.ServicesOf(t, open(t, dir))[storetest.Key].Instances); got != 1 {
				t.Errorf("%d instances after a restart, want the one acknowledged", got)
			}
		})
	}
}
