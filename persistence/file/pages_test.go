package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/test/harness/randtest"
)

const pageSize = 4096

// sample returns a database with a tree of several levels.
func sample(t testing.TB) []byte {
	t.Helper()
	dir := t.TempDir()
	if err := create(dir); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, DatabaseFile)
	db, err := Open(path, nil)
	if err != nil {
		t.Fatal(err)
	}
	var changes []Change
	for i := range 500 {
		changes = append(changes, Change{BucketInstances, fmt.Appendf(nil, "key %d", i), make([]byte, 100)})
	}
	if err := Update(db, func(tx *bbolt.Tx) error { return Apply(tx, changes) }); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Verify(path); err != nil {
		t.Error(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The checks are stricter than bbolt's own, so they must hold for every tree that bbolt writes,
// through splits, merges and deletions of first keys.
func TestVerifyAcceptsRewrittenTrees(t *testing.T) {
	dir := t.TempDir()
	if err := create(dir); err != nil {
		t.Fatal(err)
	}
	path, rng := filepath.Join(dir, DatabaseFile), randtest.New(t)
	for round := range 60 {
		var changes []Change
		for range 3 {
			from, value := rng.IntN(2000), make([]byte, 1+rng.IntN(600))
			if rng.IntN(2) == 0 {
				value = nil // deletes
			}
			for i := range rng.IntN(500) {
				// Long keys make a deep tree.
				changes = append(changes, Change{BucketInstances, fmt.Appendf(nil, "%0200d", from+i), value})
			}
		}
		db, err := Open(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(Update(db, func(tx *bbolt.Tx) error { return Apply(tx, changes) }), db.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := Verify(path); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
}

type readerAt []byte

func (r readerAt) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || off+int64(len(p)) > int64(len(r)) {
		return 0, os.ErrInvalid
	}
	return copy(p, r[off:]), nil
}

// Any bytes either parse or cause an error: no panic, no fault, no endless loop.
func FuzzPages(f *testing.F) {
	sample := sample(f)
	f.Add(0, []byte{})
	f.Add(2*pageSize, []byte{1, 2, 3})
	f.Fuzz(func(t *testing.T, at int, patch []byte) {
		g := append([]byte(nil), sample...)
		if at < 2*pageSize || at >= len(g) {
			return // damage to a meta page would just fail its checksum
		}
		copy(g[at:], patch)
		p, err := newPageReader(readerAt(g), int64(len(g)))
		if err != nil {
			t.Fatal(err)
		}
		buckets, err := p.buckets()
		if err != nil {
			return
		}
		for _, header := range buckets {
			_ = p.each(header, func([]byte, []byte) error { return nil })
		}
		_ = p.checkFreelist()
	})
}
