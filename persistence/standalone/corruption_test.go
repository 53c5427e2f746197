package standalone

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/file"
	"nactor/persistence/file/filetest"
	"nactor/persistence/storetest"
	"nactor/test/harness/randtest"
	"nactor/test/harness/tier"
)

// sample creates a store with enough records for a tree of several levels. It returns the final
// file, and a copy taken halfway.
func sample(t testing.TB, dir string) (final, halfway []byte) {
	t.Helper()
	read := func() []byte {
		f, err := os.ReadFile(filepath.Join(dir, file.DatabaseFile))
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	b := open(t, dir)
	for round := range 10 {
		var batch []naming.Record
		for i := range 50 {
			batch = append(batch, storetest.Instance(storetest.Key, round*50+i))
		}
		storetest.MustCommit(t, b, append(batch, storetest.Service(storetest.Key, round), storetest.Override(storetest.Key, round))...)
		if round == 5 {
			halfway = read()
		}
	}
	closeStore(t, b)
	return read(), halfway
}

// Every kind of damage is detected and reported, and the file is left untouched. bbolt alone would
// open most of these files or crash the process.
func TestDamageIsDetected(t *testing.T) {
	for name, damage := range map[string]func(t *testing.T, f []byte) []byte{
		"both meta pages zeroed": func(_ *testing.T, f []byte) []byte {
			clear(f[:2*filetest.PageSize])
			return f
		},
		"a bit of a value": func(t *testing.T, f []byte) []byte {
			at := filetest.FullLeaf(t, f)
			f[at+filetest.PageSize/2] ^= 1
			return f
		},
		"a leaf zeroed": func(t *testing.T, f []byte) []byte {
			at := filetest.FullLeaf(t, f)
			clear(f[at : at+filetest.PageSize])
			return f
		},
		"second half of a leaf zeroed": func(t *testing.T, f []byte) []byte {
			at := filetest.FullLeaf(t, f)
			clear(f[at+filetest.PageSize/2 : at+filetest.PageSize])
			return f
		},
		"a lower key in a branch": func(t *testing.T, f []byte) []byte {
			// Still in order, so searches work; only a write would go wrong.
			element := filetest.UsedPage(t, f, filetest.BranchPage) + filetest.PageHeader
			f[element+4]-- // the size of its key
			return f
		},
		"a reference to a missing page": func(t *testing.T, f []byte) []byte {
			f[filetest.UsedPage(t, f, filetest.BranchPage)+filetest.PageHeader+8+7] = 0x40
			return f
		},
		"a cycle": func(t *testing.T, f []byte) []byte {
			at := filetest.UsedPage(t, f, filetest.BranchPage)
			binary.NativeEndian.PutUint64(f[at+filetest.PageHeader+8:], uint64(at/filetest.PageSize))
			return f
		},
		"a branch key too high": func(t *testing.T, f []byte) []byte {
			key, first, _ := filetest.BranchKey(t, f)
			copy(key, first)
			key[len(key)-1]++ // searches for the first key of a page now go to the page before
			return f
		},
		"a branch key too low": func(t *testing.T, f []byte) []byte {
			key, _, last := filetest.BranchKey(t, f)
			copy(key, last) // searches for the last key of a page now go to the page after
			return f
		},
		"a page that is larger than the file": func(t *testing.T, f []byte) []byte {
			f[filetest.FullLeaf(t, f)+15] = 0x7f
			return f
		},
		"file truncated by half":     func(_ *testing.T, f []byte) []byte { return f[:len(f)/2] },
		"file truncated to one page": func(_ *testing.T, f []byte) []byte { return f[:filetest.PageSize] },
		"text instead of a database": func(*testing.T, []byte) []byte { return []byte("hello") },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			f, _ := sample(t, dir)
			if err := os.WriteFile(filepath.Join(dir, file.DatabaseFile), damage(t, f), 0o600); err != nil {
				t.Fatal(err)
			}
			msg := mustFailToOpen(t, dir, persistence.ErrCorrupt)
			t.Log(msg)
			if name == "a bit of a value" && !strings.Contains(msg, "record instances/") {
				t.Error("the record is not named")
			}
		})
	}
	t.Run("none", func(t *testing.T) {
		dir := t.TempDir()
		sample(t, dir)
		if got := len(storetest.ServicesOf(t, open(t, dir))[storetest.Key].Instances); got != 500 {
			t.Errorf("%d instances", got)
		}
	})
}

