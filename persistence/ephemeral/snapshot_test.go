package ephemeral

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// registry has one letter for each instance.
type registry struct {
	changed wake.Signal

	mu              sync.Mutex
	all, unwritten  string
	drops, appended uint64
	full            error
	slow            time.Duration // how long WriteChanges takes
}

func (r *registry) change(f func()) {
	r.mu.Lock()
	f()
	r.mu.Unlock()
	r.changed.Send()
	synctest.Wait()
}

func (r *registry) add(s string) { r.change(func() { r.all, r.unwritten = r.all+s, r.unwritten+s }) }

func (r *registry) WriteSnapshot(w io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unwritten = ""
	_, err := io.WriteString(w, r.all)
	return err
}

func (r *registry) WriteChanges(w io.Writer) error {
	r.mu.Lock()
	_, err := io.WriteString(w, r.unwritten)
	r.unwritten = ""
	r.appended++
	slow := r.slow
	r.mu.Unlock()
	time.Sleep(slow)
	return err
}

func (r *registry) ReadSnapshot(src io.Reader) (int, error) {
	b, err := io.ReadAll(src)
	r.all += string(b)
	return len(b), err
}

func (r *registry) Counts() naming.Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return naming.Counts{Instances: len(r.all)}
}

func (r *registry) Changed() <-chan struct{} { return r.changed }

func (r *registry) Drops() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.drops
}

func (r *registry) writable() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.full
}

func newFiles(dir string) (*Files, *registry) {
	r := &registry{changed: wake.New()}
	return &Files{Logger: slog.New(slog.DiscardHandler), Dir: dir, Clustered: true, Registry: r, Replica: r, Writable: r.writable}, r
}

// restored returns what a start would restore.
func restored(dir string) string {
	files, r := newFiles(dir)
	files.Restore()
	return r.all
}

func TestLogChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files, r := newFiles(t.TempDir())
		expect := func(when, want string) {
			t.Helper()
			if got := restored(files.Dir); got != want {
				t.Errorf("%s: a kill leaves %q, want %q", when, got, want)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		go files.LogChanges(ctx)
		r.add("a")
		r.add("b")
		r.add("c")
		expect("right after a burst", "abc")
		expect("after a start that was killed", "abc")

		r.change(func() { r.all, r.drops = "c", 1 })
		expect("after a removal without a tombstone", "c")

		r.change(func() { r.full = errors.New("full") })
		r.add("d")
		expect("with a full disk", "c")
		r.change(func() { r.full = nil })
		time.Sleep(touchInterval)
		synctest.Wait()
		expect("once there is space", "cd")

		const churn = 20 * time.Second
		for range churn / time.Millisecond / 2 {
			r.add("")
			time.Sleep(2 * time.Millisecond)
		}
		r.mu.Lock()
		flushes := r.appended
		r.mu.Unlock()
		if limit := uint64((churn+maxFlushPause)/minFlushPause) + 10; flushes > limit {
			t.Errorf("%d flushes under churn, want at most %d", flushes, limit)
		}

		r.change(func() { r.slow = time.Second })
		time.Sleep(2 * time.Second)
		r.change(func() { r.slow = 0 })
		r.add("e")
		time.Sleep(2*quietPeriod + time.Millisecond)
		expect("once the churn has ended", "cde")

		r.add("f")
		stop()
		synctest.Wait()
		expect("after a stop", "cdef")
	})
}

// The file is rewritten to drop outdated records, not because there are more instances.
func TestRewrite(t *testing.T) {
	files, r := newFiles(t.TempDir())
	file := files.newInstanceFile(replicaFile)
	defer file.close()
	appends := func(records, instances int) bool {
		before := r.appended
		r.all, r.unwritten = strings.Repeat("i", instances), strings.Repeat("r", records)
		if err := errors.Join(file.flush(), file.flush()); err != nil {
			t.Fatal(err)
		}
		return r.appended == before+2
	}
	appends(0, 1)
	if !appends(2*maxAppended, 2*maxAppended/instanceSize) {
		t.Error("growth has caused a rewrite")
	}
	if appends(2*maxAppended, 2*maxAppended/instanceSize) {
		t.Error("outdated records have caused no rewrite")
	}
}

func TestRestoreSkipsOldFiles(t *testing.T) {
	for age, want := range map[time.Duration]string{maxAge / 2: "a", maxAge: ""} {
		path, written := filepath.Join(t.TempDir(), replicaFile), time.Now().Add(-age)
		if err := errors.Join(os.WriteFile(path, []byte("a"), 0o600), os.Chtimes(path, written, written)); err != nil {
			t.Fatal(err)
		}
		if got := restored(filepath.Dir(path)); got != want {
			t.Errorf("after %v: restored %q, want %q", age, got, want)
		}
	}
}
