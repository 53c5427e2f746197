package records

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// RevisionPrefix is the key prefix of all revisions in the settings bucket.
const RevisionPrefix = "revision/"

const serviceRevisionPrefix = RevisionPrefix + "service/"

// The payload of a [naming.Revision] is rewritten by every commit, so it is binary, big endian:
//
//	ID          8 bytes time, 4 bytes node
//	floor       8 bytes
//	receipts    each 8 bytes time, 4 bytes node, 1 byte: 1 if OK
const (
	versionSize  = 8 + 4
	revisionHead = versionSize + 8
	receiptSize  = versionSize + 1
)

func revisionKey(slot int) []byte {
	return strconv.AppendInt([]byte(serviceRevisionPrefix), int64(slot), 10)
}

func isRevision(c file.Change) bool {
	return bytes.HasPrefix(c.Key, []byte(serviceRevisionPrefix)) && bytes.Equal(c.Bucket, file.BucketSettings)
}

func appendVersion(b []byte, v naming.Version) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, v.Time), v.Node)
}

func readVersion(b []byte) naming.Version {
	return naming.Version{Time: binary.BigEndian.Uint64(b), Node: binary.BigEndian.Uint32(b[8:])}
}

func revisionChange(r *naming.Revision) file.Change {
	b := make([]byte, 0, revisionHead+len(r.Receipts)*receiptSize)
	b = binary.BigEndian.AppendUint64(appendVersion(b, r.ID), r.Floor)
	for _, receipt := range r.Receipts {
		ok := byte(0)
		if receipt.OK {
			ok = 1
		}
		b = append(appendVersion(b, receipt.Command), ok)
	}
	return file.Change{Bucket: file.BucketSettings, Key: revisionKey(r.Slot), Payload: b}
}

func decodeRevision(key, payload []byte) (*naming.Revision, error) {
	slot, err := strconv.Atoi(string(key[len(serviceRevisionPrefix):]))
	validSlot := err == nil && slot >= 0 && slot < naming.RevisionSlots
	validSize := len(payload) >= revisionHead && (len(payload)-revisionHead)%receiptSize == 0
	if !validSlot || !validSize {
		return nil, file.Damaged("record %s/%q of %d bytes is not a revision", file.BucketSettings, key, len(payload))
	}
	r := &naming.Revision{Slot: slot, ID: readVersion(payload), Floor: binary.BigEndian.Uint64(payload[versionSize:])}
	if n := (len(payload) - revisionHead) / receiptSize; n > 0 {
		r.Receipts = make([]naming.Receipt, n)
	}
	for i := range r.Receipts {
		b := payload[revisionHead+i*receiptSize:]
		r.Receipts[i] = naming.Receipt{Command: readVersion(b), OK: b[versionSize] == 1}
	}
	return r, nil
}

// readRevision decodes a stored value. It returns nil if value is nil.
func readRevision(key, value []byte) (*naming.Revision, error) {
	if value == nil {
		return nil, nil
	}
	payload, err := file.Unseal(file.BucketSettings, key, value)
	if err != nil {
		return nil, err
	}
	return decodeRevision(key, payload)
}

// Revisions returns the revisions of all services.
func Revisions(view viewer) (all []naming.Record, err error) {
	err = view(func(tx *bbolt.Tx) error {
		return ForEachWithPrefix(tx.Bucket(file.BucketSettings), []byte(serviceRevisionPrefix), func(k, v []byte) error {
			r, err := readRevision(k, v)
			all = append(all, naming.Record{Kind: naming.RecordRevision, Revision: r})
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("read the revisions of services: %w", err)
	}
	return all, nil
}

// Expectations returns the preconditions of a batch whose last record has a [naming.Precondition].
func Expectations(tx *bbolt.Tx, batch []naming.Record) ([]file.Expect, error) {
	if len(batch) == 0 || batch[len(batch)-1].Precondition == nil {
		return nil, nil
	}
	last := batch[len(batch)-1]
	key := revisionKey(last.Revision.Slot)
	value := tx.Bucket(file.BucketSettings).Get(key)
	stored, err := readRevision(key, value)
	if err != nil {
		return nil, err
	}
	expects := []file.Expect{file.ExpectationOf(file.BucketSettings, key, value)}
	if stored.Version() != last.Precondition.Revision {
		// The batch was computed from a stale revision. Submit it anyway, with a precondition that
		// fails: by the time the log rejects it this node is up to date, so the retry does not
		// become a busy loop.
		expects[0].Sum = ^expects[0].Sum
	}
	return expects, nil
}
