package file

import (
	"errors"
	"fmt"
	"os"
)

// Verify reads a whole database file before bbolt sees it, and checks the page structure, every
// checksum, and the record count and sum. It returns the file's identity. Errors: [ErrCorrupt],
// [ErrNewer], [ErrLocked].
func Verify(path string) (id *Identity, err error) { return VerifyFile(path, Buckets) }

// VerifyFile is like [Verify] for a database that has the expected buckets besides meta.
func VerifyFile(path string, expected [][]byte) (id *Identity, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open the database: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	// A writer holds an exclusive lock, and a file that is being written would look torn.
	if err := lock(f); err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("open the database: %w", err)
	}
	p, err := newPageReader(f, info.Size())
	if err != nil {
		return nil, err
	}
	buckets, err := p.buckets()
	if err != nil {
		return nil, err
	}
	h, err := readMetadata(p, buckets)
	if err != nil {
		return nil, err
	}
	if err := checkRecords(p, buckets, expected, h); err != nil {
		return nil, err
	}
	if err := p.checkFreelist(); err != nil {
		return nil, err
	}
	h.Torn = p.torn
	return &h.Identity, nil
}

// metadata is the content of the meta bucket.
type metadata struct {
	Identity
	count, sum uint64
}

// readMetadata reads the meta bucket. It comes first because a newer schema may change everything
// else.
func readMetadata(p *pageReader, buckets map[string][]byte) (h metadata, err error) {
	header, ok := buckets[string(BucketMeta)]
	if !ok {
		return h, Damaged("it has no bucket %s", BucketMeta)
	}
	m := map[string][]byte{}
	if err := p.each(header, func(key, value []byte) error {
		payload, err := Unseal(BucketMeta, key, value)
		m[string(key)] = payload
		return err
	}); err != nil {
		return h, err
	}
	if h.Schema, err = decodeUint64(keySchema, m[string(keySchema)]); err != nil {
		return h, err
	}
	if h.Schema > schema {
		return h, newerSchemaError(h.Schema)
	}
	h.Store = string(m[string(keyStore)])
	if err := h.Created.UnmarshalText(m[string(keyCreated)]); err != nil || h.Store == "" {
		return h, Damaged("its store id or creation time is missing")
	}
	if h.count, err = decodeUint64(keyCount, m[string(keyCount)]); err != nil {
		return h, err
	}
	h.sum, err = decodeUint64(keySum, m[string(keySum)])
	return h, err
}

func newerSchemaError(found uint64) error {
	return fmt.Errorf("%w: it has schema %d, this release supports schemas up to %d", ErrNewer, found, schema)
}

// checkRecords checks every record's checksum, and that no record is missing, extra or stale.
func checkRecords(p *pageReader, buckets map[string][]byte, expected [][]byte, h metadata) error {
	if len(buckets) != len(expected)+1 {
		return Damaged("it has %d buckets instead of %d", len(buckets), len(expected)+1)
	}
	var count, sum uint64
	var newer error // reported only if the sum matches; otherwise the record is corrupt
	for _, bucket := range expected {
		header, ok := buckets[string(bucket)]
		if !ok {
			return Damaged("bucket %s is missing", bucket)
		}
		if err := p.each(header, func(key, value []byte) error {
			_, err := Unseal(bucket, key, value)
			count++
			sum += Hash(bucket, key, value)
			if errors.Is(err, ErrNewer) {
				newer, err = err, nil
			}
			return err
		}); err != nil {
			return err
		}
	}
	if count != h.count {
		return Damaged("it holds %d records and should hold %d", count, h.count)
	}
	if sum != h.sum {
		return Damaged("the record hashes do not match the stored sum: some records are stale")
	}
	return newer
}
