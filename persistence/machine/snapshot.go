package machine

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	stdhash "hash"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/internal/sys/errno"
	"nactor/internal/sys/files"
	"nactor/persistence/entries"
	"nactor/persistence/file"
)

// A snapshot is a stream of the database's records, without its identity:
//
//	"nactor-snapshot\n"      16 bytes
//	1                        version, one byte
//	applied                  8 bytes big endian, the index of its last log entry
//	records, each            bucket, one byte; length, key; length, value; lengths are varints
//	0                        one byte, ends the records
//	count, sum               8 bytes big endian each, see [file.Ledger]
//	CRC-32C                  4 bytes big endian, of all preceding bytes
const (
	snapshotMagic   = "nactor-snapshot\n"
	snapshotVersion = 1
	RestoreFile     = file.DatabaseFile + ".restore"
	restoreGroup    = 4 << 20 // bytes of records per transaction
)

// writeSnapshot writes a snapshot of the state that tx sees.
func writeSnapshot(tx *bbolt.Tx, to io.Writer) error {
	sum := crc32.New(file.Castagnoli)
	w := bufio.NewWriterSize(io.MultiWriter(to, sum), 1<<16)
	at, err := readApplied(tx)
	if err != nil {
		return err
	}
	b := append([]byte(snapshotMagic), snapshotVersion)
	if _, err := w.Write(binary.BigEndian.AppendUint64(b, at.index)); err != nil {
		return err
	}
	for _, bucket := range file.Buckets {
		number := entries.BucketNumbers[string(bucket)]
		if err := tx.Bucket(bucket).ForEach(func(k, v []byte) error {
			if _, err := file.Unseal(bucket, k, v); err != nil { // do not spread corruption
				return err
			}
			b = entries.AppendBytes(entries.AppendBytes(append(b[:0], number), k), v)
			_, err := w.Write(b)
			return err
		}); err != nil {
			return err
		}
	}
	ledger, err := file.OpenLedger(tx)
	if err != nil {
		return err
	}
	b = binary.BigEndian.AppendUint64(append(b[:0], 0), ledger.Count)
	if _, err := w.Write(binary.BigEndian.AppendUint64(b, ledger.Sum)); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err = to.Write(sum.Sum(nil))
	return err
}

// snapshotApplied reads a snapshot's header and returns the index of its last log entry.
func snapshotApplied(from io.Reader) (uint64, error) {
	b := make([]byte, len(snapshotMagic)+1+8)
	if _, err := io.ReadFull(from, b); err != nil {
		return 0, file.Damaged("the snapshot is truncated: %w", err)
	}
	head, rest := string(b[:len(snapshotMagic)]), b[len(snapshotMagic):]
	if head != snapshotMagic || rest[0] == 0 {
		return 0, file.Damaged("the snapshot has an invalid header")
	}
	if rest[0] > snapshotVersion {
		return 0, fmt.Errorf("%w: the snapshot has version %d, this release supports version %d", file.ErrNewer, rest[0], snapshotVersion)
	}
	return binary.BigEndian.Uint64(rest[1:]), nil
}

// readSnapshot calls put for each record of a snapshot. The caller must discard the records if it
// returns an error. Errors: [persistence.ErrCorrupt], [persistence.ErrNewer].
func readSnapshot(from io.Reader, put func(bucket, key, value []byte) error) (count, sum uint64, err error) {
	r := &checksumReader{r: bufio.NewReaderSize(from, 1<<16), sum: crc32.New(file.Castagnoli)}
	if _, err := snapshotApplied(r); err != nil {
		return 0, 0, err
	}
	var newer error // reported only if the checksum matches; otherwise the record is corrupt
	for {
		number, err := r.ReadByte()
		if err != nil {
			return 0, 0, file.Damaged("the snapshot is truncated: %w", err)
		}
		if number == 0 {
			break
		}
		if int(number) >= len(entries.BucketsByNumber) {
			return 0, 0, file.Damaged("the snapshot has an unknown bucket %d", number)
		}
		bucket := entries.BucketsByNumber[number]
		key, err := r.field(bbolt.MaxKeySize)
		if err != nil {
			return 0, 0, err
		}
		value, err := r.field(entries.MaxSize + 64)
		if err != nil {
			return 0, 0, err
		}
		_, err = file.Unseal(bucket, key, value)
		if errors.Is(err, file.ErrNewer) {
			newer = err
			continue
		}
		if err != nil || len(key) == 0 {
			return 0, 0, file.Damaged("the snapshot has a corrupt record: %w", cmp.Or(err, errors.New("empty key")))
		}
		if err := put(bucket, key, value); err != nil {
			return 0, 0, err
		}
	}
	var tail [8 + 8 + 4]byte
	if _, err := io.ReadFull(r, tail[:16]); err != nil {
		return 0, 0, file.Damaged("the snapshot is truncated: %w", err)
	}
	want := r.sum.Sum32()
	if _, err := io.ReadFull(r, tail[16:]); err != nil {
		return 0, 0, file.Damaged("the snapshot is truncated: %w", err)
	}
	if binary.BigEndian.Uint32(tail[16:]) != want {
		return 0, 0, file.Damaged("the snapshot has a wrong checksum")
	}
	if _, err := r.r.ReadByte(); !errors.Is(err, io.EOF) {
		return 0, 0, file.Damaged("the snapshot has trailing data")
	}
	return binary.BigEndian.Uint64(tail[:]), binary.BigEndian.Uint64(tail[8:]), newer
}

