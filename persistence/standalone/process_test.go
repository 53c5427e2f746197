package standalone

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/file"
	"nactor/persistence/storetest"
	"nactor/test/harness/tier"
)

// children are the roles that this test binary can run as a subprocess.
var children = map[string]func(dir string){"hold": holdStore, "bbolt": holdFile, "write": writeForever}

func holdStore(dir string) {
	if _, err := Open(Options{Dir: dir}); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println("open")
	select {}
}

func holdFile(dir string) {
	if _, err := bbolt.Open(filepath.Join(dir, file.DatabaseFile), 0o600, nil); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println("open")
	select {}
}

// writeForever commits as fast as it can and prints what was acknowledged.
func writeForever(dir string) {
	b, err := Open(Options{Dir: dir, Fatal: func(err error) { fmt.Fprintln(os.Stderr, err); os.Exit(1) }})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	var mu sync.Mutex
	next := 0
	for range 32 {
		go func() {
			for {
				mu.Lock()
				i := next
				next++
				mu.Unlock()
				if err := storetest.Commit(b, storetest.Instance(storetest.Key, i), storetest.Override(storetest.Key, i)); err != nil {
					fmt.Fprintln(os.Stderr, err)
					os.Exit(1)
				}
				fmt.Println(i)
			}
		}()
	}
	select {}
}

func TestSecondProcessIsRejected(t *testing.T) {
	for _, role := range []string{"hold", "bbolt"} {
		t.Run(role, func(t *testing.T) {
			dir := t.TempDir()
			closeStore(t, open(t, dir))
			cmd, lines := storetest.Child(t, role, dir)
			if !lines.Scan() || lines.Text() != "open" {
				t.Fatal(lines.Text())
			}
			// The child never releases the lock, so waiting for it would hang.
			mustFailToOpen(t, dir, persistence.ErrLocked)
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = cmd.Wait()
			storetest.MustCommit(t, open(t, dir), storetest.Instance(storetest.Key, 1)) // no stale lock remains
		})
	}
}

// If two servers start concurrently in an empty directory, one creates the store and the other
// touches nothing.
func TestOnlyOneProcessCreatesTheStore(t *testing.T) {
	dir := t.TempDir()
	other, err := file.LockDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	mustFailToOpen(t, dir, persistence.ErrLocked)
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	open(t, dir)
}

// Writes acknowledged before kill -9 survive, and the file is intact.
func TestKill(t *testing.T) {
	rounds := 4
	if !tier.IsFull {
		rounds = 1
	}
	dir := t.TempDir()
	for round := range rounds {
		cmd, lines := storetest.Child(t, "write", dir)
		acknowledged := map[int]bool{}
		read := func() {
			i, err := strconv.Atoi(lines.Text())
			if err != nil {
				t.Fatal(lines.Text())
			}
			acknowledged[i] = true
		}
		for len(acknowledged) < 300+700*round && lines.Scan() {
			read()
		}
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		for lines.Scan() { // drain its output; lines are short, so none is partial
			read()
		}
		_ = cmd.Wait()
		if len(acknowledged) < 300 {
			t.Fatalf("only %d writes: the child failed", len(acknowledged))
		}

		b := open(t, dir)
		saved := storetest.ServicesOf(t, b)[storetest.Key]
		present := map[naming.Addr]bool{}
		for _, in := range saved.Instances {
			present[in.Addr()] = true
		}
		for i := range acknowledged {
			if addr := storetest.Instance(storetest.Key, i).Addr; !present[addr] || saved.Overrides[addr] == nil {
				t.Fatalf("round %d: write %d of %d was acknowledged and is lost", round, i, len(acknowledged))
			}
		}
		if len(saved.Instances) != len(saved.Overrides) {
			t.Errorf("round %d: %d instances and %d overrides: a batch was torn", round, len(saved.Instances), len(saved.Overrides))
		}
		closeStore(t, b)
		t.Logf("round %d: %d acknowledged, %d stored", round, len(acknowledged), len(saved.Instances))
	}
}
