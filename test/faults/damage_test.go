//go:build (ci || full) && linux

package faults

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"nactor/test/harness/proctest"
)

// corruptions lists the ways in which a database file is corrupted.
var corruptions = []struct {
	name    string
	corrupt func(t *testing.T, file []byte) []byte
}{
	{"none", func(_ *testing.T, f []byte) []byte { return f }},
	{"a byte of the newest meta page", func(_ *testing.T, f []byte) []byte {
		f[newestMeta(f)+pageHeaderSize+20] ^= 1
		return f
	}},
	{"newest meta page zeroed", func(_ *testing.T, f []byte) []byte {
		clear(f[newestMeta(f):][:pageSize])
		return f
	}},
	{"both meta pages zeroed", func(_ *testing.T, f []byte) []byte {
		clear(f[:2*pageSize])
		return f
	}},
	{"a bit of a value", func(t *testing.T, f []byte) []byte {
		f[lastValue(t, f)] ^= 1
		return f
	}},
	{"a leaf zeroed", func(t *testing.T, f []byte) []byte {
		clear(f[fullestLeaf(t, f):][:pageSize])
		return f
	}},
	{"second half of a leaf zeroed", func(t *testing.T, f []byte) []byte {
		clear(f[fullestLeaf(t, f)+pageSize/2:][:pageSize/2])
		return f
	}},
	{"truncated in the middle of a leaf", func(t *testing.T, f []byte) []byte { return f[:fullestLeaf(t, f)+pageSize/2] }},
	{"truncated to half", func(_ *testing.T, f []byte) []byte { return f[:len(f)/2] }},
	{"emptied", func(_ *testing.T, f []byte) []byte { return f[:0] }},
	{"removed", func(*testing.T, []byte) []byte { return nil }},
}

// The layout of bbolt's files.
const (
	pageSize       = 4096
	pageHeaderSize = 16
)

// newestMeta returns the offset of the meta page with the higher transaction ID.
func newestMeta(f []byte) int {
	tx := func(page int) uint64 { return binary.NativeEndian.Uint64(f[page*pageSize+pageHeaderSize+48:]) }
	if tx(1) > tx(0) {
		return pageSize
	}
	return 0
}

// fullestLeaf returns the offset of the leaf in use with the most data.
func fullestLeaf(t *testing.T, f []byte) int {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	if err := os.WriteFile(path, f, 0o600); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, PreLoadFreelist: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	best, most := 0, 0
	err = db.View(func(tx *bbolt.Tx) error {
		for id := 2; ; id++ {
			info, err := tx.Page(id)
			if info == nil || err != nil {
				return err
			}
			used := pageSize - strings.Count(string(f[id*pageSize:][:pageSize]), "\x00")
			if info.Type == "leaf" && used > most {
				best, most = id*pageSize, used
			}
		}
	})
	if err != nil || best == 0 {
		t.Fatalf("no leaf: %v", err)
	}
	return best
}

// lastValue returns the offset of a byte in the last value of the fullest leaf.
func lastValue(t *testing.T, f []byte) int {
	t.Helper()
	page := fullestLeaf(t, f)
	count := int(binary.NativeEndian.Uint16(f[page+10:]))
	element := page + pageHeaderSize + 16*(count-1)
	u32 := func(at int) int { return int(binary.NativeEndian.Uint32(f[at:])) }
	return element + u32(element+4) + u32(element+8) + u32(element+12)/2
}