// checksumReader computes the checksum of what is read through it.
type checksumReader struct {
	r   *bufio.Reader
	sum stdhash.Hash32
	one [1]byte
}

func (s *checksumReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.sum.Write(p[:n])
	return n, err
}

func (s *checksumReader) ReadByte() (byte, error) {
	_, err := io.ReadFull(s, s.one[:])
	return s.one[0], err
}

// field reads a length-prefixed byte string.
func (s *checksumReader) field(limit uint64) ([]byte, error) {
	n, err := binary.ReadUvarint(s)
	if err != nil || n > limit {
		return nil, file.Damaged("the snapshot has a field of %d bytes: %w", n, cmp.Or(err, errors.New("too large")))
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(s, b); err != nil {
		return nil, file.Damaged("the snapshot is truncated: %w", err)
	}
	return b, nil
}

// buildFromSnapshot builds a database from a snapshot under a temporary name, and returns its path.
// On success the database is verified and durable.
func (m *Machine) buildFromSnapshot(from io.Reader) (path string, err error) {
	path = filepath.Join(m.Dir, RestoreFile)
	if err := files.Remove(path); err != nil {
		return "", err
	}
	db, err := file.OpenWith(path, &bbolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return "", err
	}
	err = m.fillFromSnapshot(db, from)
	if err == nil {
		err = db.Sync()
	}
	if err = errors.Join(err, db.Close()); err == nil {
		_, err = file.Verify(path)
	}
	if errno.Is(err, syscall.ENOSPC, syscall.EDQUOT) { // another program was faster than CheckSpace
		err = fmt.Errorf("%w: %w", ErrNoRoom, err)
	}
	if err != nil {
		return "", errors.Join(err, os.Remove(path))
	}
	return path, nil
}

func (m *Machine) fillFromSnapshot(db *bbolt.DB, from io.Reader) error {
	if err := file.Update(db, func(tx *bbolt.Tx) error { return file.Initialize(tx, m.ID, file.Buckets) }); err != nil {
		return err
	}
	var group []file.Change
	size := 0
	flush := func() error {
		if m.CheckSpace != nil {
			if err := m.CheckSpace(int64(size)); err != nil {
				return fmt.Errorf("%w: %w", ErrNoRoom, err)
			}
		}
		err := file.Update(db, func(tx *bbolt.Tx) error {
			for _, bucket := range file.Buckets {
				tx.Bucket(bucket).FillPercent = 0.95 // the records are sorted, so the default would leave pages half empty
			}
			return file.Apply(tx, group)
		})
		group, size = group[:0], 0
		return err
	}
	count, sum, err := readSnapshot(from, func(bucket, key, value []byte) error {
		payload, err := file.Unseal(bucket, key, value)
		if err != nil {
			return err
		}
		group = append(group, file.Change{Bucket: bucket, Key: key, Payload: payload})
		size += len(key) + len(value)
		if size < restoreGroup {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	if err := flush(); err != nil {
		return err
	}
	return db.View(func(tx *bbolt.Tx) error {
		ledger, err := file.OpenLedger(tx)
		if err == nil && (ledger.Count != count || ledger.Sum != sum) {
			err = file.Damaged("the snapshot does not match its record count or sum: it has %d records and should have %d",
				ledger.Count, count)
		}
		return err
	})
}

// snapshot is a point-in-time view of the database. It holds a read transaction, which does not
// block the writer as long as the file fits in the mapping.
type snapshot struct {
	tx       *bbolt.Tx
	released chan struct{}
}

// Persist implements [raft.FSMSnapshot].
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := writeSnapshot(s.tx, sink); err != nil {
		return errors.Join(fmt.Errorf("write a snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// Release implements [raft.FSMSnapshot].
func (s *snapshot) Release() {
	_ = s.tx.Rollback() // read-only: nothing to lose
	close(s.released)
}
