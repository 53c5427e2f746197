// Package entries encodes the payloads of raft log entries: commands and membership configurations.
package entries

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Command is the payload of a log entry: the batches that were queued on one node. They are applied
// in order, each atomically. This is the encoding on the wire and in the log; numbers are unsigned
// varints unless noted:
//
//	1                                   version, one byte
//	length, node                        id of the sender
//	start, number                       its start number, and the sequence number since that start
//	number of batches; for each
//	    number of preconditions; for each
//	        bucket, one byte; length, key; hash, 8 bytes big endian, 0 for a missing record
//	    number of changes; for each
//	        bucket, one byte, 0x80 set for a delete; length, key; unless a delete: length, payload
//
// A node resends a command if it does not know whether it arrived. The pair of start and number
// only grows for each node, so duplicates are detected by it.
type Command struct {
	Origin  Origin
	Batches []file.Batch
}

// Validate returns an error for a record that cannot be parsed. The leader must keep such a
// command out of the log: applying it would stop every node.
func (c Command) Validate() error {
	for _, b := range c.Batches {
		for _, change := range b.Changes {
			if _, _, err := records.RecordOf(change); err != nil {
				return err
			}
		}
	}
	return nil
}

// Origin uniquely identifies a command.
type Origin struct {
	Node          string
	Start, Number uint64
}

func (o Origin) After(p Origin) bool {
	return o.Start > p.Start || o.Start == p.Start && o.Number > p.Number
}

const (
	Version    = 1
	MaxBatches = 8192
	MaxBatch   = 6 << 20 // bytes
	GroupSize  = 1 << 20 // a command takes no more batches once it has this many bytes
	MaxSize    = 8 << 20 // bytes; fits GroupSize plus one more batch
	MaxNodeID  = 256
	deleteBit  = 0x80
)

// NewerError reports a command that a newer release wrote. Such a command must not be skipped.
type NewerError byte

func (v NewerError) Error() string {
	return fmt.Sprintf("%v: the log has an entry of version %d, this release supports version %d", file.ErrNewer, byte(v), Version)
}

func (NewerError) Unwrap() error { return file.ErrNewer }

// BucketNumbers maps bucket names to their numbers in the encoding. They are part of the format.
var BucketNumbers = map[string]byte{
	string(file.BucketServices):   1,
	string(file.BucketInstances):  2,
	string(file.BucketOverrides):  3,
	string(file.BucketSettings):   4,
	string(file.BucketNamespaces): 5,
}

var BucketsByNumber = [6][]byte{
	1: file.BucketServices,
	2: file.BucketInstances,
	3: file.BucketOverrides,
	4: file.BucketSettings,
	5: file.BucketNamespaces,
}

func AppendBytes(b, v []byte) []byte { return append(binary.AppendUvarint(b, uint64(len(v))), v...) }

// AppendBatch appends a batch's encoding.
func AppendBatch(b []byte, c file.Batch) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Expects)))
	for _, e := range c.Expects {
		b = AppendBytes(append(b, BucketNumbers[string(e.Bucket)]), e.Key)
		b = binary.BigEndian.AppendUint64(b, e.Sum)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Changes)))
	for _, c := range c.Changes {
		number := BucketNumbers[string(c.Bucket)]
		if c.Payload == nil {
			b = AppendBytes(append(b, number|deleteBit), c.Key)
		} else {
			b = AppendBytes(AppendBytes(append(b, number), c.Key), c.Payload)
		}
	}
	return b
}

// Append appends the encoding of a command whose batches are already encoded.
func Append(b []byte, o Origin, batches [][]byte) []byte {
	b = append(b, Version)
	b = AppendBytes(b, []byte(o.Node))
	b = binary.AppendUvarint(b, o.Start)
	b = binary.AppendUvarint(b, o.Number)
	b = binary.AppendUvarint(b, uint64(len(batches)))
	for _, e := range batches {
		b = append(b, e...)
	}
	return b
}