// F10: one node's files are corrupted. It either reports the file or recovers from its peers, and
// never serves corrupt data. It can rejoin as a new node.
func TestDamagedFiles(t *testing.T) {
	const fault = "F10 damaged files"
	long(t)
	c := newCluster(t, loopback{}, 3)
	c.start()
	c.awaitMembers()
	const services, instances = 20, 400
	for i := range instances {
		in := c.history.NewInstance(i%services, true)
		if err := c.nodes[i%3].api.Register(in); err != nil {
			t.Fatal(err)
		}
	}
	checkComplete := func(n *node) error {
		all := 0
		for s := range services {
			list, err := n.api.List(s)
			if err != nil {
				return err
			}
			all += len(list)
		}
		if all != instances {
			return fmt.Errorf("%v lists %d of %d instances", n, all, instances)
		}
		return nil
	}
	for _, n := range c.nodes {
		proctest.Eventually(t, proctest.Timeout, "all instances are listed", func() error { return checkComplete(n) })
	}
	victim := c.nodes[1]
	data := filepath.Join(victim.spec.Home, "data")
	victim.stop()
	backup := filepath.Join(c.dir, "kept")
	if err := os.CopyFS(backup, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	rejected, recovered, wrong := 0, 0, 0
	for _, file := range []string{"nactor.db", "raft.db"} {
		for _, d := range corruptions {
			what := file + ": " + d.name
			restore(t, backup, data)
			corruptFile(t, filepath.Join(data, file), d.corrupt)
			victim.launch()
			switch err := victim.server.Ready(proctest.Timeout); {
			case err == nil:
				victim.markUp()
				recovered++
				if err := checkComplete(victim); err != nil {
					wrong++
					t.Errorf("%s: serves wrong data: %v", what, err)
				} else {
					t.Logf("%s: serves all data", what)
				}
				victim.stop()
			case victim.exited():
				rejected++
				code, output := victim.server.Wait(time.Second), victim.server.Output()+victim.tail("nacos.log", 4000)
				t.Logf("%s: exit code %d: %s", what, code, lastLines(victim.tail("nacos.log", 1500), 1))
				if code != exitData || !strings.Contains(output, file) || d.name == "none" {
					wrong++
					t.Errorf("%s: exit code %d, want %d and the name of the file in\n%s", what, code, exitData, output)
				}
			default:
				wrong++
				t.Errorf("%s: neither ready nor exited: %v\n%s", what, err, victim.tail("nacos.log", 2000))
				victim.server.Kill()
			}
		}
	}
	results.expect(t, wrong == 0, fault, "2 files × 11 mutations", fmt.Sprintf("%d rejected, %d recovered, %d wrong", rejected, recovered, wrong), "0 wrong")

	begin := time.Now()
	victim.launch("--replace-node")
	victim.awaitReady()
	c.awaitMembers()
	took := time.Since(begin)
	if err := checkComplete(victim); err != nil {
		t.Errorf("as a new node: %v", err)
	}
	results.within(t, fault, "--replace-node → ready with all data", 1, 15*time.Second, justEnded(took))
	c.expectWritable()
}

// exitData is the exit code for rejected data.
const exitData = 4

// exited reports whether the process has exited.
func (n *node) exited() bool {
	select {
	case <-n.server.Ended():
		return true
	default:
		return false
	}
}

// restore replaces a directory with its backup.
func restore(t *testing.T, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func corruptFile(t *testing.T, path string, corrupt func(*testing.T, []byte) []byte) {
	t.Helper()
	f, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f = corrupt(t, f)
	if f == nil {
		err = os.Remove(path)
	} else {
		err = os.WriteFile(path, f, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// expectWritable checks that each node accepts ephemeral and persistent registrations, and that all
// nodes list them.
func (c *cluster) expectWritable() {
	c.t.Helper()
	for i, n := range c.alive() {
		for _, persistent := range []bool{false, true} {
			in := c.history.NewInstance(i, persistent)
			if err := n.api.Register(in); err != nil {
				c.t.Errorf("%v: register, persistent %v: %v", n, persistent, err)
				continue
			}
			for _, other := range c.alive() {
				proctest.Eventually(c.t, proctest.Timeout, fmt.Sprintf("%v lists what %v accepted", other, n), func() error {
					list, err := other.api.List(i)
					for _, s := range list {
						if s.ID == in.ID {
							return nil
						}
					}
					return fmt.Errorf("%v %v", list, err)
				})
			}
		}
	}
}
