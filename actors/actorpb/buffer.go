package actorpb

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// buffer is a protobuf message that is being encoded. Each method appends a field, whose number must
// be below 16, so that its tag takes one byte.
type buffer []byte

func (m buffer) tag(field byte, t protowire.Type) buffer { return append(m, field<<3|byte(t)) }

func (m buffer) string(field byte, s string) buffer {
	return append(binary.AppendUvarint(m.tag(field, protowire.BytesType), uint64(len(s))), s...)
}

func (m buffer) uint32(field byte, n uint32) buffer {
	return binary.AppendUvarint(m.tag(field, protowire.VarintType), uint64(n))
}

func (m buffer) bool(field byte, b bool) buffer {
	return m.uint32(field, uint32(protowire.EncodeBool(b)))
}

func (m buffer) fixed32(field byte, n uint32) buffer {
	return binary.LittleEndian.AppendUint32(m.tag(field, protowire.Fixed32Type), n)
}

func (m buffer) fixed64(field byte, n uint64) buffer {
	return binary.LittleEndian.AppendUint64(m.tag(field, protowire.Fixed64Type), n)
}

// open begins a nested message. Append its fields, and then pass start to [buffer.close].
func (m buffer) open(field byte) (_ buffer, start int) {
	m = m.tag(field, protowire.BytesType)
	return m, len(m)
}

// close ends a nested message, by inserting its length.
func (m buffer) close(start int) buffer {
	var length [binary.MaxVarintLen64]byte
	return slices.Insert(m, start, binary.AppendUvarint(length[:0], uint64(len(m)-start))...)
}
