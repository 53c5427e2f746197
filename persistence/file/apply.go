package file

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"
)

// Change is a put or delete of one record, ready to be applied.
type Change struct {
	Bucket, Key []byte
	Payload     []byte // nil deletes the record
}

// size estimates the disk space that a change needs: its leaf page and the branch pages above it.
func (c Change) size() int64 { return int64(2*4096 + len(c.Key) + len(c.Payload)) }

// Batch is a set of changes that are applied atomically if all its preconditions hold.
type Batch struct {
	Changes []Change
	Expects []Expect
}

// Expect is a compare-and-set precondition: the state of a record that a batch was computed from.
type Expect struct {
	Bucket, Key []byte
	Sum         uint64 // [Hash] of the stored value; 0 if the record does not exist
}

func (b Batch) Size() (n int64) {
	for _, c := range b.Changes {
		n += c.size()
	}
	return n
}

// Expectation returns a precondition that a record still has its current value.
func Expectation(tx *bbolt.Tx, bucket, key []byte) Expect {
	return ExpectationOf(bucket, key, tx.Bucket(bucket).Get(key))
}

// ExpectationOf is like [Expectation] for a value that was already read, nil for a missing record.
func ExpectationOf(bucket, key, value []byte) Expect {
	e := Expect{Bucket: bucket, Key: key}
	if value != nil {
		e.Sum = Hash(bucket, key, value)
	}
	return e
}

func (e Expect) holds(tx *bbolt.Tx) bool { return Expectation(tx, e.Bucket, e.Key).Sum == e.Sum }

// Apply applies changes within a transaction. It is deterministic, so that a replicated log can
// apply the same changes on each node.
func Apply(tx *bbolt.Tx, changes []Change) error {
	l, err := OpenLedger(tx)
	if err != nil {
		return err
	}
	if _, err := l.Apply(Batch{Changes: changes}); err != nil {
		return err
	}
	return l.Close()
}

// ApplyBatches is like [Apply] for several batches, and also adds the spacers. It returns one result
// per batch: nil if the batch was applied, or [ErrConflict].
func ApplyBatches(tx *bbolt.Tx, batches []Batch) (results []error, err error) {
	l, err := OpenLedger(tx)
	if err != nil {
		return nil, err
	}
	results = make([]error, len(batches))
	for i, b := range batches {
		if results[i], err = l.Apply(b); err != nil {
			return nil, err
		}
	}
	if err := l.putSpacersIfNeeded(); err != nil {
		return nil, err
	}
	return results, l.Close()
}

// Apply applies a batch unless one of its preconditions fails.
func (l *Ledger) Apply(b Batch) (conflict, err error) {
	for _, e := range b.Expects {
		if !e.holds(l.Tx) {
			return fmt.Errorf("%s/%q: %w", e.Bucket, e.Key, ErrConflict), nil
		}
	}
	for _, c := range b.Changes {
		if c.Payload == nil {
			err = l.Delete(c.Bucket, c.Key)
		} else {
			err = l.Put(c.Bucket, c.Key, c.Payload)
		}
		if err != nil {
			return nil, fmt.Errorf("write %s/%q: %w", c.Bucket, c.Key, err)
		}
	}
	return nil, nil
}

// Ledger tracks the record count and the sum of the record hashes during a write transaction. Close
// stores both in the meta bucket.
type Ledger struct {
	Tx         *bbolt.Tx
	Count, Sum uint64
}

func OpenLedger(tx *bbolt.Tx) (*Ledger, error) {
	count, err := readMetaUint64(tx, keyCount)
	if err != nil {
		return nil, err
	}
	sum, err := readMetaUint64(tx, keySum)
	if err != nil {
		return nil, err
	}
	return &Ledger{tx, count, sum}, nil
}

func (l *Ledger) Close() error {
	if err := putMeta(l.Tx, keyCount, binary.BigEndian.AppendUint64(nil, l.Count)); err != nil {
		return err
	}
	return putMeta(l.Tx, keySum, binary.BigEndian.AppendUint64(nil, l.Sum))
}

// Subtract removes the record under key, if any, from the count and the sum. It does not delete it.
func (l *Ledger) Subtract(bucket, key []byte) {
	if old := l.Tx.Bucket(bucket).Get(key); old != nil {
		l.Count--
		l.Sum -= Hash(bucket, key, old)
	}
}

func (l *Ledger) Put(bucket, key, payload []byte) error {
	l.Subtract(bucket, key)
	value := Seal(bucket, key, payload)
	l.Count++
	l.Sum += Hash(bucket, key, value)
	return l.Tx.Bucket(bucket).Put(key, value)
}

func (l *Ledger) Delete(bucket, key []byte) error {
	l.Subtract(bucket, key)
	return l.Tx.Bucket(bucket).Delete(key)
}

func putMeta(tx *bbolt.Tx, key, payload []byte) error {
	if err := tx.Bucket(BucketMeta).Put(key, Seal(BucketMeta, key, payload)); err != nil {
		return fmt.Errorf("write %s/%s: %w", BucketMeta, key, err)
	}
	return nil
}

func readMetaUint64(tx *bbolt.Tx, key []byte) (uint64, error) {
	payload, err := Unseal(BucketMeta, key, tx.Bucket(BucketMeta).Get(key))
	if err != nil {
		return 0, err
	}
	return decodeUint64(key, payload)
}

// decodeUint64 decodes a number from the meta bucket.
func decodeUint64(key, payload []byte) (uint64, error) {
	if len(payload) != 8 {
		return 0, Damaged("%s/%s is %d bytes long instead of 8", BucketMeta, key, len(payload))
	}
	return binary.BigEndian.Uint64(payload), nil
}