// A power cut tears at most the meta page that is being written. The other one has all that was
// acknowledged before.
func TestTornMetaPage(t *testing.T) {
	for _, c := range []struct {
		name   string
		newest bool
		tear   func(page []byte)
		want   int // instances
	}{
		{"newest, a byte", true, func(page []byte) { page[16+20] ^= 1 }, 450},
		{"newest, all", true, func(page []byte) { clear(page) }, 450},
		{"older, a byte", false, func(page []byte) { page[16+20] ^= 1 }, 500},
		{"older, all", false, func(page []byte) { clear(page) }, 500},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			f, _ := sample(t, dir)
			at := filetest.MetaOffset(f)
			if !c.newest {
				at = filetest.PageSize - at
			}
			c.tear(f[at : at+filetest.PageSize])
			if err := os.WriteFile(filepath.Join(dir, file.DatabaseFile), f, 0o600); err != nil {
				t.Fatal(err)
			}
			var log bytes.Buffer
			b, err := Open(Options{Dir: dir, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			if got := len(storetest.ServicesOf(t, b)[storetest.Key].Instances); got != c.want {
				t.Errorf("%d instances, want %d", got, c.want)
			}
			if !strings.Contains(log.String(), "torn") {
				t.Errorf("the torn page was not logged: %s", &log)
			}
			storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 1000))
			closeStore(t, b)
			if got := len(storetest.ServicesOf(t, open(t, dir))[storetest.Key].Instances); got != c.want+1 {
				t.Errorf("%d instances after one more was written, want %d", got, c.want+1)
			}
		})
	}
}

// checkRejectedOrIntact checks that a damaged file is either rejected, or serves exactly the
// expected data and keeps working.
func checkRejectedOrIntact(t *testing.T, dir, what string, f []byte, want map[naming.Key]naming.Saved) (opened bool) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, file.DatabaseFile), f, 0o600); err != nil {
		t.Fatal(err)
	}
	b, err := Open(Options{Dir: dir})
	if err != nil {
		return false
	}
	got := storetest.ServicesOf(t, b)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: serves wrong data", what)
	}
	if err := storetest.Commit(b, storetest.Instance(storetest.Key, 1000), naming.Record{Kind: naming.RecordInstance, Key: storetest.Key, Addr: storetest.Instance(storetest.Key, 1000).Addr, Delete: true}); err != nil {
		t.Errorf("%s: %v", what, err)
	}
	closeStore(t, b)
	if b, err = Open(Options{Dir: dir}); err != nil {
		t.Errorf("%s: after a write: %v", what, err)
		return true
	}
	closeStore(t, b)
	return true
}

// bbolt overwrites the pages in the freelist. This store writes no freelist, but a tool may have.
func TestCorruptFreelist(t *testing.T) {
	dir := t.TempDir()
	sample(t, dir)
	tamper(t, dir, func(*bbolt.Tx) error { return nil })
	path := filepath.Join(dir, file.DatabaseFile)
	f, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := int(binary.NativeEndian.Uint64(f[filetest.MetaOffset(f)+filetest.PageHeader+32:])) * filetest.PageSize
	if binary.NativeEndian.Uint16(f[at+8:]) != filetest.FreelistPage || binary.NativeEndian.Uint16(f[at+10:]) == 0 {
		t.Fatal("the file has no freelist")
	}
	for name, damage := range map[string]func(page []byte){
		"a used page": func(page []byte) {
			binary.NativeEndian.PutUint64(page[16:], uint64(filetest.FullLeaf(t, f)/filetest.PageSize))
		},
		"a page twice":  func(page []byte) { copy(page[16:24], page[24:32]) },
		"a meta page":   func(page []byte) { clear(page[16:24]) },
		"no such page":  func(page []byte) { page[23] = 1 },
		"too many":      func(page []byte) { binary.NativeEndian.PutUint16(page[10:], 600) },
		"another kind":  func(page []byte) { page[8] = filetest.LeafPage },
		"larger counts": func(page []byte) { page[10], page[11], page[23] = 0xff, 0xff, 0x7f },
	} {
		t.Run(name, func(t *testing.T) {
			g := append([]byte(nil), f...)
			damage(g[at : at+filetest.PageSize])
			if err := os.WriteFile(path, g, 0o600); err != nil {
				t.Fatal(err)
			}
			t.Log(mustFailToOpen(t, dir, persistence.ErrCorrupt))
		})
	}
}

// One bit is flipped, anywhere in the pages in use.
func TestBitFlips(t *testing.T) {
	dir := t.TempDir()
	f, _ := sample(t, dir)
	b := open(t, dir)
	want := storetest.ServicesOf(t, b)
	closeStore(t, b)
	n, rejected := 400, 0
	if !tier.IsFull {
		n = 50
	}
	used := filetest.UsedPages(t, f)[2:] // TestTornMetaPage covers the meta pages
	rng := randtest.New(t)
	for range n {
		at, bit := used[rng.IntN(len(used))]*filetest.PageSize+rng.IntN(filetest.PageSize), rng.IntN(8)
		f[at] ^= 1 << bit
		if !checkRejectedOrIntact(t, dir, "bit", f, want) {
			rejected++
		}
		if f[at] ^= 1 << bit; t.Failed() {
			t.Fatalf("bit %d of byte %d", bit, at)
		}
	}
	t.Logf("%d of %d were rejected, the others were in unused bytes", rejected, n)
}