// Decode decodes a command, whose keys and payloads alias b. Writing its changes can fail only
// because of the disk.
func Decode(b []byte) (c Command, err error) {
	if len(b) > 0 && b[0] > Version {
		return c, NewerError(b[0])
	}
	r := Reader{Rest: b}
	if v := r.byte(); v != Version {
		r.Fail("unsupported version %d", v)
	}
	c.Origin = r.origin()
	if c.Origin.Node == "" || c.Origin.Start == 0 || c.Origin.Number == 0 {
		r.Fail("no origin")
	}
	n := r.count(2)
	if n > MaxBatches {
		r.Fail("too many batches: %d", n)
		n = 0
	}
	c.Batches = make([]file.Batch, n)
	for i := range c.Batches {
		c.Batches[i] = r.batch()
	}
	if len(r.Rest) > 0 {
		r.Fail("%d trailing bytes", len(r.Rest))
	}
	if r.Err != nil {
		return Command{}, fmt.Errorf("decode a command of %d bytes: %w", len(b), r.Err)
	}
	return c, nil
}

// OriginOf returns the origin of an encoded command, without validating it.
func OriginOf(b []byte) Origin {
	r := Reader{Rest: b}
	r.byte()
	return r.origin()
}

func (r *Reader) origin() Origin {
	return Origin{Node: string(r.Bytes(MaxNodeID)), Start: r.Number(), Number: r.Number()}
}

// Reader decodes fields from untrusted bytes. After an error its methods return zero values.
type Reader struct {
	Rest []byte
	Err  error
}

func (r *Reader) Fail(format string, args ...any) {
	if r.Err == nil {
		r.Err = fmt.Errorf(format, args...)
	}
	r.Rest = nil
}

func (r *Reader) byte() byte {
	if len(r.Rest) == 0 {
		r.Fail("unexpected end of data")
		return 0
	}
	b := r.Rest[0]
	r.Rest = r.Rest[1:]
	return b
}

func (r *Reader) Number() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail("truncated varint")
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// count reads the length of a list whose elements take at least size bytes each.
func (r *Reader) count(size int) int {
	n := r.Number()
	if n > uint64(len(r.Rest)/size) {
		r.Fail("%d elements cannot fit in %d bytes", n, len(r.Rest))
		return 0
	}
	return int(n)
}

func (r *Reader) Take(n uint64) []byte {
	if n > uint64(len(r.Rest)) {
		r.Fail("%d bytes are missing", n-uint64(len(r.Rest)))
		return nil
	}
	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// Bytes reads a length-prefixed byte string. It never returns nil.
func (r *Reader) Bytes(limit uint64) []byte {
	n := r.Number()
	if n > limit {
		r.Fail("a field of %d bytes, at most %d are allowed", n, limit)
	}
	if b := r.Take(n); b != nil {
		return b
	}
	return []byte{}
}

func (r *Reader) batch() (b file.Batch) {
	b.Expects = make([]file.Expect, r.count(10))
	for i := range b.Expects {
		bucket, key := r.readKey(r.byte())
		b.Expects[i] = file.Expect{Bucket: bucket, Key: key}
		if sum := r.Take(8); sum != nil {
			b.Expects[i].Sum = binary.BigEndian.Uint64(sum)
		}
	}
	b.Changes = make([]file.Change, r.count(3))
	for i := range b.Changes {
		number := r.byte()
		c := file.Change{}
		c.Bucket, c.Key = r.readKey(number &^ deleteBit)
		if number&deleteBit == 0 {
			c.Payload = r.Bytes(MaxSize)
		}
		b.Changes[i] = c
	}
	return b
}

// readKey reads a key of the bucket with the given number. Commands must not change raft's own
// records.
func (r *Reader) readKey(number byte) (bucket, key []byte) {
	if int(number) >= len(BucketsByNumber) || number == 0 {
		r.Fail("unknown bucket %d", number)
		return file.BucketSettings, []byte{}
	}
	bucket, key = BucketsByNumber[number], r.Bytes(bbolt.MaxKeySize)
	if len(key) == 0 {
		r.Fail("a key is empty")
	}
	switch _, _, err := records.ServiceOf(bucket, key); {
	case err != nil:
		r.Fail("%v", err)
	case number == BucketNumbers[string(file.BucketSettings)] && bytes.HasPrefix(key, file.RaftPrefix):
		r.Fail("key %q is reserved for raft", key)
	}
	return bucket, key
}
