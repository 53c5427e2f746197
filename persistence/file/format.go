package file

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"hash/fnv"
)

// schema is the version of the file format. It only grows; a file with a higher one is rejected.
const schema = 1

// RecordVersion is the version of a value's framing.
const RecordVersion = 1

var (
	BucketMeta       = []byte("meta")
	BucketServices   = []byte("services")
	BucketInstances  = []byte("instances")
	BucketOverrides  = []byte("overlays")
	BucketSettings   = []byte("settings")
	BucketNamespaces = []byte("namespaces")

	Buckets = [][]byte{BucketServices, BucketInstances, BucketOverrides, BucketSettings, BucketNamespaces}

	keySchema   = []byte("schema")
	keyStore    = []byte("store")
	keyCreated  = []byte("created")
	keyCount    = []byte("count")
	keySum      = []byte("sum")
	KeySwitches = []byte("switches")

	// Keys of a cluster member's raft state, in the settings bucket.
	RaftPrefix       = []byte("raft/")
	KeyApplied       = []byte("raft/applied")
	KeyConfiguration = []byte("raft/configuration")
	OriginPrefix     = []byte("raft/origin/")
)

var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(bucket, key, payload []byte) uint32 {
	c := crc32.Update(0, Castagnoli, bucket)
	c = crc32.Update(c, Castagnoli, []byte{0})
	c = crc32.Update(c, Castagnoli, key)
	c = crc32.Update(c, Castagnoli, []byte{0})
	return crc32.Update(c, Castagnoli, payload)
}

// Seal frames a payload with the record version and a checksum.
func Seal(bucket, key, payload []byte) []byte {
	v := make([]byte, 5, 5+len(payload))
	v[0] = RecordVersion
	binary.BigEndian.PutUint32(v[1:], checksum(bucket, key, payload))
	return append(v, payload...)
}

// Unseal verifies a value and returns its payload. The error names the record and wraps
// [ErrCorrupt] or [ErrNewer].
func Unseal(bucket, key, value []byte) ([]byte, error) {
	switch {
	case len(value) < 5:
		return nil, Damaged("record %s/%q is %d bytes short", bucket, key, 5-len(value))
	case value[0] > RecordVersion && string(bucket) != string(BucketMeta): // meta's framing never changes: it holds the schema
		return nil, fmt.Errorf("%w: record %s/%q has version %d, this release supports version %d",
			ErrNewer, bucket, key, value[0], RecordVersion)
	case binary.BigEndian.Uint32(value[1:]) != checksum(bucket, key, value[5:]):
		return nil, Damaged("record %s/%q has a wrong checksum", bucket, key)
	case value[0] != RecordVersion:
		return nil, Damaged("record %s/%q has version %d", bucket, key, value[0])
	}
	return value[5:], nil
}

// PayloadHasPrefix reports whether the payload of a value begins with prefix. It does not verify the value.
func PayloadHasPrefix(value, prefix []byte) bool {
	return len(value) >= 5 && bytes.HasPrefix(value[5:], prefix)
}

// Hash returns a record's contribution to the sum in the [Ledger].
func Hash(bucket, key, value []byte) uint64 {
	h := fnv.New64a()
	h.Write(bucket)
	h.Write([]byte{0})
	h.Write(key)
	h.Write([]byte{0})
	h.Write(value)
	return h.Sum64()
}
