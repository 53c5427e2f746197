// Package filetest locates pages and keys in a database file, for tests that corrupt it.
package filetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/persistence/file"
)

// The layout of bbolt's pages.
const (
	PageSize     = 4096
	PageHeader   = 16 // flags are at 8, the count at 10
	elementSize  = 16
	BranchPage   = 0x01
	LeafPage     = 0x02
	FreelistPage = 0x10
)

func u16(b []byte) uint16 { return binary.NativeEndian.Uint16(b) }
func u32(b []byte) uint32 { return binary.NativeEndian.Uint32(b) }
func u64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }

// MetaOffset returns the offset of the meta page with the larger transaction id.
func MetaOffset(f []byte) int {
	tx := func(n int) uint64 { return binary.NativeEndian.Uint64(f[n*PageSize+16+48:]) }
	if tx(1) > tx(0) {
		return PageSize
	}
	return 0
}

// FullLeaf returns the offset of the leaf page in use with the most data.
func FullLeaf(t testing.TB, f []byte) int { return UsedPage(t, f, LeafPage) }

// UsedPage returns the offset of the fullest page of a kind.
func UsedPage(t testing.TB, f []byte, kind uint16) int {
	t.Helper()
	best, most := 0, 0
	for _, id := range UsedPages(t, f) {
		page := f[id*PageSize : (id+1)*PageSize]
		if n := len(bytes.TrimRight(page, "\x00")); n > most && u16(page[8:]) == kind {
			best, most = id*PageSize, n
		}
	}
	if most <= PageSize/2 && kind == LeafPage || most == 0 {
		t.Fatalf("the fullest page of kind %d has %d bytes", kind, most)
	}
	return best
}

// UsedPages returns the numbers of the pages that are in use.
func UsedPages(t testing.TB, f []byte) []int {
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
	var used []int
	if err := db.View(func(tx *bbolt.Tx) error {
		for id := 0; ; id++ {
			p, err := tx.Page(id)
			if p == nil || err != nil {
				return err
			}
			if p.Type != "free" {
				for i := range p.OverflowCount + 1 {
					used = append(used, id+i)
				}
				id += p.OverflowCount
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
	return used
}

// BranchKey returns a key of a branch page, the first key of the leaf that it points to, and the
// last key of the preceding leaf. All have the same length.
func BranchKey(t testing.TB, f []byte) (key, first, last []byte) {
	t.Helper()
	branch := f[UsedPage(t, f, BranchPage):][:PageSize]
	count := int(u16(branch[10:]))
	at := func(i int) (key, leaf []byte) {
		e := PageHeader + i*elementSize
		pos := e + int(u32(branch[e:]))
		return branch[pos : pos+int(u32(branch[e+4:]))], f[int(u64(branch[e+8:]))*PageSize:][:PageSize]
	}
	keys := func(leaf []byte) (keys [][]byte) {
		for i := range int(u16(leaf[10:])) {
			e := PageHeader + i*elementSize
			pos := e + int(u32(leaf[e+4:]))
			keys = append(keys, leaf[pos:pos+int(u32(leaf[e+8:]))])
		}
		return keys
	}
	for i := 1; i < count; i++ {
		key, leaf := at(i)
		_, before := at(i - 1)
		first, last := keys(leaf)[0], keys(before)[int(u16(before[10:]))-1]
		if len(key) == len(first) && len(key) == len(last) {
			return key, first, last
		}
	}
	t.Fatal("no such key")
	return nil, nil, nil
}

// NewerRecord rewrites a record with a later version, as a later release would.
func NewerRecord(tx *bbolt.Tx, bucket, key []byte, version byte) error {
	l, err := file.OpenLedger(tx)
	if err != nil {
		return err
	}
	l.Subtract(bucket, key)
	value := append([]byte{version}, "of another make"...)
	l.Count++
	l.Sum += file.Hash(bucket, key, value)
	return errors.Join(tx.Bucket(bucket).Put(key, value), l.Close())
}

// PutMeta writes a value to the meta bucket.
func PutMeta(tx *bbolt.Tx, key, payload []byte) error {
	return tx.Bucket(file.BucketMeta).Put(key, file.Seal(file.BucketMeta, key, payload))
}

// HalfFullLeaf returns the offset of a leaf page of the log that is more than half full.
func HalfFullLeaf(t testing.TB, f []byte) int {
	t.Helper()
	for _, id := range UsedPages(t, f) {
		page := f[id*PageSize:][:PageSize]
		if u16(page[8:]) != LeafPage || u32(page[12:]) != 0 || u16(page[10:]) == 0 {
			continue
		}
		e := PageHeader + (int(u16(page[10:]))-1)*elementSize
		if end := e + int(u32(page[e+4:])+u32(page[e+8:])+u32(page[e+12:])); end > PageSize*5/8 && end <= PageSize {
			return id * PageSize
		}
	}
	t.Fatal("no such page")
	return 0
}
