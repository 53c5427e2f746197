package wire

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"sync"
)

// Responses differ around their hosts, at least in lastRefTime. So only the hosts are compressed,
// once, and each response wraps them in a gzip member of its own, with the rest in stored blocks.
// Concatenated members would be simpler, but some clients read only the first.

// minCompressed is the size from which hosts are compressed: about 40 instances. Smaller lists take
// a few packets, and have too few readers to repay the CPU time.
const minCompressed = 16 << 10

// level is low because readers wait for the compression. It shrinks a typical list to a twentieth;
// the default level would save only another tenth.
const level = 2

var deflaters = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, level) // the level is valid
	return w
}}

// deflate returns deflate blocks that others can precede and follow: they refer to nothing earlier,
// none is final, and they end at a byte boundary. It returns nil if they would not save half, which
// bounds the memory that they add to a view.
func deflate(plain []byte) []byte {
	w := deflaters.Get().(*flate.Writer)
	defer deflaters.Put(w)
	var out bytes.Buffer // cannot fail
	w.Reset(&out)
	w.Write(plain)
	w.Flush()
	if out.Len() > len(plain)/2 {
		return nil
	}
	return slices.Clone(out.Bytes())
}

// gzipHeader names the method deflate, and no time or operating system (RFC 1952).
const gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"

// GzipAround returns what must precede and follow the deflated form of hosts, to make one gzip
// member of before, hosts and after.
func GzipAround(before, hosts, after []byte) (head, tail []byte) {
	const framing = 32 // enough for the header or the trailer, and two blocks
	head = append(make([]byte, 0, len(before)+framing), gzipHeader...)
	head = appendStored(head, before)

	const finalBlock = "\x01\x00\x00\xff\xff" // stored, and empty
	tail = appendStored(make([]byte, 0, len(after)+framing), after)
	tail = append(tail, finalBlock...)
	var sum, size uint32
	for _, part := range [...][]byte{before, hosts, after} {
		sum = crc32.Update(sum, crc32.IEEETable, part)
		size += uint32(len(part))
	}
	tail = binary.LittleEndian.AppendUint32(tail, sum)
	return head, binary.LittleEndian.AppendUint32(tail, size)
}

// appendStored appends data as deflate blocks that are neither compressed nor final (RFC 1951).
func appendStored(dst, data []byte) []byte {
	for block := range slices.Chunk(data, math.MaxUint16) {
		dst = append(dst, 0)
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(block)))
		dst = binary.LittleEndian.AppendUint16(dst, ^uint16(len(block)))
		dst = append(dst, block...)
	}
	return dst
}
