package file

import (
	"encoding/binary"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
)

// metaPage is a decoded bbolt meta page.
type metaPage struct {
	pageSize uint32
	root     uint64 // page of the root bucket
	freelist uint64
	high     uint64 // high water mark: the first unused page
	tx       uint64
}

// newestMeta returns the meta page of the last transaction. bbolt alternates between the two, so a
// power cut may tear the one being written. That transaction was never acknowledged, so the other
// page is used. If both are intact, they must be one transaction apart; otherwise a write was lost.
func newestMeta(r io.ReaderAt) (newest metaPage, torn bool, err error) {
	m0, err0 := readMeta(r, 0, 0)
	m1, err1 := readMeta(r, 1, m0.pageSize)
	for size := uint32(1024); err0 != nil && err1 != nil && size <= 1<<16; size *= 2 {
		m1, err1 = readMeta(r, 1, size) // page 0 is damaged, so guess the page size
	}
	switch {
	case err0 != nil && err1 != nil:
		return m0, false, err0
	case err0 != nil:
		return m1, true, nil
	case err1 != nil:
		return m0, true, nil
	case m0.tx%2 != 0 || m1.tx%2 != 1 || max(m0.tx, m1.tx)-min(m0.tx, m1.tx) != 1:
		return m0, false, Damaged("meta pages of transactions %d and %d are not consecutive", m0.tx, m1.tx)
	case m1.tx > m0.tx:
		return m1, false, nil
	}
	return m0, false, nil
}

func readMeta(r io.ReaderAt, page int64, pageSize uint32) (metaPage, error) {
	// Fields and their sizes in bytes: magic 4, version 4, page size 4, flags 4, root page 8, root
	// sequence 8, freelist 8, high water mark 8, transaction 8, FNV-1a of the preceding fields 8.
	const magic, version, sum, size = 0xED0CDAED, 2, 56, 64
	b := make([]byte, pageHeader+size)
	if _, err := r.ReadAt(b, page*int64(pageSize)); err != nil {
		return metaPage{}, Damaged("meta page %d is missing: %w", page, err)
	}
	m := b[pageHeader:]
	h := fnv.New64a()
	h.Write(m[:sum])
	out := metaPage{u32(m[8:]), u64(m[16:]), u64(m[32:]), u64(m[40:]), u64(m[48:])}
	switch {
	case u32(m) != magic || u32(m[4:]) != version || u64(m[sum:]) != h.Sum64():
		return metaPage{}, Damaged("meta page %d has a wrong checksum", page)
	case u64(b) != uint64(page) || u16(b[8:]) != metaFlag:
		return metaPage{}, Damaged("meta page %d has a wrong header", page)
	case out.pageSize < 1024 || out.pageSize > 1<<24 || out.pageSize&(out.pageSize-1) != 0:
		return metaPage{}, Damaged("invalid page size %d", out.pageSize)
	case pageSize != 0 && out.pageSize != pageSize:
		return metaPage{}, Damaged("meta pages disagree on the page size")
	}
	return out, nil
}

// Page fields are in native byte order.
func u16(b []byte) uint16 { return binary.NativeEndian.Uint16(b) }
func u32(b []byte) uint32 { return binary.NativeEndian.Uint32(b) }
func u64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }

// Transactions returns how many transactions were written to the database in dir, which may be in use.
func Transactions(dir string) (uint64, error) {
	f, err := os.Open(filepath.Join(dir, DatabaseFile))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	newest, _, err := newestMeta(f)
	return newest.tx, err
}
