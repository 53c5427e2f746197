// Package entries is what an entry of the store's log carries: a command, or the members.
package entries

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Command is what a log entry carries: the batches that waited on one node, made in order,
// each as a whole or not at all. On the wire and in the log, with unsigned varints for all
// numbers:
//
//	1                                   version, one byte
//	length, node                        who sent it
//	start, number                       which start of that node, and its how-manieth command
//	count of batches; of each batch
//	    count of expectations; of each
//	        bucket, one byte; length, key; sum, 8 bytes big endian, 0: there is no record
//	    count of changes; of each
//	        bucket, one byte, with 0x80: delete; length, key; else length, payload
//
// A node sends the same command again when it does not know whether it arrived. Start and
// number of a node's commands only grow, so the second one is known by them.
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

// Origin tells a command from all others.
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
	GroupSize  = 1 << 20 // bytes from which on no batch is added
	MaxSize    = 8 << 20 // bytes: a batch behind such a group fits
	MaxNodeID  = 256
	deleteBit  = 0x80
)

// NewerError is a command that a newer version wrote: it must not be skipped.
type NewerError byte

func (v NewerError) Error() string {
	return fmt.Sprintf("%v: the log has an entry of version %d, this release knows version %d", file.ErrNewer, byte(v), Version)
}

func (NewerError) Unwrap() error { return file.ErrNewer }

// BucketNumbers are part of the format.
var BucketNumbers = map[string]byte{
	string(file.BucketServices): 1, string(file.BucketInstances): 2, string(file.BucketOverlays): 3, string(file.BucketSettings): 4, string(file.BucketNamespaces): 5,
}

var BucketsByNumber = [6][]byte{1: file.BucketServices, 2: file.BucketInstances, 3: file.BucketOverlays, 4: file.BucketSettings, 5: file.BucketNamespaces}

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

// Append appends a command whose batches are encoded already.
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

// Decode reads a command. Its keys and payloads are parts of b. What it returns can
// be applied: [apply] fails on it for the disk's reasons only.
func Decode(b []byte) (c Command, err error) {
	if len(b) > 0 && b[0] > Version {
		return c, NewerError(b[0])
	}
	r := Reader{Rest: b}
	if v := r.byte(); v != Version {
		r.Fail("version %d", v)
	}
	c.Origin.Node = string(r.Bytes(MaxNodeID))
	c.Origin.Start, c.Origin.Number = r.Number(), r.Number()
	if c.Origin.Node == "" || c.Origin.Start == 0 || c.Origin.Number == 0 {
		r.Fail("no origin")
	}
	n := r.count(2)
	if n > MaxBatches {
		r.Fail("%d batches", n)
		n = 0
	}
	c.Batches = make([]file.Batch, n)
	for i := range c.Batches {
		c.Batches[i] = r.batch()
	}
	if len(r.Rest) > 0 {
		r.Fail("%d bytes too many", len(r.Rest))
	}
	if r.Err != nil {
		return Command{}, fmt.Errorf("read a command of %d bytes: %w", len(b), r.Err)
	}
	return c, nil
}

// Reader takes fields off bytes that anybody may have written. After an error it returns
// zeros.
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
		r.Fail("it is cut short")
		return 0
	}
	b := r.Rest[0]
	r.Rest = r.Rest[1:]
	return b
}

func (r *Reader) Number() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail("a number is cut short")
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// count reads the number of elements of at least size bytes each.
func (r *Reader) count(size int) int {
	n := r.Number()
	if n > uint64(len(r.Rest)/size) {
		r.Fail("%d elements in %d bytes", n, len(r.Rest))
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

// Bytes reads a length and as many bytes, never nil.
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
		bucket, key := r.place(r.byte())
		b.Expects[i] = file.Expect{Bucket: bucket, Key: key}
		if sum := r.Take(8); sum != nil {
			b.Expects[i].Sum = binary.BigEndian.Uint64(sum)
		}
	}
	b.Changes = make([]file.Change, r.count(3))
	for i := range b.Changes {
		number := r.byte()
		c := file.Change{}
		if c.Bucket, c.Key = r.place(number &^ deleteBit); number&deleteBit == 0 {
			c.Payload = r.Bytes(MaxSize)
		}
		b.Changes[i] = c
	}
	return b
}

// place reads a key, after the number of its bucket. Raft's own records are not for
// commands to change.
func (r *Reader) place(number byte) (bucket, key []byte) {
	if int(number) >= len(BucketsByNumber) || number == 0 {
		r.Fail("there is no bucket %d", number)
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
		r.Fail("key %q is not to be changed", key)
	}
	return bucket, key
}