// Whole pages are zeroed, stale (a lost write) or misplaced.
func TestCorruptPages(t *testing.T) {
	dir := t.TempDir()
	f, halfway := sample(t, dir)
	b := open(t, dir)
	want := storetest.ServicesOf(t, b)
	closeStore(t, b)
	rejected := 0
	try := func(what string, page int, content []byte) {
		g := append([]byte(nil), f...)
		copy(g[page*filetest.PageSize:(page+1)*filetest.PageSize], content)
		if !checkRejectedOrIntact(t, dir, what, g, want) {
			rejected++
		}
		if t.Failed() {
			t.Fatalf("page %d", page)
		}
	}
	pages := min(len(f), len(halfway)) / filetest.PageSize
	for page := 2; page < pages; page++ { // TestTornMetaPage covers the first two
		try("lost page", page, make([]byte, filetest.PageSize))
		try("old page", page, halfway[page*filetest.PageSize:(page+1)*filetest.PageSize])
		other := max(2, (page+1)%pages)
		try("misplaced page", page, f[other*filetest.PageSize:(other+1)*filetest.PageSize])
	}
	t.Logf("%d of %d were rejected, the others were in unused parts", rejected, 3*(pages-2))
	if rejected == 0 {
		t.Error("nothing was rejected")
	}
}

// tamper changes the database through bbolt, so the pages stay valid but the content does not.
func tamper(t *testing.T, dir string, change func(tx *bbolt.Tx) error) {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(dir, file.DatabaseFile), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Update(change); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestTamperedContentIsDetected(t *testing.T) {
	for name, c := range map[string]struct {
		change func(tx *bbolt.Tx) error
		want   error
	}{
		"nothing": {func(*bbolt.Tx) error { return nil }, nil}, // also covers a file with a freelist
		"record removed": {func(tx *bbolt.Tx) error {
			k, _ := tx.Bucket(file.BucketInstances).Cursor().First()
			return tx.Bucket(file.BucketInstances).Delete(k)
		}, persistence.ErrCorrupt},
		"record moved to another key": {func(tx *bbolt.Tx) error {
			b := tx.Bucket(file.BucketInstances)
			k, v := b.Cursor().First()
			if err := b.Put(append(append([]byte(nil), k...), '1'), v); err != nil {
				return err
			}
			return b.Delete(k)
		}, persistence.ErrCorrupt},
		"record replaced by a valid one": {func(tx *bbolt.Tx) error {
			b := tx.Bucket(file.BucketInstances)
			k, _ := b.Cursor().First()
			return b.Put(k, file.Seal(file.BucketInstances, k, []byte("{}")))
		}, persistence.ErrCorrupt},
		"bucket removed": {func(tx *bbolt.Tx) error { return tx.DeleteBucket(file.BucketOverrides) }, persistence.ErrCorrupt},
		"bucket added": {func(tx *bbolt.Tx) error {
			_, err := tx.CreateBucket([]byte("other"))
			return err
		}, persistence.ErrCorrupt},
		"no schema":  {func(tx *bbolt.Tx) error { return tx.Bucket(file.BucketMeta).Delete([]byte("schema")) }, persistence.ErrCorrupt},
		"no meta":    {func(tx *bbolt.Tx) error { return tx.DeleteBucket(file.BucketMeta) }, persistence.ErrCorrupt},
		"no store":   {func(tx *bbolt.Tx) error { return tx.Bucket(file.BucketMeta).Delete([]byte("store")) }, persistence.ErrCorrupt},
		"no created": {func(tx *bbolt.Tx) error { return tx.Bucket(file.BucketMeta).Delete([]byte("created")) }, persistence.ErrCorrupt},
		"no count":   {func(tx *bbolt.Tx) error { return tx.Bucket(file.BucketMeta).Delete([]byte("count")) }, persistence.ErrCorrupt},
		"short sum":  {func(tx *bbolt.Tx) error { return filetest.PutMeta(tx, []byte("sum"), nil) }, persistence.ErrCorrupt},
		"newer schema": {func(tx *bbolt.Tx) error {
			// A newer schema may change everything else.
			if err := tx.DeleteBucket(file.BucketOverrides); err != nil {
				return err
			}
			return filetest.PutMeta(tx, []byte("schema"), binary.BigEndian.AppendUint64(nil, 99))
		}, persistence.ErrNewer},
		"newer record": {func(tx *bbolt.Tx) error {
			return filetest.NewerRecord(tx, file.BucketServices, []byte(storetest.Key.String()), file.RecordVersion+1)
		}, persistence.ErrNewer},
		"bit flipped in a record's version": {func(tx *bbolt.Tx) error {
			b := tx.Bucket(file.BucketServices)
			v := bytes.Clone(b.Get([]byte(storetest.Key.String())))
			v[0] |= 2
			return b.Put([]byte(storetest.Key.String()), v)
		}, persistence.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			sample(t, dir)
			tamper(t, dir, c.change)
			if c.want == nil {
				storetest.MustCommit(t, open(t, dir), storetest.Instance(storetest.Key, 1))
				return
			}
			t.Log(mustFailToOpen(t, dir, c.want))
		})
	}
}
